package io.sandstore.sim.reads;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.ColdTreeFixture;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The requests and the coherence of a client that reads cold trees. */
class PrefetchTest extends ColdTreeFixture {
  @Test
  void walkTakesOneQueryPerPage() throws Exception {
    run(
        () -> {
          tree(100, 10, 20);
          assertThat(walk(mount, "t")).hasSize(1121);
          assertThat(queries).isLessThanOrEqualTo(8);
          assertThat(reads).isZero();
        });
  }

  @ParameterizedTest
  @CsvSource({
    "50, 8, 3000, false, 30",
    "50, 8, 3000, true, 30",
    "1, 2500, 100, false, 70",
    "1, 2500, 100, true, 150",
    "2, 30, 110000, false, 35"
  })
  void filesThatAreNeverListedShareRequests(
      int directories, int files, int bytes, boolean shuffled, int requestsMax) throws Exception {
    run(
        () -> {
          List<String> paths = tree(directories, files, bytes);
          if (shuffled) {
            Collections.shuffle(paths, new Random(1));
          }
          readAll(paths, bytes);
          assertThat(queries + reads).isLessThanOrEqualTo(requestsMax);
          assertThat(readBytes).isLessThanOrEqualTo(3L * paths.size() * bytes / 2);
        });
  }

  @Test
  void readersThatFillTheLinkGetNoPrefetch() throws Exception {
    run(
        () -> {
          List<String> paths = tree(1, 96, 110_000);
          Collections.shuffle(paths, new Random(1));
          List<CompletableFuture<?>> readers = new ArrayList<>();
          for (int i = 0; i < paths.size(); i += 12) {
            List<String> own = paths.subList(i, i + 12);
            readers.add(
                Waits.start(
                    host,
                    "reader",
                    () -> {
                      readAll(own, 110_000);
                      return true;
                    }));
          }
          for (CompletableFuture<?> reader : readers) {
            host.clock().await(reader, Duration.ofMinutes(1));
          }
          assertThat(reads).as("requests, of one file each").isBetween(90, 100);
        });
  }

  @Test
  void userGetsCapabilitiesOnlyForReadableFiles() throws Exception {
    run(
        () -> {
          List<String> paths = tree(10, 10, 5000);
          String secret = paths.removeLast();
          other.setattr("/d/" + secret, AttributeChange.NONE.withMode(0600));
          other.mkdir("/d/t/private", 0700);
          startAsUser();
          readAll(paths, 5000);
          assertThat(queries + reads).isLessThanOrEqualTo(25);
          assertThat(
                  mount
                      .cache()
                      .leased(mount.stat(secret).inode(), Duration.ZERO)
                      .orElseThrow()
                      .version())
              .as("version of a cached layout")
              .isZero();
          assertFails(() -> mount.read(secret), Errno.EACCES);
          assertFails(() -> mount.list("t/private"), Errno.EACCES);
        });
  }

  @Test
  void expiredCapabilitiesArePrefetchedAgain() throws Exception {
    run(
        () -> {
          List<String> paths = tree(10, 10, 100);
          startAsUser();
          for (int minutes = 0; minutes < 21; minutes += 7) {
            walk(mount, "t");
            sleep(7 * 60);
          }
          queries = 0;
          readAll(paths, 100);
          assertThat(queries + reads).isLessThanOrEqualTo(30);
        });
  }

  @Test
  void occasionalReadsPrefetchNothing() throws Exception {
    run(
        () -> {
          List<String> paths = tree(5, 10, 1000);
          for (int i = 0; i < 5; i++) {
            mount.read(paths.get(10 * i));
            sleep(3);
          }
          assertThat(reads).isLessThanOrEqualTo(6);
          assertThat(readBytes).isEqualTo(1000L * reads);
          assertThat(mount.cache().leased(other.stat("/d/" + paths.get(1)).inode(), Duration.ZERO))
              .isEmpty();
        });
  }

  @Test
  void prefetchedFilesAreNotReportedAsReadAndShowLaterChanges() throws Exception {
    run(
        () -> {
          List<String> paths = tree(1, 10, 1000);
          readAll(paths.subList(0, 2), 1000);
          sleep(1);
          assertThat(readBytes).isGreaterThanOrEqualTo(10_000);
          assertThat(reportedAsRead).hasSize(2);

          overwrite("/d/" + paths.get(5), "new");
          other.unlink("/d/" + paths.get(6));
          overwrite("/d/t/p0/s0/added", "added");

          assertThat(mount.read(paths.get(5))).startsWith("new").hasSize(1000);
          assertFails(() -> mount.read(paths.get(6)), Errno.ENOENT);
          assertThat(mount.read("t/p0/s0/added")).isEqualTo("added");
        });
  }

  @Test
  void shortExtendedAttributesArriveWithTheListing() throws Exception {
    run(
        () -> {
          List<String> paths = tree(2, 10, 20);
          for (String path : paths) {
            other
                .xattrs("/d/" + path)
                .set("user.a", new byte[path.equals(paths.getLast()) ? 513 : 1]);
          }
          walk(mount, "t");
          queries = 0;
          for (String path : paths) {
            assertThat(xattrs(path).list()).containsExactly("user.a");
            assertThat(xattrs(path).get("user.a")).isNotEmpty();
          }
          assertThat(queries).as("queries for the long attribute").isEqualTo(2);
          other.xattrs("/d/" + paths.getFirst()).set("user.a", new byte[] {7});
          assertThat(xattrs(paths.getFirst()).get("user.a")).containsExactly(7);
        });
  }

  @Test
  void snapshotIsPrefetchedWithItsOwnContents() throws Exception {
    run(
        () -> {
          List<String> paths = tree(10, 10, 100);
          new Snapshots(other).create("/d", "s");
          overwrite("/d/" + paths.getLast(), "new");
          for (String path : paths) {
            assertThat(mount.read(".snapshots/s/" + path)).isEqualTo(contents(path, 100));
          }
          assertThat(queries + reads).isLessThanOrEqualTo(25);

          new Snapshots(other).delete("/d", "s");
          assertFails(() -> mount.stat(".snapshots"), Errno.ENOENT);
        });
  }

  @Test
  void nfsListsAndReadsATreeWithFewRequests() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          for (int i = 0; i < 100; i++) {
            nfs.admin.mkdirs("/d" + i % 20);
            nfs.put("/d" + i % 20 + "/f" + i, new byte[] {(byte) i});
          }
          nfs.cluster.observe(
              sent -> {
                Header request = sent.header();
                boolean counts =
                    request.hasAsk() || request.hasReadBlock() || request.hasReadRanges();
                queries += counts && sent.from().name.equals(nfs.process()) ? 1 : 0;
              });
          for (int d = 0; d < 20; d++) {
            var directory = nfs.client.lookup(nfs.root, "d" + d);
            assertThat(nfs.client.list(directory, 0, 8192, true).entries()).hasSize(7);
            for (int i = d; i < 100; i += 20) {
              assertThat(nfs.client.read(nfs.client.lookup(directory, "f" + i), 0, 10))
                  .containsExactly(i);
            }
          }
          assertThat(queries).isLessThanOrEqualTo(15);
        });
  }

  private ExtendedAttributes xattrs(String path) throws IOException {
    return mount.caller().inode(mount.stat(path).inode()).xattrs();
  }

  private void readAll(List<String> paths, int bytes) throws IOException {
    for (String path : paths) {
      assertThat(mount.read(path)).isEqualTo(contents(path, bytes));
    }
  }
}
