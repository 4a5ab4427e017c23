package io.sandstore.rpc;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;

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

  /** The largest number of connections of each kind. */
  record Places(int strangers, int clients, int operators, int nodes) {

    /** Divides the connections that the process can hold. */
    static Places of(int capacity) {
      int strangers = Math.clamp(capacity / 8, 1, Math.max(128, capacity / 16));
      int nodes = Math.clamp(capacity / 4, 1, Math.max(64, capacity / 16));
      int operators = Math.max(1, capacity / 64);
      int clients = Math.max(1, capacity - strangers - nodes - operators);
      return new Places(strangers, clients, operators, nodes);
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

  /** The party is the user, or the address for other callers. */
  private record Entry(Kind kind, String party) {}

  private final Places places;
  private final Map<L, Entry> links = new LinkedHashMap<>(); // in the order of arrival
  private final Map<Entry, Integer> alike = new HashMap<>(); // of one kind and party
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
    add(link, new Entry(Kind.STRANGER, "address " + address));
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

  /**
   * Nodes borrow free places of clients: their own may suffice for only ten peers with six lanes.
   */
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
   * Admits a connection that has completed its handshake. The clients of one party may take three
   * quarters of the places that the others leave, so a few parties cannot take all.
   *
   * @param user empty if the connection counts for its address
   * @return the reason for a rejection, or empty
   */
  Optional<String> admit(L link, Kind kind, String user) {
    if (!contains(link)) {
      return Optional.of("evicted for a new connection before it completed the handshake");
    }
    int limit = limit(kind);
    if (count(kind) >= limit) {
      return Optional.of("the limit of " + limit + " connections of this kind is reached");
    }
    Entry entry = entry(link, kind, user);
    if (kind == Kind.CLIENT && alike(entry) >= 3 * (limit - count(kind))) {
      return Optional.of(
          "%s has reached its limit of %d connections".formatted(entry.party, alike(entry)));
    }
    leave(link);
    add(link, entry);
    return Optional.empty();
  }

  private Entry entry(L link, Kind kind, String user) {
    return new Entry(
        kind, user.isEmpty() ? Objects.requireNonNull(links.get(link)).party : "'" + user + "'");
  }

  boolean contains(L link) {
    return links.containsKey(link);
  }

  /** Returns the clients that a rejected one may replace: its party's, or any on a full server. */
  Predicate<L> replaceableBy(L link, String user) {
    Entry own = entry(link, Kind.CLIENT, user);
    return isFull() && alike(own) == 0 ? this::contains : other -> own.equals(links.get(other));
  }

  /** Gives the place of an idle client to a rejected one. */
  void replace(L idle, L link, String user) {
    Entry entry = entry(link, Kind.CLIENT, user);
    leave(idle);
    leave(link);
    add(link, entry);
  }

  /** Returns true while clients should open as few connections as they can. */
  boolean isCrowded() {
    return count(Kind.CLIENT) > places.clients / 8;
  }

  private void add(L link, Entry entry) {
    links.put(link, entry);
    count[entry.kind.ordinal()]++;
    alike.merge(entry, 1, Integer::sum);
  }

  /** A link ended. */
  void leave(L link) {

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
