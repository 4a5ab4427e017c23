package io.sandstore.sim.writeback;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.sim.ColdTreeFixture;
import io.sandstore.sim.KernelCalls;
import io.sandstore.wire.Errno;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Write-back in existing trees, which other clients may have cached. */
class ColdWriteBackTest extends ColdTreeFixture {
  @Test
  void removalTakesOverTheIdleLeasesOfAWholeTree() throws Exception {
    run(
        () -> {
          tree(50, 4, 20);
          KernelCalls second = secondMount();
          walk(second, "t");
          sleep(2);
          for (String path : walk(mount, "t")) {
            if (mount.stat(path).isDirectory()) {
              mount.rmdir(path);
            } else {
              mount.unlink(path);
            }
          }
          assertThat(queries + commands).isLessThanOrEqualTo(14);
          assertFails(() -> second.stat("t/p3/s3/f0001"), Errno.ENOENT);
          assertThat(steps).isEqualTo(261);
        });
  }

  @Test
  void idleSubtreeLeaseIsTakenOver() throws Exception {
    run(
        () -> {
          tree(3600, 0, 0); // With their parents, more than the 4,096 directories of a holder.
          KernelCalls second = secondMount();
          walk(second, "t");
          for (String name : List.of("first", "second")) {
            sleep(2);
            mount.mkdir("t/p99/s4/" + name, 0777);
          }
          assertThat(second.list("t/p99/s4")).containsExactly("first", "second");
          assertThat(steps).isPositive();
        });
  }

  @Test
  void directoryInUseIsNotTakenOverWithItsNeighbors() throws Exception {
    run(
        () -> {
          List<String> paths = tree(5, 1, 20);
          KernelCalls second = secondMount();
          walk(second, "t");
          sleep(2);
          assertThat(second.list("t/p0/s4")).hasSize(1);
          for (String path : paths) {
            mount.unlink(path);
          }
          assertThat(second.list("t/p0/s4")).isEmpty();
          assertThat(steps).isEqualTo(4);
        });
  }

  @Test
  void prefetchSkipsADirectoryThatAnotherClientWritesBack() throws Exception {
    run(
        () -> {
          tree(10, 2, 20);
          KernelCalls second = secondMount();
          long neighbor = other.stat("/d/t/p1/s4/f0000").inode();
          mount.create("t/p1/s3/new", 0644, "text");
          second.stat("t/p0");
          second.stat("t/p1");
          assertThat(second.cache().leased(neighbor, Duration.ZERO)).isPresent();
          assertThat(steps).as("steps that a recall has committed").isZero();
          assertThat(second.read("t/p1/s3/new")).isEqualTo("text");
        });
  }

  @Test
  void rewritesLinksAndListingsCompleteLocally() throws Exception {
    run(
        () -> {
          List<String> paths = tree(1, 50, 20);
          for (String path : paths) {
            long inode = mount.stat(path).inode();
            mount.rewrite(path, "one");
            long version = mount.cache().statWithVersion(inode).version();
            mount.rewrite(path, "new");
            assertThat(mount.cache().statWithVersion(inode).version()).isNotEqualTo(version);
            mount.link(path, path + ".link");
            mount.unlink(path);
            assertThat(mount.list("t/p0/s0")).hasSize(50).contains(path.substring(8) + ".link");
          }
          assertThat(queries + commands).isLessThanOrEqualTo(12);
          for (String path : paths) {
            FileStat predicted = mount.stat(path + ".link");
            assertThat(other.stat("/d/" + path + ".link")).isEqualTo(predicted);
            assertThat(text("/d/" + path + ".link")).isEqualTo("new");
          }
        });
  }

  @Test
  void overtakenRewritesKeepBothVersions() throws Exception {
    run(
        () -> {
          mount.create("f", 0644, "old");
          sync();
          mount.rewrite("f", "a longer draft");
          mount.rewrite("f", "ours");
          overtake(() -> overwrite("/d/f", "theirs"));
          assertThat(text("/d/f")).isEqualTo("theirs");
          assertThat(text(conflictOf("f"))).isEqualTo("ours");
        });
  }

  @Test
  void writeAfterAnOvertakenTruncationFails() throws Exception {
    run(
        () -> {
          mount.create("f", 0644, "old");
          sync();
          SandFile file =
              mount
                  .caller()
                  .open(mount.stat("f").inode(), Set.of(OpenFlag.O_WRONLY, OpenFlag.O_TRUNC));
          overtake(() -> overwrite("/d/f", "theirs"));
          assertFails(
              () -> {
                try (file) {
                  file.write(ByteBuffer.allocate(1));
                }
              },
              Errno.EIO);
          assertThat(text("/d/f")).isEqualTo("theirs");
        });
  }

  @Test
  void truncationOfAnOpenFileIsCommittedBeforeItReturns() throws Exception {
    run(
        () -> {
          mount.create("f", 0644, "old contents");
          sync();
          mount.truncate("f", 0);
          overtake(() -> overwrite("/d/f", "theirs"));
          assertThat(text("/d/f")).isEqualTo("theirs");
        });
  }

  @Test
  void recalledNeighborIsNotRequestedAheadAgain() throws Exception {
    run(
        () -> {
          tree(5, 1, 20);
          walk(mount, "t");
          long polled = other.stat("/d/t/p0/s4").inode();
          for (String name : List.of("a", "b")) {
            mount.mkdir("t/p0/s0/" + name, 0777);
            mount.mkdir("t/p0/s1/" + name, 0777);
            other.directory(polled).readdir("", 10);
            assertThat(steps).as("steps that recalls have committed").isEqualTo(2);
          }
        });
  }

  @Test
  void overtakenLinkGetsAConflictName() throws Exception {
    run(
        () -> {
          mount.create("temporary", 0644, "ours");
          mount.link("temporary", "f");
          mount.unlink("temporary");
          overtake(() -> overwrite("/d/f", "theirs"));
          assertThat(text("/d/f")).isEqualTo("theirs");
          assertThat(text(conflictOf("f"))).isEqualTo("ours");
        });
  }
}
