package io.sandstore.sim.space;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.node.Inspection;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A chain whose members have no memory left for names: it refuses some, and never takes more. */
class StateRoomTest {

  private static final long ROOM = 48 << 10;
  private static final int AT_ONCE = 12;
  private static final String TARGET = "t".repeat(300);

  private final SimCluster cluster = new SimCluster(1, SimCluster.NAMES, name -> "chain");
  private final AtomicInteger next = new AtomicInteger();
  private long most;

  @BeforeEach
  void limit() {
    cluster.awaitWhole();
    cluster.limitStates(ROOM);
  }

  private void look() {
    for (Inspection node : cluster.inspections()) {
      if (!node.namespace().isFrozen()) {
        most = Math.max(most, node.namespace().bytes());
      }
    }
    assertThat(most).isLessThanOrEqualTo(ROOM + ROOM / 15);
  }

  /** Each goes on until it is refused. */
  private void fill() throws InterruptedException {
    cluster.atOnce(
        AT_ONCE,
        () -> {
          while (isMade("/" + next.incrementAndGet())) {
            look();
          }
        });
  }

  private boolean isMade(String path) throws IOException {
    try {
      cluster.client.symlink(TARGET, path);
      return true;
    } catch (PosixException e) {
      assertThat(e.errno()).as(e.getMessage()).isEqualTo(Errno.ENOSPC);
      return false;
    }
  }

  private void remove(int number) throws IOException {
    try {
      cluster.client.unlink("/" + number);
    } catch (PosixException e) {
      assertThat(e.errno()).as(e.getMessage()).isEqualTo(Errno.ENOENT);
    }
  }

  @Test
  void manyAtOnceTakeWhatThereIsAndNoMore() {
    cluster.inClient(
        () -> {
          fill();
          assertThat(most).as("most of it is in use").isGreaterThan(ROOM * 9 / 10);
          assertThat(cluster.client.readlink("/1")).isEqualTo(TARGET);
          for (int i = 1; i <= 20; i++) {
            remove(i);
          }
          assertThat(isMade("/again")).isTrue();
          look();
        });
    cluster.awaitWhole();
  }

  /** Their answers are remembered, each session by itself. */
  @Test
  void clientsThatComeWhenAllIsFullTakeNoMoreEither() {
    cluster.inClient(
        () -> {
          fill();
          Queue<SandstoreClient> others = new ConcurrentLinkedQueue<>();
          AtomicInteger refused = new AtomicInteger();
          cluster.atOnce(
              AT_ONCE,
              () -> {
                while (refused.get() == 0) {
                  SandstoreClient another = cluster.anotherClient();
                  others.add(another);
                  try {
                    another.unlink("/nothing");
                  } catch (PosixException e) {
                    refused.addAndGet(e.errno() == Errno.ENOSPC ? 1 : 0);
                  }
                  look();
                }
              });
          for (SandstoreClient another : others) {
            another.close();
          }
          remove(1);
          assertThat(isMade("/again")).isTrue();
        });
  }

  @Test
  void aMemberThatComesBackWhenAllIsFullCopiesItAll() {
    cluster.inClient(this::fill);
    cluster.restart(cluster.primary(), false);
    cluster.inClient(
        () -> {
          for (int i = 1; i < 50; i++) {
            remove(i);
            isMade("/" + i);
            look();
          }
        });
    cluster.awaitWhole();
  }
}
