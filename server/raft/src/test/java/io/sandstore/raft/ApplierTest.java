package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Host;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import io.sandstore.wire.ReapOrphans;
import io.sandstore.wire.SnapshotMeta;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Entries and snapshots in every order in which the log's thread can give them. */
class ApplierTest {

  @TempDir Path directory;
  private final Host host = JvmHost.create(2);
  private final Counter counter = new Counter();
  private final BlockingQueue<Long> discardable = new LinkedBlockingQueue<>();
  private final Map<Long, Pending> pending = new ConcurrentHashMap<>();
  private SnapshotStore snapshots;
  private Applier applier;

  @BeforeEach
  void start() throws IOException {
    snapshots = new SnapshotStore(new FileDisk(directory));
    applier = applier(counter);
  }

  private Applier applier(Counter machine) {
    return applier(machine, Long.MAX_VALUE, SnapshotMeta.getDefaultInstance());
  }

  private Applier applier(Counter machine, long snapshotBytes, SnapshotMeta base) {
    return new Applier(
        host,
        machine,
        snapshots,
        snapshotBytes,
        () -> false,
        base,
        pending,
        (_, upTo) -> discardable.add(upTo),
        () -> {});
  }

  /** Every entry adds one, so that the sum says which of them were applied, and how often. */
  private static Entry entry(long index) {
    Batch batch =
        Batch.newBuilder()
            .addCommands(
                Command.newBuilder().setAllocateBlocks(AllocateBlocks.newBuilder().setCount(1)))
            .build();
    return new Entry(1, index, Entry.Kind.COMMANDS, batch.toByteArray());
  }

  private SnapshotMeta publish(long index) throws IOException {
    SnapshotMeta meta = SnapshotMeta.newBuilder().setIndex(index).setTerm(1).build();
    String temporary = SnapshotStore.temporary("test");
    try (SnapshotStore.Writer writer = snapshots.write(temporary, meta, counter.featureLevel())) {
      DataOutputStream data = new DataOutputStream(writer);
      data.writeLong(index);
      data.writeLong(index);
      writer.finish();
    }
    snapshots.publish(temporary, index);
    return meta;
  }

  private void applied(long index) throws Exception {
    applier.await(index, host.clock().deadline(Duration.ofSeconds(20)));
    applier.close();
    assertThat(applier.applied()).isEqualTo(index);
    assertThat(counter.sum()).isEqualTo(index);
  }

  /** The second came while the first waited, and took its file away. */
  @Test
  void aSnapshotThatANewerOneReplacedIsNotMistakenForIt() throws Exception {
    SnapshotMeta first = publish(10);
    applier.restore(first);
    applier.apply(List.of(entry(11), entry(12)));
    SnapshotMeta second = publish(20);
    applier.restore(second);
    applier.apply(List.of(entry(21)));
    applier.start();
    applied(21);
  }

  @Test
  void whatANewerSnapshotDoesNotHaveIsAppliedToIt() throws Exception {
    applier.restore(publish(10));
    publish(20);
    applier.apply(List.of(entry(11), entry(12)));
    for (long index = 13; index <= 25; index++) {
      applier.apply(List.of(entry(index)));
    }
    applier.start();
    applied(25);
  }

  /** A restart hands out 64 MiB of log; what waits must not fill the heap beside the state. */
  @Test
  void whatWaitsIsBoundedByItsBytes() throws Exception {
    Entry large = new Entry(1, 1, Entry.Kind.NOOP, new byte[4 << 20]);
    assertThat(applier.hasRoom()).isTrue();
    applier.apply(List.of(large));
    assertThat(applier.hasRoom()).isFalse();
    applier.start();
    applier.await(1, host.clock().deadline(Duration.ofSeconds(20)));
    applier.close();
    assertThat(applier.hasRoom()).isTrue();
  }

  /** Commands that take long to apply, however short they are. */
  private static final class Laborious extends Counter {
    static final long EFFORT = 1000;
    final CountDownLatch snapshotBegun = new CountDownLatch(1);

    @Override
    public Frozen freeze() {
      snapshotBegun.countDown();
      return super.freeze();
    }

    @Override
    public long effort(int commands) {
      return commands * EFFORT;
    }
  }

  /** What a restart replays is bounded by the time that takes, not by its bytes alone. */
  @Test
  void commandsMakeASnapshotDueBesideTheirBytes() throws Exception {
    Laborious machine = new Laborious();
    Applier member = applier(machine, 3 * Laborious.EFFORT, SnapshotMeta.getDefaultInstance());
    member.turn(Long.MAX_VALUE);
    member.apply(List.of(entry(1)));
    member.apply(List.of(entry(2)));
    assertThat(machine.snapshotBegun.getCount()).isOne();
    member.apply(List.of(entry(3)));
    assertThat(machine.snapshotBegun.getCount()).isZero();
    member.close();
  }

  @Test
  void anIdleMachineOnDiskTakesASnapshotEarlyButKeepsItsLogForAbsentMembers() throws Exception {
    Counter machine =
        new Counter() {
          @Override
          public boolean isOnDisk() {
            return true;
          }
        };
    Applier member = applier(machine, 2L * entry(1).bytes(), SnapshotMeta.getDefaultInstance());
    member.turn(Long.MAX_VALUE);
    member.start();

    member.apply(List.of(entry(1)));
    assertThat(discardable.poll(20, TimeUnit.SECONDS)).isZero();
    assertThat(member.snapshotsTaken()).isOne();

    member.apply(List.of(entry(2)));
    assertThat(discardable.poll(20, TimeUnit.SECONDS)).isEqualTo(2);
    member.close();
  }

  /** The applier's own thread is not started, so only the caller can apply. */
  @ParameterizedTest
  @CsvSource({
    "64, false, false, 1",
    "2000, false, false, 0",
    "1, true, false, 0",
    "1, false, true, 0"
  })
  void machineOnDiskAppliesAFewCreatesOnTheCallersThread(
      int creates, boolean reaps, boolean lacksMemory, long applied) {
    Applier member =
        applier(
            new Counter() {
              @Override
              public boolean isOnDisk() {
                return true;
              }

              @Override
              public long unwrittenBytes() {
                return lacksMemory ? host.memory().stateBytesMax() : 0;
              }
            });
    Batch.Builder batch = Batch.newBuilder();
    for (int i = 0; i < creates; i++) {
      batch.addCommands(Command.newBuilder().setCreate(Create.getDefaultInstance()));
    }
    if (reaps) {
      batch.addCommands(Command.newBuilder().setReapOrphans(ReapOrphans.getDefaultInstance()));
    }

    member.apply(List.of(new Entry(1, 1, Entry.Kind.COMMANDS, batch.build().toByteArray())));

    assertThat(member.applied()).isEqualTo(applied);
  }

  @Test
  void aMachineOnDiskWritesTheChangesOfOneLargeCommandBeforeTheNext() throws Exception {
    long large = host.memory().stateBytesMax() / 2;
    Counter machine =
        new Counter() {
          @Override
          public boolean isOnDisk() {
            return true;
          }

          @Override
          public long unwrittenBytes() {
            return large * (sum() - applier.snapshotsTaken());
          }
        };
    applier = applier(machine);
    applier.start();
    applier.apply(List.of(entry(1), entry(2), entry(3)));
    applier.await(3, host.clock().deadline(Duration.ofSeconds(20)));
    applier.close();
    assertThat(applier.snapshotsTaken()).isGreaterThanOrEqualTo(2);
  }

  @ParameterizedTest
  @CsvSource({"true, 0", "false, 1"})
  void slowCommandWaitsForASnapshotOnlyIfAnotherMemberAdmittedIt(boolean own, int snapshots)
      throws Exception {
    applier =
        applier(
            new Counter() {
              @Override
              public boolean isOnDisk() {
                return true;
              }

              @Override
              public boolean isSlow(Command command) {
                return true;
              }

              @Override
              public long unwrittenBytes() {
                return applier.snapshotsTaken() == 0 ? host.memory().stateBytesMax() / 8 : 0;
              }
            });
    if (own) {
      BusyClock.Mark start = new BusyClock.Mark(0, 0, 0);
      var proposal =
          new RaftInbox.Proposal(
              Command.getDefaultInstance(), new CompletableFuture<>(), start, new RequestTimer(0));
      pending.put(1L, new Pending(entry(1).term(), List.of(proposal), new CommitTimeline(start)));
    }
    applier.start();
    applier.apply(List.of(entry(1)));
    applier.await(1, host.clock().deadline(Duration.ofSeconds(20)));
    applier.close();
    assertThat(Math.min(1, applier.snapshotsTaken())).isEqualTo(snapshots);
  }

  /** There may be nobody who gives turns, such as a leader of the release before. */
  @Test
  void withoutATurnASnapshotWaitsForTwiceAsMuch() throws Exception {
    Laborious machine = new Laborious();
    Applier member = applier(machine, 3 * Laborious.EFFORT, SnapshotMeta.getDefaultInstance());
    for (int index = 1; index <= 5; index++) {
      member.apply(List.of(entry(index)));
    }
    assertThat(member.wantsTurn()).isTrue();
    assertThat(machine.snapshotBegun.getCount()).isOne();
    member.apply(List.of(entry(6)));
    assertThat(machine.snapshotBegun.getCount()).isZero();
    member.close();
  }

  /** Release 0.1.0, at level 0, reads snapshot files up to version 2. */
  @ParameterizedTest
  @CsvSource({"0, 2", "1, 3", "9, 3"})
  void snapshotFileHasTheVersionThatTheFeatureLevelAllows(int level, int version) throws Exception {
    counter.featureLevel = level;
    applier.start();
    applier.apply(List.of(entry(1)));
    applier.snapshotNow().get(20, TimeUnit.SECONDS);
    applier.close();

    String path = snapshots.newest().orElseThrow().path();
    ByteBuffer file = ByteBuffer.wrap(Files.readAllBytes(directory.resolve(path)));
    assertThat(file.getInt(Long.BYTES)).isEqualTo(version);
    Counter restored = new Counter();
    try (SnapshotStore.Reader reader = snapshots.read(path)) {
      restored.restore(reader);
    }
    assertThat(restored.sum()).isOne();
  }

  /** A leader of release 0.1.0 rejects the request for a turn as malformed. */
  @Test
  void atLevelZeroADueSnapshotNeitherRequestsNorWaitsForATurn() {
    Laborious machine = new Laborious();
    machine.featureLevel = 0;
    Applier member = applier(machine, Laborious.EFFORT, SnapshotMeta.getDefaultInstance());
    member.start();
    member.apply(List.of(entry(1)));
    assertThat(member.wantsTurn()).isFalse();
    assertThat(machine.snapshotBegun.getCount()).isZero();
    member.close();
  }

  /** Nothing else may ever be applied. */
  @Test
  void aTurnIsTakenWhenItComes() throws Exception {
    Laborious machine = new Laborious();
    Applier member = applier(machine, Laborious.EFFORT, SnapshotMeta.getDefaultInstance());
    member.start();
    member.apply(List.of(entry(1)));
    assertThat(machine.snapshotBegun.getCount()).isOne();
    member.turn(Long.MAX_VALUE);
    assertThat(machine.snapshotBegun.await(20, TimeUnit.SECONDS)).isTrue();
    member.close();
  }

  /** Its snapshots never end. */
  private static final class Endless extends Counter {
    final CountDownLatch writes = new CountDownLatch(1);
    volatile boolean frozen;
    volatile boolean restoredWhileFrozen;

    @Override
    public Frozen freeze() {
      Frozen state = super.freeze();
      frozen = true;
      return new Frozen() {
        @Override
        public void writeTo(OutputStream out) throws IOException {
          while (true) {
            state.writeTo(out);
            writes.countDown();
          }
        }

        @Override
        public void close() {
          state.close();
          frozen = false;
        }
      };
    }

    @Override
    public void restore(InputStream snapshot) throws IOException {
      restoredWhileFrozen = frozen;
      super.restore(snapshot);
    }
  }

  private Applier writing(Endless machine) throws InterruptedException {
    Applier writing = applier(machine);
    writing.start();
    writing.apply(List.of(entry(1)));
    writing.snapshotNow();
    machine.writes.await();
    return writing;
  }

  /** Who opens the directory next removes its unfinished file, and a writer without one halts. */
  @Test
  void aClosedOneWritesNoSnapshotAnyMore() throws Exception {
    Applier closed = writing(new Endless());
    assertThat(directory.resolve(SnapshotStore.temporary("own"))).exists();
    closed.close();
    assertThat(directory.resolve(SnapshotStore.temporary("own"))).doesNotExist();
  }

  /** It would hold on to all of the former state, beside the new one. */
  @Test
  void nobodyWritesASnapshotOfAStateThatIsReplaced() throws Exception {
    Endless machine = new Endless();
    Applier replaced = writing(machine);
    replaced.restore(publish(10));
    replaced.await(10, host.clock().deadline(Duration.ofSeconds(20)));
    replaced.close();
    assertThat(machine.restoredWhileFrozen).isFalse();
  }
}
