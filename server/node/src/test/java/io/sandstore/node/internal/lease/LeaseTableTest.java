package io.sandstore.node.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.Touched;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Who gets a lease, and who waits for whom. */
class LeaseTableTest {

  private static final long FILE = 7;
  private static final long OTHER = 8;

  private final LeaseTable table = new LeaseTable();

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

  private Optional<LeaseTable.Granted> grant(long client, long file, long until, long at) {
    return table.grant(client, file, Set.of(file), table.ended(), until, 100 + client, at);
  }

  @Test
  void aChangeWaitsUntilEverybodyReturnedTheFileOrRanOut() {
    LeaseTable.Granted one = grant(1, FILE, 500, 0).orElseThrow();
    grant(2, FILE, 600, 0).orElseThrow();
    LeaseTable.Change change = table.begin(touches(FILE), 10).orElseThrow();
    assertThat(table.waitsUntil(change, 10)).contains(600L);
    LeaseTable.Told told = table.renew(1, one.grant(), 900, 20);
    assertThat(told.files()).containsExactly(FILE);
    assertThat(told.until()).as("no more time before it returned it").isEqualTo(500);
    table.returned(1, one.grant(), told.number(), 30);
    assertThat(table.waitsUntil(change, 30)).contains(600L);
    assertThat(table.waitsUntil(change, 600)).isEmpty();
    table.end(change);
    assertThat(table.anyLive(600)).isFalse();
    assertThat(table.sizes()).containsOnly(0);
  }

  @Test
  void nobodyGetsALeaseOfWhatIsBeingChangedOrWasSinceItWasLookedAt() {
    long since = table.ended();
    LeaseTable.Change change = table.begin(touches(FILE), 0).orElseThrow();
    assertThat(grant(1, FILE, 500, 0)).isEmpty();
    assertThat(grant(1, OTHER, 500, 0)).isPresent();
    table.end(change);
    assertThat(table.grant(2, FILE, Set.of(FILE), since, 500, 102, 0)).isEmpty();
    assertThat(grant(2, FILE, 500, 0)).isPresent();
  }

  @Test
  void whoHasSomethingToReturnGetsNothingNew() {
    grant(1, FILE, 500, 0).orElseThrow();
    table.begin(touches(FILE), 0).orElseThrow();
    assertThat(grant(1, OTHER, 900, 0)).isEmpty();
    assertThat(grant(2, OTHER, 900, 0)).isPresent();
  }

  @Test
  void whatIsLetGoLateIsNotTheLeaseThatCameAfterIt() {
    LeaseTable.Granted first = grant(1, FILE, 500, 0).orElseThrow();
    LeaseTable.Granted second = grant(1, FILE, 500, 0).orElseThrow();
    table.letGo(1, first.grant(), FILE, first.number(), 0);
    LeaseTable.Change change = table.begin(touches(FILE), 0).orElseThrow();
    assertThat(table.waitsUntil(change, 0)).isPresent();
    table.letGo(1, second.grant(), FILE, second.number(), 0);
    assertThat(table.waitsUntil(change, 0)).isEmpty();
  }

  @Test
  void aClientWhoseLeasesRanOutGetsThemUnderAnotherName() {
    LeaseTable.Granted first = grant(1, FILE, 500, 0).orElseThrow();
    assertThat(table.grant(1, OTHER, Set.of(OTHER), table.ended(), 900, 999, 500))
        .get()
        .isNotEqualTo(first);
    assertThat(table.renew(1, first.grant(), 900, 500)).isEqualTo(LeaseTable.Told.NOTHING);
    LeaseTable.Change change = table.begin(touches(FILE), 500).orElseThrow();
    assertThat(table.waitsUntil(change, 500)).isEmpty();
  }

  @Test
  void aChangeOfANameWaitsForThoseThatRestOnItAndTheOtherWayRound() {
    LeaseTable.Change looks = table.begin(names(Set.of("a"), Set.of()), 0).orElseThrow();
    assertThat(table.begin(names(Set.of("a"), Set.of("b")), 0)).isPresent();
    assertThat(table.begin(names(Set.of(), Set.of("a")), 0)).isEmpty();
    assertThat(table.begin(names(Set.of("b"), Set.of()), 0)).isEmpty();
    table.end(looks);
  }

  @Test
  void whatChangesAnythingWaitsForAllToRunOut() {
    LeaseTable.Granted granted = grant(1, FILE, 500, 0).orElseThrow();
    Touched everything = new Touched(true, Set.of(), Set.of(), Set.of());
    LeaseTable.Change change = table.begin(everything, 0).orElseThrow();
    assertThat(table.renew(1, granted.grant(), 900, 100).until()).isEqualTo(500);
    assertThat(grant(2, OTHER, 900, 100)).isEmpty();
    assertThat(table.waitsUntil(change, 499)).contains(500L);
    assertThat(table.waitsUntil(change, 500)).isEmpty();
  }

  @Test
  void nobodyWaitsForAClientThatIsDone() {
    LeaseTable.Granted granted = grant(1, FILE, 500, 10).orElseThrow();
    Touched everything = new Touched(true, Set.of(), Set.of(), Set.of());
    LeaseTable.Change change = table.begin(everything, 10).orElseThrow();
    table.end(1, granted.grant());
    assertThat(table.waitsUntil(change, 10)).isEmpty();
  }

  @Test
  void aClientThatHasTooMuchReturnsTheOldestFirst() {
    LeaseTable.Granted last = grant(1, 1, 500, 0).orElseThrow();
    for (long file = 2; file <= LeaseTable.FILES_MAX; file++) {
      last = grant(1, file, 500, 0).orElseThrow();
    }
    assertThat(grant(1, 1_000_000, 500, 0)).isEmpty();
    LeaseTable.Told told = table.renew(1, last.grant(), 500, 0);
    assertThat(told.files()).hasSize(LeaseTable.FILES_MAX / 4).startsWith(1L, 2L, 3L);
    table.returned(1, last.grant(), told.number(), 0);
    assertThat(grant(1, 1_000_000, 500, 0)).isPresent();
  }

  @Test
  void aListOfADirectoryIsReturnedOnceWhateverChangesOfWhatIsInIt() {
    LeaseTable.Granted list =
        table.grant(1, 1, Set.of(1L, FILE, OTHER), table.ended(), 500, 101, 0).orElseThrow();
    LeaseTable.Change one = table.begin(touches(FILE), 0).orElseThrow();
    LeaseTable.Change other = table.begin(touches(OTHER), 0).orElseThrow();
    LeaseTable.Told told = table.renew(1, list.grant(), 900, 0);
    assertThat(told.files()).containsExactly(1L);
    table.returned(1, list.grant(), told.number(), 0);
    assertThat(table.waitsUntil(one, 0)).isEmpty();
    assertThat(table.waitsUntil(other, 0)).isEmpty();
    table.end(one);
    assertThat(table.grant(1, 1, Set.of(1L, FILE, OTHER), table.ended(), 500, 101, 0)).isEmpty();
    table.end(other);
    assertThat(table.sizes()).containsExactly(1, 0, 0, 0);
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

  /** One server, some clients as KeptFiles is one, and messages that take their time. */
  private static final class LeaseSimulation {

    private static final int CLIENTS = 3;

    /** The last one is a directory that has the first one in it. */
    private static final int FILES = 3;

    private static final int LEASE = 60;

    private final class Client {
      final long id;
      final long[] version = new long[FILES];
      final long[] number = new long[FILES];
      final boolean[] kept = new boolean[FILES];
      long grant;
      long until;
      long drops;
      long returned;

      Client(long id) {
        this.id = id;
      }

      void take(LeaseTable.Granted granted, int file, long seen, long askedDrops, long end) {
        if (end <= now) {
          return;
        }
        boolean called = drops != askedDrops;
        if (granted.grant() != grant || until <= now) {
          dropAll();
          returned = granted.grant() != grant ? 0 : returned;
          until = granted.grant() != grant ? 0 : until;
          grant = granted.grant();
        }
        until = Math.max(until, end);
        if (!called) {
          kept[file] = true;
          version[file] = seen;
          number[file] = granted.number();
        }
      }

      void dropAll() {
        drops++;
        for (int i = 0; i < FILES; i++) {
          kept[i] = false;
        }
      }

      void heed(LeaseTable.Told told, long asked) {
        if (asked != grant) {
          return;
        }
        if (told.grant() != grant) {
          dropAll();
          grant = 0;
          return;
        }
        told.files().forEach(file -> kept[Math.toIntExact(file)] = false);
        drops += told.files().isEmpty() ? 0 : 1;
        returned = Math.max(returned, told.number());
        until = Math.max(until, told.until());
      }
    }

    private record Late(long at, Runnable message) {}

    private record Changing(LeaseTable.Change change, int file) {}

    private final Random random;
    private final LeaseTable table = new LeaseTable();
    private final long[] versions = new long[FILES];
    private final List<Client> clients = new ArrayList<>();
    private final List<Late> late = new ArrayList<>();
    private final List<Changing> changing = new ArrayList<>();
    private long now = 1;
    private long fresh = 1;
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
      switch (random.nextInt(6)) {
        case 0, 1 -> ask(client, file);
        case 2 -> renew(client);
        case 3 -> change(client, file);
        default -> read(client, file);
      }
    }

    private void read(Client client, int file) {
      if (client.kept[file] && client.until > now) {
        reads++;
        assertThat(client.version[file])
            .as("what client %d keeps", client.id)
            .isEqualTo(seen(file));
      }
    }

    private static Set<Long> of(int file) {
      return file == FILES - 1 ? Set.of((long) file, 0L) : Set.of((long) file);
    }

    /** What an answer about a file tells. */
    private long seen(int file) {
      return of(file).stream().mapToLong(one -> versions[Math.toIntExact(one)]).sum();
    }

    private void ask(Client client, int file) {
      long drops = client.drops;
      send(
          () -> {
            long since = table.ended();
            long seen = seen(file);
            table
                .grant(client.id, file, of(file), since, now + LEASE, ++fresh, now)
                .ifPresent(
                    granted -> {
                      long end = now + LEASE;
                      send(() -> client.take(granted, file, seen, drops, end));
                    });
          });
    }

    private void renew(Client client) {
      long grant = client.grant;
      long returned = client.returned;
      send(
          () -> {
            table.returned(client.id, grant, returned, now);
            LeaseTable.Told told = table.renew(client.id, grant, now + LEASE, now);
            send(() -> client.heed(told, grant));
          });
    }

    /** Who changes a file lets go of it first, and says so; that may come late, or twice. */
    private void change(Client client, int file) {
      long grant = client.grant;
      long number = client.kept[file] ? client.number[file] : 0;
      if (client.kept[file]) {
        client.kept[file] = false;
        client.drops++;
      }
      send(
          () -> {
            table.letGo(client.id, grant, file, number, now);
            table.begin(touches(file), now).ifPresent(c -> changing.add(new Changing(c, file)));
          });
    }

    private void finishChanges() {
      for (Changing one : List.copyOf(changing)) {
        if (table.waitsUntil(one.change, now).isEmpty() && random.nextInt(3) == 0) {
          versions[one.file]++;
          changes++;
          table.end(one.change);
          changing.remove(one);
        }
      }
    }
  }

  /** Loaders of training data are killed again and again, and nothing is ever written. */
  @Test
  void clientsThatDiedLeaveTheirRoomToOthers() {
    for (int client = 1; client <= LeaseTable.KEEPERS_MAX; client++) {
      grant(client, FILE, 500, 0).orElseThrow();
    }
    assertThat(grant(-1, FILE, 500, 0)).isEmpty();
    assertThat(grant(-1, FILE, 1500, 1000)).isPresent();
  }
}
