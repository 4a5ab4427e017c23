package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Query;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs the commands of the model tests on both engines, and compares outcomes, answers and digests.
 */
@Tag("seeds")
class EnginesTest {
  private static final int SEEDS = Math.max(3, Integer.getInteger("model.seeds", 15_000) / 100);

  @TempDir Path directory;

  @Test
  void fileCommandsAgree() throws IOException {
    for (int seed = 1; seed <= SEEDS; seed++) {
      compare(seed, NamespaceModelTest.batches(seed));
    }
  }

  @Test
  void treeAndQuotaCommandsAgree() throws IOException {
    for (int seed = 1; seed <= SEEDS; seed++) {
      compare(seed, new TreeModelTest().batches(seed));
    }
  }

  /**
   * Each round takes a snapshot while commands continue, and may restart from it or send it to a
   * new node.
   */
  private void compare(int seed, List<Batch> log) throws IOException {
    Random random = new Random(seed);
    Namespace heap = TestNamespace.empty();
    Path home = directory.resolve("seed-" + seed);
    DiskNamespace disk = new DiskNamespace(home);
    for (int next = 0; next < log.size(); ) {
      int frozenAt = next;
      StateMachine.Frozen frozen = disk.namespace.freeze();
      for (int left = 1 + random.nextInt(50); left > 0 && next < log.size(); left--, next++) {
        assertThat(disk.namespace.apply(next + 1, log.get(next)))
            .as("seed %d, batch %d", seed, next)
            .isEqualTo(heap.apply(next + 1, log.get(next)));
      }
      assertSame(heap, disk.namespace);
      byte[] snapshot = DiskNamespace.write(frozen);
      if (random.nextBoolean()) {
        if (random.nextBoolean()) {
          snapshot = disk.export(snapshot);
          home = directory.resolve(seed + "-" + next);
        }
        disk.close();
        disk = new DiskNamespace(home, snapshot);
        for (int i = frozenAt; i < next; i++) {
          disk.namespace.apply(i + 1, log.get(i));
        }
      }
      assertSame(heap, disk.namespace);
    }
    disk.close();
  }

  static void assertSame(Namespace heap, Namespace disk) {
    assertThat(disk.digest()).isEqualTo(heap.digest());
    assertThat(disk.state.quotas.usage).isEqualTo(heap.state.quotas.usage);
    assertThat(disk.state.tree.directories).isEqualTo(heap.state.tree.directories);
    assertThat(disk.state.xattrs.marked).isEqualTo(heap.state.xattrs.marked);
    assertThat(disk.census().byWhere()).isEqualTo(heap.census().byWhere());
    assertThat(disk.underReplicatedCount()).isEqualTo(heap.underReplicatedCount());
    assertThat(disk.lastBlock()).isEqualTo(heap.lastBlock());
    for (Inode inode : heap.state.tree.inodes.all().values()) {
      Query query =
          TestTrees.query(
              inode.isDirectory()
                  ? "read_directory { location { base: %d } contents: true }"
                  : "layout { inode: %d offset: 3 length: 30 }",
              inode.id());
      assertThat(disk.ask(query)).isEqualTo(heap.ask(query));
    }
  }

  @ParameterizedTest
  @CsvSource({"RELEASE_0_3, namespace-v6", "RELEASE_0_4, namespace-v8"})
  void storedSnapshotOpens(FeatureLevel level, String name) throws IOException {
    Path fixture = Path.of("src/test/resources/formats", name);
    TestTrees trees = new TestTrees(level);
    trees.ok(
        TestTrees.mkdir("/d"),
        TestTrees.quota("/d", 100, 10),
        TestTrees.put("/d/é", "data"),
        TestTrees.link("/d/é", "/d/link"),
        TestTrees.xattr("/d", Keys.CACHE_MARK, "off"),
        TestTrees.snapshot("/d", "s"),
        TestTrees.command("symlink { location { path: '/l' } target: 'd' }"));
    if (level == FeatureLevel.RELEASE_0_4) {
      trees.ok(
          TestTrees.unlink("/d/é"),
          TestTrees.unlink("/d/link"),
          TestTrees.xattr("/d", Keys.CACHE_MARK, "on"));
      trees.reap();
    }
    if (Boolean.getBoolean("formats.write") && Files.notExists(fixture)) {
      record(trees.log, fixture);
    }
    for (int start = 0; start < 2; start++) { // The second finds the checkpoint unpacked.
      try (DiskNamespace disk = new DiskNamespace(directory, Files.readAllBytes(fixture))) {
        assertSame(trees.namespace, disk.namespace);
      }
    }
  }

  @Test
  void storedSnapshotsOfLevel12OpenOnBothEngines() throws IOException {
    TestTrees trees = stateOfLevel12();
    Path ofHeap = Path.of("src/test/resources/formats/namespace-level12-v7");
    Path ofDisk = Path.of("src/test/resources/formats/namespace-level12-v8");
    if (Boolean.getBoolean("formats.write") && Files.notExists(ofHeap)) {
      Files.write(ofHeap, DiskNamespace.write(trees.namespace.freeze()));
      record(trees.log, ofDisk);
    }
    Namespace heap = TestNamespace.empty();
    heap.restore(new ByteArrayInputStream(Files.readAllBytes(ofHeap)));
    assertSame(trees.namespace, heap);
    for (Path fixture : List.of(ofHeap, ofDisk)) {
      Path home = directory.resolve(fixture.getFileName());
      try (DiskNamespace disk = new DiskNamespace(home, Files.readAllBytes(fixture))) {
        assertSame(trees.namespace, disk.namespace);
      }
    }
  }

  /**
   * Has a revived file, a purpose, a clone's owners and base, a spent block, a partial upload and a
   * journal.
   */
  private static TestTrees stateOfLevel12() {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_5);
    trees.ok(
        TestTrees.mkdir("/t"),
        TestTrees.put("/t/key", "data"),
        TestTrees.set("/t/key", "uid: 7 mode: 0600"),
        TestTrees.command("create_snapshot { directory { path: '/t' } name: 's' purpose: NAMED }"),
        TestTrees.unlink("/t/key"),
        TestTrees.command("reap_orphans { unused_since_ms: 1000 }"),
        TestTrees.restore("/t", "s"),
        TestTrees.command(
            "clone_tree { source { path: '/t' } target { path: '/w' } uid: 9 keep_base: true }"),
        TestTrees.command("allocate_blocks { count: 10 }"),
        TestTrees.command(
            "compound { atomic: true block { block: 5 length: 1 where: 1 } steps { publish { to { path: '/f' } } block_length: 1 } }"),
        TestTrees.unlink("/f"),
        TestTrees.command("reap_orphans { unused_since_ms: 1000 }"),
        TestTrees.command("create_unnamed { directory { path: '/t' } resume_key: 'k' }"));
    long session = trees.apply(TestTrees.command("open_session { nonce: 1 }")).getValue();
    trees.ok(
        TestTrees.command(
            "session: %d sequence: 1 reserve_inodes { count: 5 for_journal: true }", session));
    assertThat(trees.inode("/t/key").attributes().getRevivals()).isOne();
    assertThat(trees.state.blocks.spent.bitmaps.live).isNotEmpty();
    return trees;
  }

  /** Writes the exported snapshot of a log that was applied with metadata on disk. */
  private void record(List<Batch> log, Path fixture) throws IOException {
    try (DiskNamespace disk = new DiskNamespace(directory.resolve("new"))) {
      for (int i = 0; i < log.size(); i++) {
        disk.namespace.apply(i + 1, log.get(i));
      }
      Files.write(
          fixture,
          disk.export(DiskNamespace.write(disk.namespace.freeze())),
          StandardOpenOption.CREATE_NEW);
    }
  }
}
