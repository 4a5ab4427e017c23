package io.sandstore.sim.trees;

import static io.sandstore.sim.BatchCluster.content;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.backup.BackupTest;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.trees.history.Restoration;
import io.sandstore.trees.history.Version;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header.BodyCase;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * The attributes and requests with which a copy, a restore and an undelete write the same tree. Its
 * entries belong to 7:8. The caller is root, or the user 33, who cannot give them away.
 */
class TreeWriterTest {
  private static final Identity ROOT = Identity.of(0, 0);
  private static final Identity USER = Identity.of(33, 33);
  private static final long TIME_MS = 1000;
  private static final List<String> PATHS =
      List.of("dir", "dir/closed", "dir/small", "fifo", "large", "link", "setid", "small");

  private interface Writer {
    void write(SandstoreClient caller) throws Exception;
  }

  private final BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));
  private final BackupTest.Place place = new BackupTest.Place();

  @Test
  void copyByRootPreservesAllButXattrsAndSpecialFiles() throws Exception {
    check(
        ROOT,
        this::copy,
        /* commandsMax= */ 29,
        /* queriesMax= */ 14,
        """
        dir 7:8 2755 source []
        dir/closed 7:8 600 source []
        dir/small 7:8 644 source []
        fifo missing
        large 7:8 644 source []
        link 7:8 777 source []
        setid 7:8 6755 source []
        small 7:8 644 source []
        """);
  }

  @Test
  void copyByAUserCreatesNoFileWithAnotherOwner() throws Exception {
    check(
        USER,
        this::copy,
        /* commandsMax= */ 24,
        /* queriesMax= */ 14,
        """
        dir 33:33 755 new []
        dir/closed missing
        dir/small missing
        fifo missing
        large missing
        link 33:33 777 new []
        setid missing
        small missing
        """);
  }

  @Test
  void restoreByRootSetsEverything() throws Exception {
    check(
        ROOT,
        this::restore,
        /* commandsMax= */ 24,
        /* queriesMax= */ 10,
        """
        dir 7:8 2755 source [user.label]
        dir/closed 7:8 600 source []
        dir/small 7:8 644 source []
        fifo 7:8 644 source []
        large 7:8 644 source [user.label]
        link 7:8 777 source []
        setid 7:8 6755 source []
        small 7:8 644 source [user.label]
        """);
  }

  @Test
  void restoreByAUserDropsSetIdBits() throws Exception {
    check(
        USER,
        this::restore,
        /* commandsMax= */ 31,
        /* queriesMax= */ 10,
        """
        dir 33:33 755 source [user.label]
        dir/closed 33:33 600 source []
        dir/small 33:33 644 source []
        fifo 33:33 644 source []
        large 33:33 644 source [user.label]
        link 33:33 777 source []
        setid 33:33 755 source []
        small 33:33 644 source [user.label]
        """);
  }

  @Test
  void undeleteByRootKeepsOwners() throws Exception {
    check(
        ROOT,
        this::undelete,
        /* commandsMax= */ 26,
        /* queriesMax= */ 81,
        """
        dir 7:8 2755 source [user.label]
        dir/closed 7:8 600 source []
        dir/small 7:8 644 source []
        fifo 7:8 644 new []
        large 7:8 644 source [user.label]
        link 7:8 777 new []
        setid 7:8 6755 source []
        small 7:8 644 source [user.label]
        """);
  }

  @Test
  void undeleteByAUserSkipsUnreadableFilesAndDropsSetIdBitsOfFiles() throws Exception {
    check(
        USER,
        this::undelete,
        /* commandsMax= */ 35,
        /* queriesMax= */ 99,
        """
        dir 33:33 2755 source [user.label]
        dir/closed missing
        dir/small 33:33 644 source []
        fifo 33:33 644 new []
        large 33:33 644 source [user.label]
        link 33:33 777 new []
        setid 33:33 755 source []
        small 33:33 644 source [user.label]
        """);
  }

  private void check(Identity caller, Writer writer, int commandsMax, int queriesMax, String table)
      throws Exception {
    cluster.run(
        () -> {
          createSource(cluster.client);
          cluster.requests.clear();
          writer.write(cluster.client.as(caller));
          int commands = cluster.count(BodyCase.MUTATE);
          int queries = cluster.count(BodyCase.ASK);
          StringBuilder found = new StringBuilder();
          for (String path : PATHS) {
            found.append(path).append(' ').append(describe("/d/to/" + path)).append('\n');
          }
          assertThat(found.toString()).isEqualTo(table);
          assertThat(commands).as("commands").isBetween(1, commandsMax);
          assertThat(queries).as("queries").isBetween(1, queriesMax);
        });
  }

  private void createSource(SandstoreClient root) throws Exception {
    root.mkdirs("/d/from/dir");
    root.mkdirs("/d/to");
    for (String file : List.of("dir/closed", "dir/small", "setid", "small")) {
      cluster.write("/d/from/" + file, 0, content(file.length(), 100));
    }
    cluster.write("/d/from/large", 0, content(0, 300_000));
    root.symlink("small", "/d/from/link");
    root.makeNode("/d/from/fifo", FileStat.Type.FIFO, 0644, 0);
    for (String labeled : List.of("dir", "large", "small")) {
      root.xattrs("/d/from/" + labeled).set("user.label", new byte[] {1});
    }
    Map<String, Integer> modes = Map.of("dir", 02755, "dir/closed", 0600, "setid", 06755);
    AttributeChange change =
        AttributeChange.NONE.withOwner(7, 8).withAtime(TIME_MS).withMtime(TIME_MS);
    for (String path : PATHS) {
      int mode = modes.getOrDefault(path, 0644);
      root.lsetattr("/d/from/" + path, path.equals("link") ? change : change.withMode(mode));
    }
    root.setattr("/d", AttributeChange.NONE.withMode(0777));
    root.setattr("/d/from", change.withMode(0755));
    root.setattr("/d/to", AttributeChange.NONE.withOwner(33, 33).withMode(0755));
    new Snapshots(root).create("/d/from", "s", Duration.ofDays(1));
    var settings =
        new Backup.Settings(
            BackupTest.PARALLEL, 1 << 20, false, false, () -> Instant.EPOCH, new Random(1));
    new Backup(root, place, settings).run("/d/from", Progress.NONE);
  }

  /** Returns the owner, the mode, whose modification time it has, and the extended attributes. */
  private String describe(String path) throws IOException {
    FileStat stat = Attempts.get(() -> cluster.client.lstat(path), Errno.ENOENT).orElse(null);
    if (stat == null) {
      return "missing";
    }
    return "%d:%d %o %s %s"
        .formatted(
            stat.uid(),
            stat.gid(),
            stat.mode(),
            stat.mtimeMs() == TIME_MS ? "source" : "new",
            cluster.client.lxattrs(path).list());
  }

  private void copy(SandstoreClient caller) throws IOException {
    CopyOptions options = new CopyOptions(CopyOptions.Way.REPLACE).preserve(true);
    Copier copier =
        new Copier(caller, Copier.Direction.WITHIN, options, _ -> {}, new EntryFailures(_ -> {}));
    try (CopyPlan plan = new CopyPlan()) {
      copier.plan(plan, "/d/from", "/d/to", true);
      copier.run(plan);
    }
  }

  private void restore(SandstoreClient caller) throws Exception {
    new Restore(caller, place, BackupTest.PARALLEL).run("", "/d/to", Set.of(), Progress.NONE);
  }

  /** The target is not the original path, so the client copies the entries. */
  private void undelete(SandstoreClient caller) throws IOException {
    String saved = Snapshots.path("/d/from", "s");
    new Restoration(caller, _ -> {}, _ -> {})
        .restore(new Version(Instant.EPOCH, saved, caller.stat(saved)), "/d/to");
  }
}
