package io.sandstore.sim.reads;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.FileVersion;
import io.sandstore.client.Identity;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.ShardIndex;
import io.sandstore.client.ShardIndexStore;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.Workspaces;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Header;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;

class ShardIndexStoreTest {

  private static final String STORE = "/indexes";
  private static final String SHARD = "/d/s.tar";
  private static final int MEMBER_BYTES = 100_000;

  private final BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));
  private int processes;
  private long bytesRead;
  private SandstoreClient process;
  private ShardIndexStore store;

  /** Returns a shard of eight members, whose size does not depend on the number of samples. */
  private static byte[] shard(int samples) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
      for (int i = 0; i < 8; i++) {
        TarArchiveEntry entry = new TarArchiveEntry(i * samples / 8 + "." + i);
        entry.setSize(MEMBER_BYTES);
        tar.putArchiveEntry(entry);
        tar.write(new byte[MEMBER_BYTES]);
        tar.closeArchiveEntry();
      }
    }
    return bytes.toByteArray();
  }

  private void run(BatchCluster.Action action) throws Exception {
    cluster.run(
        () -> {
          cluster.write(SHARD, 0, shard(4));
          cluster.client.setattr(SHARD, AttributeChange.NONE.withMode(0644));
          cluster.nodes.observe(
              sent -> {
                Header header = sent.header();
                if (sent.from().name.startsWith("gateway")) {
                  bytesRead += header.getReadBlock().getLength();
                  header.getReadRanges().getRangesList().forEach(r -> bytesRead += r.getLength());
                }
              });
          action.run();
        });
  }

  /** Starts a client with an empty cache. */
  private void restart() throws IOException {
    if (process != null) {
      process.close();
    }
    process = CalmCluster.client(cluster.nodes.begin("gateway" + processes++));
    store = ShardIndexStore.attach(process, STORE);
  }

  /** Returns the number of samples that a user who can write nothing gets, and how. */
  private String open(String path) throws IOException {
    bytesRead = 0;
    WholeFiles files = new WholeFiles(process.as(Identity.of(7, 7)));
    WholeFiles.Opened opened = files.open(path, WholeFiles.OVERWRITES);
    try (SandFile file = opened.file()) {
      int bytes = store.sampleTable(file, WholeFiles.overwrites(opened.xattrs())).remaining();
      return (bytes / 4 - 3) + (bytesRead > MEMBER_BYTES ? " scanned" : " loaded");
    }
  }

  private String restartAndOpen(String path) throws IOException {
    restart();
    return open(path);
  }

  private List<String> stored() throws IOException {
    return cluster.client.readdir(STORE).stream().map(DirectoryPage.Entry::name).toList();
  }

  @Test
  void eachVersionIsScannedOnceForAllProcesses() throws Exception {
    run(
        () -> {
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 scanned");
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 loaded");
          assertThat(ShardIndex.of(process, SHARD).members()).hasSize(8);
          assertThat(bytesRead).isLessThan(MEMBER_BYTES);

          new Snapshots(cluster.client).create("/d", "first");
          cluster.write(SHARD, 0, shard(2));
          assertThat(open(SHARD)).isEqualTo("2 scanned");
          assertThat(restartAndOpen(SHARD)).isEqualTo("2 loaded");
          new Snapshots(cluster.client).restore("/d", "first");
          assertThat(open(SHARD)).isEqualTo("4 loaded");
          cluster.write(SHARD, 0, shard(8));
          assertThat(open(SHARD)).isEqualTo("8 scanned");
        });
  }

  @Test
  void snapshotsAndClonesShareTheIndexOfTheirSource() throws Exception {
    run(
        () -> {
          new Snapshots(cluster.client).create("/d", "s");
          new Workspaces(cluster.client).clone("/d", "/clone");
          cluster.client.setattr("/clone", AttributeChange.NONE.withMode(0755));
          assertThat(restartAndOpen("/d/.snapshots/s/s.tar")).isEqualTo("4 scanned");
          assertThat(restartAndOpen("/clone/s.tar")).isEqualTo("4 loaded");
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 loaded");
          assertThat(cluster.client.readdir(STORE))
              .hasSize(4)
              .allMatch(entry -> entry.stat().links() == 4 && entry.stat().mode() == 0600);
        });
  }

  /** As {@link #restartAndOpen}, for the lines of a text file. */
  private String restartAndIndexLines(String path) throws IOException {
    restart();
    bytesRead = 0;
    WholeFiles.Opened opened = new WholeFiles(process).open(path, WholeFiles.OVERWRITES);
    try (SandFile file = opened.file()) {
      int bytes = store.lineTable(file, WholeFiles.overwrites(opened.xattrs()), 0).remaining();
      return (bytes / 4 - 4) + (bytesRead > MEMBER_BYTES ? " scanned" : " loaded");
    }
  }

  @Test
  void linesAreScannedOncePerVersionAndSweptWithIt() throws Exception {
    run(
        () -> {
          byte[] text = ("x".repeat(MEMBER_BYTES) + "\n").repeat(3).getBytes(UTF_8);
          cluster.write("/d/text", 0, text);
          new Snapshots(cluster.client).create("/d", "s");
          assertThat(restartAndIndexLines("/d/text")).isEqualTo("3 scanned");
          assertThat(restartAndIndexLines("/d/text")).isEqualTo("3 loaded");
          assertThat(restartAndIndexLines("/d/.snapshots/s/text")).isEqualTo("3 loaded");
          cluster.write("/d/text", 5, new byte[] {'\n'});
          assertThat(restartAndIndexLines("/d/text")).isEqualTo("4 scanned");
          new Snapshots(cluster.client).delete("/d", "s");
          assertThat(stored()).hasSize(5);
          sweep();
          assertThat(stored()).hasSize(2);
          assertThat(restartAndIndexLines("/d/text")).isEqualTo("4 loaded");

          assertThat(restartAndIndexLines(SHARD)).isEqualTo("1 scanned");
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 scanned");
        });
  }

  @Test
  void sweepRemovesOnlyTheIndexesOfVersionsThatAreGone() throws Exception {
    run(
        () -> {
          new Snapshots(cluster.client).create("/d", "s");
          restartAndOpen(SHARD);
          open("/d/.snapshots/s/s.tar");
          cluster.write(SHARD, 0, shard(2));
          open(SHARD);
          cluster.write(STORE + "/other", 0, new byte[1]);
          store.sweepIfDue();
          assertThat(stored()).hasSize(6);
          sweep();
          assertThat(stored()).hasSize(5);
          new Snapshots(cluster.client).delete("/d", "s");
          cluster.client.unlink(SHARD);
          sweep();
          assertThat(stored()).containsExactly("other");
        });
  }

  @Test
  void indexOfAnExternalFileOutlivesItsCopyUntilItIsOld() throws Exception {
    run(
        () -> {
          restartAndOpen(SHARD);
          FileStat copy = cluster.client.stat(SHARD);
          store.keepFor("url", new FileVersion(copy.inode(), copy.size(), 0));
          cluster.client.unlink(SHARD);
          sweep();
          assertThat(store.sampleTableOf("url")).isPresent();
          assertThat(store.sampleTableOf("other")).isEmpty();
          Instant old = copy.mtime().minus(Duration.ofDays(30));
          cluster.client.setattr(
              STORE + "/" + stored().getFirst(), AttributeChange.NONE.withMtime(old));
          sweep();
          assertThat(stored()).isEmpty();
        });
  }

  private void sweep() throws Exception {
    cluster.host.clock().sleep(Duration.ofSeconds(601));
    store.sweepIfDue();
  }

  @Test
  void corruptOrRemovedIndexIsReplaced() throws Exception {
    run(
        () -> {
          restartAndOpen(SHARD);
          cluster.write(STORE + "/" + stored().getFirst(), 44, new byte[] {9});
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 scanned");
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 loaded");
          for (String name : stored()) {
            cluster.client.unlink(STORE + "/" + name);
          }
          cluster.client.rmdir(STORE);
          assertThat(open(SHARD)).isEqualTo("4 scanned");
          assertThat(stored()).hasSize(2);
        });
  }

  /** Returns the number of samples by the position of each shard that has a usable index. */
  private Map<Integer, Integer> openTogether(List<FileVersion> shards) throws IOException {
    Map<Integer, Integer> samples = new HashMap<>();
    store.storedSampleTables(shards, (at, table) -> samples.put(at, table.remaining() / 4 - 3));
    return samples;
  }

  @Test
  void tablesOfSeveralShardsOmitMissingCorruptAndUntrustedIndexes() throws Exception {
    run(
        () -> {
          restart();
          List<FileVersion> shards = new ArrayList<>();
          for (int i = 0; i < 5; i++) {
            cluster.write("/d/" + i, 0, shard(i + 1));
            cluster.client.setattr("/d/" + i, AttributeChange.NONE.withMode(0644));
            FileStat file = cluster.client.stat("/d/" + i);
            shards.add(new FileVersion(file.inode(), file.size(), 0));
          }
          assertThat(openTogether(shards)).isEmpty();
          for (int i : List.of(0, 2, 3, 4)) {
            open("/d/" + i);
          }
          assertThat(openTogether(shards)).isEqualTo(Map.of(0, 1, 2, 3, 3, 4, 4, 5));

          for (String name : stored()) {
            if (name.contains("-file-" + shards.get(2).inode() + "-")) {
              cluster.write(STORE + "/" + name, 16, new byte[] {9}); // In the header.
            } else if (name.contains("-file-" + shards.get(3).inode() + "-")) {
              cluster.write(STORE + "/" + name, 44, new byte[] {9}); // In the table.
            }
          }
          assertThat(openTogether(shards)).isEqualTo(Map.of(0, 1, 4, 5));

          cluster.client.setattr(STORE, AttributeChange.NONE.withOwner(7, 7));
          restart();
          assertThat(openTogether(shards)).isEmpty();
        });
  }

  @Test
  void directoryThatAUserCouldWriteIsNotUsed() throws Exception {
    run(
        () -> {
          restartAndOpen(SHARD);
          cluster.client.setattr(STORE, AttributeChange.NONE.withOwner(7, 7));
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 scanned");
          cluster.client.setattr(STORE, AttributeChange.NONE.withOwner(0, 0).withMode(0770));
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 scanned");
        });
  }

  @Test
  void indexThatDoesNotFitIsStoredLater() throws Exception {
    run(
        () -> {
          cluster.client.mkdir(STORE, 0700);
          new Quotas(cluster.client).setForDirectory(STORE, 10, Quotas.UNLIMITED);
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 scanned");
          assertThat(stored()).isEmpty();
          new Quotas(cluster.client).setForDirectory(STORE, 1 << 20, Quotas.UNLIMITED);
          cluster.host.clock().sleep(Duration.ofSeconds(11));
          assertThat(open(SHARD)).isEqualTo("4 loaded");
          assertThat(restartAndOpen(SHARD)).isEqualTo("4 loaded");
        });
  }
}
