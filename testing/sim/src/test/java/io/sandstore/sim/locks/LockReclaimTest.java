package io.sandstore.sim.locks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.LockFence;
import io.sandstore.client.SandFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.locks.LockingClient.Handle;
import io.sandstore.sim.locks.LockingClient.Kind;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A client returns after its session has expired. */
class LockReclaimTest {
  private final SimCluster cluster = new SimCluster(1);
  private final LockingClient mount = new LockingClient(cluster, "mount", Kind.MOUNT);
  private final LockingClient other = new LockingClient(cluster, "other", Kind.PLAIN);

  private <T> T await(CompletableFuture<T> future) {
    assertThat(cluster.world.run(Duration.ofMinutes(2).toNanos(), future::isDone)).isTrue();
    return future.join();
  }

  private void pass(Duration time) {
    cluster.world.run(time.toNanos(), () -> false);
  }

  private void expire() {
    mount.cutOff();
    pass(Duration.ofSeconds(80));
  }

  private void reconnect() {
    cluster.network.heal();
    pass(Duration.ofSeconds(1));
  }

  private Handle locked(LockingClient client, String path) {
    Handle file = await(client.open(path));
    assertThat(await(file.tryLock(0, 0, false))).isTrue();
    return file;
  }

  private static boolean write(SandFile file) throws IOException {
    file.write(ByteBuffer.allocate(1));
    file.fsync();
    return true;
  }

  private static boolean close(SandFile file) throws IOException {
    file.close();
    return true;
  }

  private void assertFails(CompletableFuture<?> call) {
    assertThatThrownBy(() -> await(call))
        .cause()
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isIn(Errno.ESTALE, Errno.EIO));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void onlyFilesThatWereLockedOrChangedLoseTheirLocks(boolean restarts) {
    Handle taken = locked(mount, "/taken");
    Handle sibling = await(mount.open("/taken"));
    Handle changed = locked(mount, "/changed");
    Handle kept = locked(mount, "/kept");
    Handle delegated = locked(mount, "/delegated");
    await(delegated.unlock(0, 0));
    await(delegated.tryLock(0, 1, false));
    expire();
    await(locked(other, "/taken").unlock(0, 0));
    await(await(other.open("/changed")).call(LockReclaimTest::write));
    reconnect();
    await(mount.open("/new"));
    if (restarts) {
      mount.restart();
    }

    await(locked(mount, "/taken").call(LockReclaimTest::write));
    for (Handle lost : List.of(sibling, taken, changed)) {
      assertFails(lost.call(LockReclaimTest::write));
    }
    await(kept.call(LockReclaimTest::write));
    await(delegated.call(LockReclaimTest::write));
    for (String path : List.of("/kept", "/delegated")) {
      assertThat(await(await(other.open(path)).tryLock(0, 1, true))).isFalse();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writeUnderALockFileIsCommittedOnlyIfTheLockIsReclaimed(boolean taken) {
    Handle lock = locked(mount, "/lock");
    Handle data = await(mount.open("/data"));
    LockFence fence = new LockFence(mount.client);
    fence.add(await(lock.call(file -> file)));
    await(data.call(file -> fence.call(() -> file.write(ByteBuffer.allocate(1)))));
    expire();
    if (taken) {
      locked(other, "/lock");
    }
    reconnect();

    CompletableFuture<Boolean> closing = data.call(LockReclaimTest::close);
    if (taken) {
      assertFails(closing);
    } else {
      await(closing);
    }
    assertThat(await(other.start(() -> other.client.readAll("/data")))).hasSize(taken ? 0 : 1);
  }

  @Test
  void lockThatWasClosedDuringTheOutageIsReleasedAndFailsNoOtherHandle() {
    Handle file = locked(mount, "/f");
    Handle sibling = await(mount.open("/f"));
    expire();
    await(file.call(LockReclaimTest::close));
    reconnect();
    locked(mount, "/keeps-the-session");
    await(sibling.call(LockReclaimTest::write));

    assertThat(await(await(other.open("/f")).lock(0, 0, false))).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1500})
  void requestWaitsForAnAnnouncedClose(int stallMillis) {
    Handle theirs = await(other.open("/f"));
    Handle file = locked(mount, "/f");
    if (stallMillis > 0) {
      mount.cutOff(); // Long enough to lose the leases.
    }
    CompletableFuture<Boolean> announced =
        file.call(
            open -> {
              open.expectClose();
              return true;
            });
    pass(Duration.ofMillis(stallMillis));
    cluster.network.heal();
    await(announced);
    CompletableFuture<Boolean> attempt = theirs.tryLock(0, 0, false);
    pass(Duration.ofMillis(400));
    await(file.call(LockReclaimTest::close));

    assertThat(await(attempt)).isTrue();
  }
}
