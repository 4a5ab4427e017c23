package io.sandstore.node.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.CacheStates;
import io.sandstore.namespace.Touched;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.CacheRenewal;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.Invalidation;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Narrow leases and the order of commands. All files are in one directory. */
class LeaseTableTest {

  private static final long FILE = 7;
  private static final long OTHER = 8;

  private static final long DIRECTORY = 1 << 30;
  private static final CacheRequest NO_CACHE = CacheRequest.getDefaultInstance();

  private final CacheLeaseTable table = newTable();

  private static CacheLeaseTable newTable() {
    return new CacheLeaseTable((_, _) -> List.of(DIRECTORY), new Random(1)::nextLong);
  }

  private static Touched touches(long... files) {
    Set<Long> all = new HashSet<>();
    for (long file : files) {
      all.add(file);
    }
    return new Touched(false, all, Set.of(), Set.of());
  }

  private static Touched names(Set<String> looked, Set<String> changed) {
    return new Touched(false, Set.of(), of(looked), of(changed));
  }

  private static Set<Touched.Name> of(Set<String> names) {
    Set<Touched.Name> all = new HashSet<>();
    names.forEach(name -> all.add(new Touched.Name(1, name)));
    return all;
  }

  private static CacheRequest request(long client) {
    return CacheRequest.newBuilder().setClient(client).setNarrow(true).build();
  }

  private static CacheStates states(long inode) {
    Answer.Builder answer =
        Answer.newBuilder().setAttributes(Attributes.newBuilder().setInode(inode));
    return new CacheStates(
        List.of(InodeState.newBuilder().setAnswer(answer).setScope(inode).build()), List.of());
  }

  private Optional<CacheUpdate.Builder> grant(long client, long file, long until, long at) {
    return table
        .grant(request(client), true, states(file), table.ticket(until), at)
        .filter(update -> update.getInodesCount() > 0);
  }

  private CacheLeaseTable.Change begin(Touched touched, long at) {
    return table.begin(touched, _ -> false, NO_CACHE, at);
  }

  private void acknowledge(long client, long number) {
    var _ =
        table.receive(
            CacheRenewal.newBuilder().setRequest(request(client)).setAcknowledged(number).build(),
            0);
  }

  /** Returns when the leases end that a change still waits for. */
  private static List<Long> awaited(CacheLeaseTable.Change change, long at) {
    return change.waits().stream()
        .filter(wait -> !wait.acknowledged().isDone() && wait.until() > at)
        .map(CacheHolder.Wait::until)
        .toList();
  }

  @Test
  void changeWaitsUntilEveryHolderAcknowledgesOrExpires() {
    grant(1, FILE, 500, 0).orElseThrow();
    grant(2, FILE, 600, 0).orElseThrow();
    assertThat(begin(touches(OTHER, DIRECTORY), 0).waits()).isEmpty();
    CacheLeaseTable.Change change = begin(touches(FILE), 0);
    table.extend(request(1), 900, 0);
    assertThat(awaited(change, 0)).containsExactly(500L, 600L);
    acknowledge(1, 1);
    assertThat(awaited(change, 0)).containsExactly(600L);
    assertThat(awaited(begin(touches(FILE), 0), 0)).as("a second change").containsExactly(600L);
    assertThat(table.update(request(2), 600)).isEmpty();
    assertThat(table.size()).isZero();
  }

  @Test
  void fileIsNotLeasedIfACommandTouchedItSinceItWasRead() {
    CacheLeaseTable.Ticket before = table.ticket(500);
    CacheLeaseTable.Change change = begin(touches(FILE), 0);
    assertThat(grant(1, FILE, 500, 0)).isEmpty();
    assertThat(grant(1, OTHER, 500, 0)).isPresent();
    table.end(change);
    assertThat(table.grant(request(2), true, states(FILE), before, 0).orElseThrow().getInodesList())
        .isEmpty();
    assertThat(grant(2, FILE, 500, 0)).isPresent();
  }

  @Test
  void listingWithAChangingEntryIsNotLeasedInPart() {
    List<InodeState> listing =
        List.of(states(DIRECTORY).inodes().getFirst(), states(FILE).inodes().getFirst());
    CacheLeaseTable.Change change = begin(touches(FILE), 0);
    table
        .grant(request(1), true, new CacheStates(listing, List.of()), table.ticket(500), 0)
        .orElseThrow();
    assertThat(table.size()).isZero();
    table.end(change);
    table
        .grant(request(1), true, new CacheStates(listing, List.of()), table.ticket(500), 0)
        .orElseThrow();
    assertThat(table.size()).isEqualTo(2);
  }

  @Test
  void newLeaseCarriesThePendingInvalidations() {
    grant(1, FILE, 500, 0).orElseThrow();
    begin(touches(FILE), 0);
    assertThat(grant(1, OTHER, 900, 0).orElseThrow().getInvalidations(0).getInodesList())
        .containsExactly(FILE);
  }

  @Test
  void lateAcknowledgementDoesNotEndALaterLease() {
    grant(1, FILE, 500, 0).orElseThrow();
    table.end(table.begin(touches(FILE), _ -> false, request(1), 0));
    grant(1, FILE, 500, 0).orElseThrow();
    acknowledge(1, 1);
    assertThat(begin(touches(FILE), 0).waits()).hasSize(1);
  }

  @Test
  void expiredClientGetsAnotherGrant() {
    long first = grant(1, FILE, 500, 0).orElseThrow().getGrant();
    assertThat(grant(1, OTHER, 900, 500).orElseThrow().getGrant()).isNotEqualTo(first);
    assertThat(begin(touches(FILE), 500).waits()).isEmpty();
  }

  @Test
  void changeOfANameExcludesCommandsThatResolveIt() {
    CommandOrder order = new CommandOrder();
    assertThat(order.tryBegin(names(Set.of("a"), Set.of()))).isTrue();
    assertThat(order.tryBegin(names(Set.of("a"), Set.of("b")))).isTrue();
    assertThat(order.tryBegin(names(Set.of("b"), Set.of()))).isFalse();
    order.end(names(Set.of("a"), Set.of("b")));
    assertThat(order.tryBegin(names(Set.of(), Set.of("a")))).isFalse();
    order.end(names(Set.of("a"), Set.of()));
    assertThat(order.anyChangeIn(Set.of(1L))).isFalse();
  }

  @Test
  void changeOfEverythingWaitsUntilAllHoldersAreDoneOrExpire() {
    grant(1, FILE, 500, 0).orElseThrow();
    CacheLeaseTable.Change change = begin(new Touched(true, Set.of(), Set.of(), Set.of()), 0);
    table.extend(request(1), 900, 100);
    assertThat(table.remaining(request(1), 100)).isEqualTo(400);
    assertThat(grant(2, OTHER, 900, 100)).isEmpty();
    assertThat(awaited(change, 100)).containsExactly(500L);
    var _ =
        table.receive(CacheRenewal.newBuilder().setRequest(request(1)).setDone(true).build(), 100);
    assertThat(awaited(change, 100)).isEmpty();
  }

  @Test
  void clientWithTooManyLeasesReturnsTheOldest() {
    for (long file = 1; file <= 2 * CacheLeaseTable.NARROW_PER_HOLDER; file++) {
      grant(1, file, 500, 0).orElseThrow();
    }
    assertThat(grant(1, 1_000_000, 500, 0)).isEmpty();
    CacheUpdate.Builder update = table.update(request(1), 0).orElseThrow();
    assertThat(update.getInvalidationsList()).hasSize(1);
    assertThat(update.getInvalidations(0).getInodesList())
        .hasSize(CacheLeaseTable.NARROW_PER_HOLDER / 4)
        .startsWith(1L, 2L, 3L);
    acknowledge(1, update.getNumber());
    assertThat(grant(1, 1_000_000, 500, 0)).isPresent();
  }

  @Test
  void narrowAndExclusiveLeasesInOneDirectoryExcludeEachOther() {
    CacheRequest mount = CacheRequest.newBuilder().setClient(2).setTenure(1).build();
    table.grant(mount, false, states(DIRECTORY), table.ticket(500), 0).orElseThrow();
    grant(1, FILE, 500, 0).orElseThrow();
    assertThat(table.own(mount, DIRECTORY, 0)).isFalse();
    table.end(begin(touches(FILE), 0));
    acknowledge(1, 1);
    assertThat(table.own(mount, DIRECTORY, 0)).isTrue();
    assertThat(grant(1, FILE, 500, 0)).isEmpty();
  }

  /**
   * Clients, changes and messages in any order, some late or twice: whoever may rely on a file
   * finds it as it is.
   */
  @Test
  void nobodyReliesOnWhatChangedUnderAnySeed() {
    int reads = 0;
    int changes = 0;
    for (int seed = 1; seed <= 3000; seed++) {
      LeaseSimulation simulation = new LeaseSimulation(new Random(seed));
      simulation.run(300);
      reads += simulation.reads;
      changes += simulation.changes;
    }
    assertThat(reads).isGreaterThan(10_000);
    assertThat(changes).isGreaterThan(10_000);
  }

  /** One server, some clients modelled on CacheSession, and messages that take their time. */
  private static final class LeaseSimulation {

    private static final int CLIENTS = 3;
    private static final int FILES = 3;

    private static final int LEASE = 100;

    private final class Client {
      final long id;
      final long[] version = new long[FILES];
      final long[] invalidated = new long[FILES];
      final boolean[] kept = new boolean[FILES];
      final int[] ownChanges = new int[FILES];
      long epoch;
      long grant;
      long until;
      long received;

      Client(long id) {
        this.id = id;
      }

      CacheRequest next() {
        if (grant != 0 && until <= now) {
          endEpoch();
        }
        return request(id).toBuilder().setEpoch(epoch).setReceived(received).build();
      }

      void endEpoch() {
        epoch++;
        grant = 0;
        until = 0;
        received = 0;
        Arrays.fill(kept, false);
        Arrays.fill(invalidated, 0);
      }

      /** Returns false if the response's epoch has ended. */
      boolean apply(CacheRequest sent, long sentAt, Optional<CacheUpdate.Builder> response) {
        if (next().getEpoch() != sent.getEpoch()) {
          return false;
        }
        if (response.isEmpty() || (grant != 0 && grant != response.get().getGrant())) {
          endEpoch();
          return false;
        }
        CacheUpdate.Builder update = response.get();
        for (Invalidation one : update.getInvalidationsList()) {
          int file = (int) one.getInodes(0);
          kept[file] &= one.getNumber() <= received;
          invalidated[file] = Math.max(invalidated[file], one.getNumber());
        }
        grant = update.getGrant();
        received = Math.max(received, update.getNumber());
        until = Math.max(until, sentAt + update.getValidUs());
        return true;
      }
    }

    private record Late(long at, Runnable message) {}

    private record Changing(CacheLeaseTable.Change change, int file, Runnable respond) {}

    private final Random random;
    private final CacheLeaseTable table = newTable();
    private final long[] versions = new long[FILES];
    private final List<Client> clients = new ArrayList<>();
    private final List<Late> late = new ArrayList<>();
    private final List<Changing> changing = new ArrayList<>();
    private long now = 1; // microseconds
    int reads;
    int changes;

    LeaseSimulation(Random random) {
      this.random = random;
      for (int i = 1; i <= CLIENTS; i++) {
        clients.add(new Client(i));
      }
    }

    private void send(Runnable message) {
      late.add(new Late(now + random.nextInt(20), message));
      if (random.nextInt(10) == 0) {
        late.add(new Late(now + random.nextInt(300), message));
      }
    }

    void run(int steps) {
      for (int i = 0; i < steps; i++) {
        now += random.nextInt(4);
        List<Late> due = late.stream().filter(message -> message.at <= now).toList();
        late.removeAll(due);
        due.forEach(message -> message.message.run());
        step(clients.get(random.nextInt(CLIENTS)), random.nextInt(FILES));
        finishChanges();
      }
    }

    private void step(Client client, int file) {
      switch (random.nextInt(10)) {
        case 0, 1 -> ask(client, file);
        case 2, 4, 5 -> renew(client);
        case 3 -> change(client, file);
        default -> read(client, file);
      }
    }

    private void read(Client client, int file) {
      if (client.kept[file] && client.until > now) {
        reads++;
        assertThat(client.version[file])
            .as("what client %d keeps", client.id)
            .isEqualTo(versions[file]);
      }
    }

    private void ask(Client client, int file) {
      CacheRequest request = client.next();
      long sentAt = now;
      send(
          () -> {
            long seen = versions[file];
            var update =
                table.grant(
                    request, true, states(file), table.ticket((now + LEASE) * 1000), now * 1000);
            send(
                () -> {
                  if (client.apply(request, sentAt, update)
                      && update.get().getInodesCount() > 0
                      && update.get().getNumber() >= client.invalidated[file]
                      && client.ownChanges[file] == 0) {
                    client.kept[file] = true;
                    client.version[file] = seen;
                  }
                });
          });
    }

    private void renew(Client client) {
      CacheRequest request = client.next();
      CacheRenewal renewal =
          CacheRenewal.newBuilder().setRequest(request).setAcknowledged(client.received).build();
      long sentAt = now;
      if (client.grant != 0) {
        send(
            () -> {
              var _ = table.receive(renewal, now * 1000);
              table.extend(request, (now + LEASE) * 1000, now * 1000);
              var update = table.update(request, now * 1000);
              send(() -> client.apply(request, sentAt, update));
            });
      }
    }

    private void once(Runnable message) {
      late.add(new Late(now + random.nextInt(20), message));
    }

    /** A command is applied once, and does not wait for its sender's cache. */
    private void change(Client client, int file) {
      CacheRequest request = client.next();
      long sentAt = now;
      client.kept[file] = false;
      client.ownChanges[file]++;
      Runnable respond =
          () -> {
            var update = table.update(request, now * 1000);
            once(
                () -> {
                  client.apply(request, sentAt, update);
                  client.ownChanges[file]--;
                });
          };
      once(
          () ->
              changing.add(
                  new Changing(
                      table.begin(touches(file), _ -> false, request, now * 1000), file, respond)));
    }

    private void finishChanges() {
      for (Changing one : List.copyOf(changing)) {
        if (awaited(one.change, now * 1000).isEmpty() && random.nextInt(3) == 0) {
          versions[one.file]++;
          changes++;
          table.end(one.change);
          changing.remove(one);
          one.respond.run();
        }
      }
    }
  }

  /** Loaders of training data are killed again and again, and nothing is ever written. */
  @Test
  void clientsThatDiedLeaveTheirRoomToOthers() {
    for (int client = 1; client <= CacheLeaseTable.NARROW_HOLDERS_MAX; client++) {
      grant(client, FILE, 500, 0).orElseThrow();
    }
    assertThat(grant(-1, FILE, 500, 0)).isEmpty();
    CacheRequest mount = CacheRequest.newBuilder().setClient(-2).build();
    assertThat(table.grant(mount, false, states(DIRECTORY), table.ticket(500), 0)).isPresent();
    assertThat(grant(-1, FILE, 1_000_000_500, 1_000_000_000)).isPresent();
  }
}
