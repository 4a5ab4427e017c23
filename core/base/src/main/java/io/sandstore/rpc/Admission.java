package io.sandstore.rpc;

import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Which links a server keeps. Each kind has places of its own, so that however many clients come,
 * or come and say nothing, the other nodes and operators still get in. Pure bookkeeping; not
 * thread-safe.
 *
 * @param <L> a link
 */
final class Admission<L> {

  /** Who is at the other end. */
  enum Kind {
    /** Has not said yet. */
    STRANGER,
    CLIENT,
    OPERATOR,
    NODE
  }

  /**
   * Most links of each kind.
   *
   * @param ofOneAddress most links of clients at one address
   */
  record Places(int strangers, int clients, int ofOneAddress, int operators, int nodes) {

    /** Shares out what the process can hold: an eighth strangers, 64 nodes if that is possible. */
    static Places of(int capacity) {
      int strangers = Math.max(1, capacity / 8);
      int nodes = Math.clamp(capacity / 4, 1, 64);
      int operators = Math.max(1, capacity / 64);
      int clients = Math.max(1, capacity - strangers - nodes - operators);
      return new Places(strangers, clients, Math.max(1, clients / 2), operators, nodes);
    }

    /** Most links of clients of one name, from wherever they come. */
    int ofOneName() {
      return Math.max(1, clients / 4);
    }

    int of(Kind kind) {
      return switch (kind) {
        case STRANGER -> strangers;
        case CLIENT -> clients;
        case OPERATOR -> operators;
        case NODE -> nodes;
      };
    }
  }

  private record Entry(Kind kind, String address) {}

  private final Places places;
  private final Map<L, Entry> links = new LinkedHashMap<>(); // in the order of arrival
  private final Map<Entry, Integer> alike = new HashMap<>(); // of one kind, at one address
  private final Map<L, String> names = new HashMap<>(); // of clients that have a share
  private final int[] count = new int[Kind.values().length];

  Admission(Places places) {
    this.places = places;
  }

  /**
   * A link that has just come. If there are too many strangers, one goes: of the address that has
   * most of them the one that waits longest, so that a crowd keeps nobody else from saying who it
   * is.
   */
  Optional<L> enter(L link, String address) {
    add(link, new Entry(Kind.STRANGER, address));
    Optional<L> goes =
        count(Kind.STRANGER) <= places.strangers ? Optional.empty() : Optional.of(ofTheCrowd());
    goes.ifPresent(this::leave);
    return goes;
  }

  private L ofTheCrowd() {
    int most =
        alike.entrySet().stream()
            .filter(each -> each.getKey().kind == Kind.STRANGER)
            .mapToInt(Map.Entry::getValue)
            .max()
            .orElseThrow();
    return links.entrySet().stream()
        .filter(each -> each.getValue().kind == Kind.STRANGER)
        .filter(each -> alike(each.getValue()) == most)
        .map(Map.Entry::getKey)
        .findFirst()
        .orElseThrow();
  }

  /** Nodes borrow free places of clients: their own suffice for only ten peers with six lanes. */
  private int limit(Kind kind) {
    int shared = places.nodes + places.clients;
    return switch (kind) {
      case NODE -> Math.min(places.nodes + places.clients / 2, shared - count(Kind.CLIENT));
      case CLIENT -> Math.min(places.clients, shared - count(Kind.NODE));
      case STRANGER, OPERATOR -> places.of(kind);
    };
  }

  private int alike(Entry entry) {
    return alike.getOrDefault(entry, 0);
  }

  /**
   * A stranger has said who it is. It is given a place, unless there is none.
   *
   * @return why there is none; empty: it may stay
   */
  Optional<String> admit(L link, Kind kind) {
    Entry stranger = links.get(link);
    if (stranger == null) {
      return Optional.of("evicted for a new connection before it completed the handshake");
    }
    int limit = limit(kind);
    if (count(kind) >= limit) {
      return Optional.of("the limit of " + limit + " connections of this kind is reached");
    }
    Entry entry = new Entry(kind, stranger.address);
    if (kind == Kind.CLIENT && alike(entry) >= places.ofOneAddress) {
      return Optional.of(
          "the limit of %d connections per address is reached".formatted(places.ofOneAddress));
    }
    leave(link);
    add(link, entry);
    return Optional.empty();
  }

  /** Likewise a client whose name may have only a share of the places. */
  Optional<String> admitClient(L link, String name) {
    if (Collections.frequency(names.values(), name) >= places.ofOneName()) {
      return Optional.of(
          "'%s' has reached the limit of %d connections per identity"
              .formatted(name, places.ofOneName()));
    }
    Optional<String> refusal = admit(link, Kind.CLIENT);
    if (refusal.isEmpty()) {
      names.put(link, name);
    }
    return refusal;
  }

  private void add(L link, Entry entry) {
    links.put(link, entry);
    count[entry.kind.ordinal()]++;
    alike.merge(entry, 1, Integer::sum);
  }

  /** A link ended. */
  void leave(L link) {
    names.remove(link);
    Entry entry = links.remove(link);
    if (entry != null) {
      count[entry.kind.ordinal()]--;
      alike.computeIfPresent(entry, (e, n) -> n == 1 ? null : n - 1);
    }
  }

  int count(Kind kind) {
    return count[kind.ordinal()];
  }

  /** True while no client could be given a place. */
  boolean isFull() {
    return count(Kind.CLIENT) >= limit(Kind.CLIENT);
  }
}
