package io.sandstore.sim.locks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.sandstore.client.LockHolder;
import io.sandstore.client.SandFile;
import io.sandstore.client.internal.session.LockRecord;
import io.sandstore.lock.internal.FileLocks.Delegation;
import io.sandstore.node.internal.auth.RequestLabels;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.locks.LockingClient.Handle;
import io.sandstore.sim.locks.LockingClient.Kind;
import io.sandstore.wire.Header;
import io.sandstore.wire.LockState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which requests lock delegations save, and what other clients see of them. */
class LockDelegationTest {

  private final SimCluster cluster = new SimCluster(1);
  private final LockingClient mount = new LockingClient(cluster, "mount", Kind.MOUNT);
  private final LockingClient other = new LockingClient(cluster, "other", Kind.PLAIN);

  /** The commands, queries and reads that clients have sent. */
  private final List<String> requests = new ArrayList<>();

  LockDelegationTest() {
    cluster.network.observer =
        sent -> {
          Header header = sent.header();
          if (!SimCluster.NAMES.contains(sent.from().name)
              && (header.hasMutate() || header.hasAsk() || header.hasReadBlock())
              && !header.getMutate().getCommand().hasRetainOrphans()) {
            requests.add(RequestLabels.operation(header));
          }
        };
  }

  private <T> T await(CompletableFuture<T> future) {
    return await(future, Duration.ofMinutes(1));
  }

  private <T> T await(CompletableFuture<T> future, Duration limit) {
    assertThat(cluster.world.run(limit.toNanos(), future::isDone)).as("done in time").isTrue();
    return future.join();
  }

  private void pass(Duration time) {
    cluster.world.run(time.toNanos(), () -> false);
  }

  private int count(String request) {
    return Collections.frequency(requests, request);
  }

  /** Opens a file and locks it until locks take no request. It holds no lock afterwards. */
  private Handle delegated(LockingClient client, String path) {
    Handle file = await(client.open(path));
    for (int i = 0; i < 3; i++) {
      requests.clear();
      assertThat(await(file.tryLock(0, 0, false))).isTrue();
      await(file.unlock(0, 0));
    }
    assertThat(requests).isEmpty();
    return file;
  }

  /** The locks and the read of one SQLite query. */
  private static boolean lookUp(SandFile file) throws IOException {
    assertThat(file.tryLock(1000, 1, true)).isTrue();
    assertThat(file.tryLock(1002, 510, true)).isTrue();
    file.unlock(1000, 1);
    assertThat(file.stat().size()).isEqualTo(4096);
    assertThat(file.read(ByteBuffer.allocate(16), 24)).isEqualTo(16);
    file.unlock(0, 0);
    return true;
  }

  private Handle database(LockingClient client) {
    Handle handle = await(client.open("/db"));
    await(
        handle.call(
            file -> {
              client.cache.cacheSmallReads(file);
              file.write(ByteBuffer.allocate(4096), 0);
              file.fsync();
              return true;
            }));
    return handle;
  }

  private void lookUp(int times, Handle... files) {
    requests.clear();
    for (int i = 0; i < times; i++) {
      for (Handle file : files) {
        await(file.call(LockDelegationTest::lookUp));
      }
    }
  }

  // --- Requests ---

  @Test
  void hundredLookupsTakeThreeCommandsAndNoRead() {
    lookUp(100, database(mount));
    pass(Duration.ofSeconds(2));
    assertThat(requests).containsExactly("lock_file", "delegate_locks", "return_locks");
  }

  @Test
  void readersOnTwoMountsBothLockLocally() {
    Handle first = database(mount);
    Handle second = database(new LockingClient(cluster, "second", Kind.MOUNT));
    lookUp(3, first, second);
    lookUp(100, first, second);
    assertThat(requests).isEmpty();
    assertThat(await(await(other.open("/db")).tryLock(0, 0, true))).isTrue();
    assertThat(requests).doesNotContain("return_locks");
  }

  @Test
  void handlesOfOneClientExcludeAndListEachOtherWithoutRequests() {
    Handle second = await(mount.open("/f"));
    Handle first = delegated(mount, "/f");
    assertThat(await(first.tryLock(10, 10, false))).isTrue();
    assertThat(await(second.tryLock(19, 5, true))).isFalse();
    assertThat(await(second.tryLock(20, 5, true))).isTrue();
    assertThat(await(second.locks(0, 15)))
        .extracting(LockHolder::own, LockHolder::start, LockHolder::length)
        .containsExactly(tuple(false, 10L, 10L));
    assertThat(flock(first, true)).isTrue();
    assertThat(flock(second, true)).isTrue();
    assertThat(flock(first, false)).isFalse();
    assertThat(flock(second, false)).as("a failed conversion unlocks").isTrue();
    await(first.call(LockDelegationTest::close));
    assertThat(await(second.tryLock(0, 0, false))).isTrue();
    assertThat(requests).isEmpty();
  }

  private boolean flock(Handle handle, boolean shared) {
    return await(handle.call(file -> file.flock(shared, Duration.ZERO)));
  }

  private static boolean close(SandFile file) throws IOException {
    file.close();
    return true;
  }

  @Test
  void lockHeldBeforeTheDelegationIsKeptDuringAndAfterIt() {
    Handle first = await(mount.open("/f"));
    assertThat(flock(first, false)).isTrue();
    Handle second = delegated(mount, "/f");
    assertThat(flock(second, true)).isFalse();
    assertThat(flock(await(other.open("/f")), true)).isFalse();
  }

  @Test
  void contendedFileIsDelegatedAtMostOncePerClientInTwoSeconds() {
    Handle first = await(mount.open("/f"));
    Handle second = await(new LockingClient(cluster, "second", Kind.MOUNT).open("/f"));
    for (long end = cluster.world.nowNanos() + 5_900_000_000L; cluster.world.nowNanos() < end; ) {
      for (Handle file : List.of(first, second)) {
        assertThat(await(file.tryLock(0, 0, false))).isTrue();
        await(file.unlock(0, 0));
        pass(Duration.ofMillis(20));
      }
    }
    assertThat(count("delegate_locks")).isBetween(2, 6);
    assertThat(count("return_locks")).isBetween(1, 6);
  }

  @Test
  void handoverWithoutLockMemorySendsEveryLockAsACommand() {
    lookUp(10, database(new LockingClient(cluster, "old", Kind.MOUNT_WITHOUT_LOCK_MEMORY)));
    assertThat(count("lock_file")).isEqualTo(40);
    assertThat(count("delegate_locks")).isZero();
  }

  @Test
  void lockBeyondTheLimitOfADelegationMovesAllToTheCluster() {
    Handle file = delegated(mount, "/f");
    await(
        file.call(
            open -> {
              open.waitForLocksAs(Long.MAX_VALUE);
              return true;
            }));
    long far = Long.MAX_VALUE / 64;
    for (int i = 1; i <= Delegation.LOCKS_MAX; i++) {
      assertThat(await(file.tryLock(i * far, far - 1, true))).isTrue();
    }
    assertThat(requests).isEmpty();
    assertThat(await(file.tryLock(0, 1, true))).isTrue();
    assertThat(requests).containsExactly("return_locks", "lock_file");
    assertThat(await(await(other.open("/f")).locks(0, 0))).hasSize(Delegation.LOCKS_MAX + 1);
  }

  @Test
  void filesBeyondTheLimitOfAClientAreLockedInTheCluster() {
    List<Handle> files = new ArrayList<>();
    for (int i = 0; i <= LockRecord.SLOTS; i++) {
      files.add(await(mount.open("/f" + i)));
    }
    for (int round = 0; round < 3; round++) {
      requests.clear();
      files.stream()
          .map(file -> file.tryLock(0, 0, false))
          .toList()
          .forEach(locked -> assertThat(await(locked)).isTrue());
    }
    assertThat(requests).containsExactly("lock_file");
  }

  // --- Recalls ---

  @Test
  void attemptOfAnotherClientSucceedsUnlessALocalLockConflicts() {
    Handle theirs = await(other.open("/f"));
    assertThat(await(delegated(mount, "/f").tryLock(0, 10, false))).isTrue();
    assertThat(await(theirs.tryLock(10, 10, false), Duration.ofMillis(200))).isTrue();
    assertThat(requests).containsExactly("lock_file", "return_locks");
    assertThat(await(theirs.tryLock(9, 1, true))).isFalse();
  }

  @Test
  void listingOfAnotherClientShowsTheLocalLocks() {
    Handle theirs = await(other.open("/f"));
    assertThat(await(delegated(mount, "/f").tryLock(5, 10, true))).isTrue();
    assertThat(await(theirs.locks(0, 0), Duration.ofMillis(200)))
        .extracting(LockHolder::start)
        .containsExactly(5L);
  }

  @Test
  void nextHolderReadsWhatWasWrittenUnderALocalLock() {
    Handle theirs = await(other.open("/f"));
    Handle file = delegated(mount, "/f");
    await(file.tryLock(0, 0, false));
    await(file.call(open -> open.write(ByteBuffer.allocate(7), 0)));
    await(file.unlock(0, 0));
    assertThat(requests).containsExactly("write");
    assertThat(await(theirs.tryLock(0, 0, true))).isTrue();
    int read = await(theirs.call(open -> open.read(ByteBuffer.allocate(9), 0)));
    assertThat(read).isEqualTo(7);
  }

  @Test
  void waitersBehindALocalLockAreServedInOrder() {
    Handle theirs = await(other.open("/f"));
    Handle local = await(mount.open("/f"));
    Handle holder = delegated(mount, "/f");
    await(holder.lock(0, 0, false));
    CompletableFuture<Boolean> first = local.lock(0, 0, false);
    pass(Duration.ofMillis(100));
    CompletableFuture<Boolean> second = theirs.lock(0, 0, false);
    pass(Duration.ofMillis(100));
    await(holder.unlock(0, 0));
    assertThat(await(first)).isTrue();
    assertThat(second).isNotDone();
    await(local.unlock(0, 0));
    assertThat(await(second)).isTrue();
  }

  @Test
  void deadlockThroughALocalLockIsDetected() {
    Handle holdsG = inParty(await(other.open("/g")));
    Handle wantsF = inParty(await(other.open("/f")));
    Handle wantsG = inParty(await(mount.open("/g")));
    await(holdsG.lock(0, 0, false));
    await(inParty(delegated(mount, "/f")).lock(0, 0, false));
    CompletableFuture<Boolean> waits = wantsG.lock(0, 0, false);
    pass(Duration.ofMillis(100));
    assertThatThrownBy(() -> await(wantsF.lock(0, 0, false))).hasMessageContaining("deadlock");
    await(holdsG.unlock(0, 0));
    assertThat(await(waits)).isTrue();
  }

  private Handle inParty(Handle handle) {
    return await(
        handle.call(
            file -> {
              file.waitForLocksAs(1);
              return handle;
            }));
  }

  // --- Faults ---

  @Test
  void holderThatDiesASecondAfterItsLastLockDelaysNobody() {
    Handle theirs = await(other.open("/f"));
    delegated(mount, "/f");
    pass(Duration.ofSeconds(1));
    mount.kill();
    assertThat(await(theirs.tryLock(0, 0, false), Duration.ofMillis(100))).isTrue();
  }

  @Test
  void attemptWaitsForADeadHolderUntilItsSessionExpires() {
    Handle theirs = await(other.open("/f"));
    delegated(mount, "/f");
    mount.kill();
    CompletableFuture<Boolean> timed =
        theirs.call(file -> file.lock(0, 0, false, Duration.ofSeconds(2)));
    assertThat(await(timed, Duration.ofSeconds(3))).isFalse();
    CompletableFuture<Boolean> attempt = theirs.tryLock(0, 0, false);
    pass(Duration.ofSeconds(50));
    assertThat(attempt).isNotDone();
    assertThat(await(attempt, Duration.ofSeconds(20))).isTrue();
    assertThat(count("lock_file")).isLessThan(100);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void attemptWaitsForAPausedHolderAndThenSeesItsLocks(boolean locked) {
    Handle theirs = await(other.open("/f"));
    await(delegated(mount, "/f").tryLock(locked ? 0 : 1, 1, false));
    mount.process.pause();
    CompletableFuture<Boolean> attempt = theirs.tryLock(0, 1, false);
    CompletableFuture<List<LockHolder>> listing = theirs.locks(1, 1);
    pass(Duration.ofSeconds(40));
    assertThat(attempt).isNotDone();
    mount.process.resume();
    assertThat(await(attempt, Duration.ofSeconds(3))).isEqualTo(!locked);
    assertThat(await(listing)).hasSize(locked ? 0 : 1);
  }

  @Test
  void holderThatWasPausedBeyondItsSessionGrantsNoLocalLock() {
    Handle theirs = await(other.open("/f"));
    Handle idle = delegated(mount, "/f");
    Handle holder = delegated(mount, "/g");
    await(holder.tryLock(0, 1, false));
    mount.process.pause();
    CompletableFuture<Boolean> late = idle.tryLock(1, 1, false);
    assertThat(await(theirs.lock(0, 0, false), Duration.ofSeconds(80))).isTrue();
    assertThat(await(await(other.open("/g")).tryLock(0, 0, false))).isTrue();
    mount.process.resume();
    assertThat(await(late)).isFalse();
    assertThatThrownBy(() -> await(holder.call(SandFile::stat)))
        .hasMessageContaining("the lock was lost");
  }

  @Test
  void successorKeepsLocalLocksAndReturnsTheDelegationUnasked() {
    Handle theirs = await(other.open("/f"));
    Handle file = delegated(mount, "/f");
    await(file.tryLock(0, 10, false));
    await(file.unlock(5, 5));
    mount.restart();
    pass(Duration.ofSeconds(1));
    assertThat(requests).containsExactly("return_locks");
    assertThat(await(theirs.tryLock(4, 1, true))).isFalse();
    assertThat(await(theirs.tryLock(5, 5, false))).isTrue();
    await(file.unlock(0, 0));
    assertThat(await(theirs.tryLock(0, 0, false))).isTrue();
  }

  @Test
  void successorReturnsADelegationWhoseGrantWasNotReceived() {
    Handle theirs = await(other.open("/f"));
    Handle file = await(mount.open("/f"));
    await(file.tryLock(0, 1, false));
    long inode = await(file.call(SandFile::inode));
    CompletableFuture<Boolean> second = file.tryLock(1, 1, false);
    cluster.world.run(
        Duration.ofSeconds(1).toNanos(),
        () ->
            cluster.inspections().stream()
                .anyMatch(node -> !node.namespace().leases().delegations(inode).isEmpty()));
    assertThat(second).isNotDone();
    mount.restart();
    assertThat(await(second)).isTrue();
    assertThat(await(theirs.tryLock(0, 1, true), Duration.ofSeconds(1))).isFalse();
    assertThat(await(theirs.tryLock(2, 1, true))).isTrue();
  }

  @Test
  void successorKeepsTheSessionIfItsPredecessorWasWaitingForADelegation() {
    LockingClient holder = new LockingClient(cluster, "holder", Kind.MOUNT);
    Handle kept = await(mount.open("/kept"));
    assertThat(await(kept.tryLock(0, 1, false))).isTrue();
    Handle file = await(mount.open("/f"));
    delegated(holder, "/f");
    holder.cutOff();
    boolean[] answered = {false};
    cluster.network.observer =
        sent -> answered[0] |= sent.header().getOutcome().getLock() == LockState.LOCK_DELEGATED;
    CompletableFuture<Boolean> waiting = file.tryLock(0, 1, false);
    assertThat(cluster.world.run(Duration.ofSeconds(10).toNanos(), () -> answered[0])).isTrue();

    mount.restart();
    await(mount.open("/new"), Duration.ofSeconds(5));
    cluster.network.heal();
    assertThat(await(waiting, Duration.ofSeconds(30))).isTrue();
    assertThat(await(await(other.open("/kept")).tryLock(0, 1, false))).isFalse();
  }

  @Test
  void locksAreLocalAgainAfterAFailover() {
    Handle file = delegated(mount, "/f");
    cluster.restart(cluster.primary(), true);
    pass(Duration.ofSeconds(10));
    for (int i = 0; i < 3; i++) {
      requests.clear();
      assertThat(flock(file, false)).isTrue();
    }
    assertThat(requests).isEmpty();
  }
}
