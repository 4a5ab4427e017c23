package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.snapshot;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.wire.Command;
import io.sandstore.wire.Merge;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Splits and merges extents under snapshots. The model gives each written byte its own number. */
class SharedExtentsTest {
  private static final int STEPS = 400 * Integer.getInteger("sharing.scale", 1);
  private static final int SIZE = 64;

  private final TestTrees trees = new TestTrees();
  private final Map<Long, int[]> blocks = new HashMap<>();
  private final Map<String, int[]> expected = new TreeMap<>();
  private final int[] live = new int[SIZE];
  private int written;
  private long file;

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void snapshotsKeepTheirBytesAndHoldEachOverwrittenByteOnce(int seed, @TempDir Path directory)
      throws IOException {
    Random random = new Random(seed);
    trees.ok(mkdir("/t"), put("/t/f", ""));
    file = trees.inode("/t/f").id();
    expected.put("/t/f", live);
    write(0, SIZE);
    for (int step = 0; step < STEPS; step++) {
      switch (random.nextInt(8)) {
        case 0, 1 -> toggleSnapshot("s" + random.nextInt(6));
        case 2 -> merge(random.nextInt(SIZE), 2 + random.nextInt(20));
        case 3 -> trees.reap();
        default -> write(random.nextInt(SIZE - 8), 1 + random.nextInt(8));
      }
      verify(trees.state);
    }
    trees.reap();
    try (DiskNamespace disk = new DiskNamespace(directory)) {
      for (int i = 0; i < trees.log.size(); i++) {
        disk.namespace.apply(i + 1L, trees.log.get(i));
      }
      verify(disk.namespace.state);
    }
  }

  @ParameterizedTest
  @CsvSource({"RELEASE_0_4,10", "RELEASE_0_5,1"})
  void overwriteSavesWholeExtentsOnlyBelowLevel12(FeatureLevel level, long held) {
    TestTrees own = new TestTrees(level);
    own.ok(mkdir("/t"), put("/t/f", "0123456789"), snapshot("/t", "s"), cloneOf("/t", "/w"));
    own.ok(
        command("write { inode: %d inline_offset: 4 inline_data: 'x' }", own.inode("/t/f").id()));
    assertThat(heldBytes(own.state)).isEqualTo(held);
    long clone = own.inode("/w/f").id();
    assertThat(own.state.extents.areEqual(clone, own.inode("/t/.snapshots/s/f").id())).isTrue();
    assertThat(own.state.extents.areEqual(clone, own.inode("/t/f").id())).isFalse();
  }

  @Test
  void mergedAppendsLeaveOneSavedRowInAnOlderSnapshot() {
    trees.ok(mkdir("/t"), put("/t/f", ""), snapshot("/t", "old"));
    file = trees.inode("/t/f").id();
    write(0, 1);
    long rows = trees.state.history.saved.rows.size();
    for (int offset = 1; offset < SIZE; offset++) {
      write(offset, 1);
      trees.ok(snapshot("/t", "recent"));
      merge(0, 2);
      trees.ok(deleteSnapshot("/t", "recent"));
      trees.reap();
    }
    assertThat(read(trees.state, file)).isEqualTo(live);
    assertThat(read(trees.state, trees.inode("/t/.snapshots/old/f").id())).isEmpty();
    assertThat(trees.state.history.saved.rows.size()).isEqualTo(rows);
  }

  private void toggleSnapshot(String name) {
    String path = "/t/.snapshots/" + name + "/f";
    if (expected.remove(path) == null) {
      trees.ok(snapshot("/t", name));
      expected.put(path, live.clone());
    } else {
      trees.ok(deleteSnapshot("/t", name));
    }
  }

  private long store(int from, int end) {
    long block = trees.apply(command("allocate_blocks { count: 1 }")).getValue();
    blocks.put(block, Arrays.copyOfRange(live, from, end));
    return block;
  }

  private void write(int offset, int length) {
    for (int i = 0; i < length; i++) {
      live[offset + i] = ++written;
    }
    trees.ok(
        command(
            "write { inode: %d extents { offset: %d block: %d length: %d where: 1 } }",
            file, offset, store(offset, offset + length), length));
  }

  private void merge(int from, int count) {
    List<Piece> pieces = trees.namespace.piecesFrom(file, from, file + 1, count);
    if (pieces.size() < 2) {
      return;
    }
    int start = (int) pieces.getFirst().offset();
    int end = (int) pieces.getLast().end();
    Merge.Builder op = Merge.newBuilder().setInode(file).setOffset(start).setLength(end - start);
    for (Piece piece : pieces) {
      op.addPiecesBuilder()
          .setOffset(piece.offset())
          .setLength(piece.length())
          .setBlock(piece.block())
          .setBlockOffset(piece.blockOffset());
    }
    trees.ok(Command.newBuilder().setMerge(op.setBlock(store(start, end)).setWhere(1)).build());
  }

  private void verify(NamespaceState state) {
    expected.forEach(
        (path, bytes) -> assertThat(read(state, trees.inode(path).id())).as(path).isEqualTo(bytes));
    if (!state.history.needsTrim()) {
      long distinct = expected.values().stream().flatMapToInt(Arrays::stream).distinct().count();
      assertThat(heldBytes(state)).isEqualTo(distinct - SIZE);
    }
  }

  private int[] read(NamespaceState state, long inode) {
    IntStream.Builder bytes = IntStream.builder();
    long end = 0;
    for (Map.Entry<Keys.Offset, Keys.Run> extent : state.extents.of(inode).entrySet()) {
      Keys.Run run = extent.getValue();
      assertThat(extent.getKey().offset()).isEqualTo(end);
      assertThat(state.blocks.blocks.get(run.block())).isNotNull();
      Arrays.stream(blocks.get(run.block()), run.blockOffset(), run.blockOffset() + run.length())
          .forEach(bytes);
      end += run.length();
    }
    return bytes.build().toArray();
  }

  private static long heldBytes(NamespaceState state) {
    return state.history.moments.all.all().values().stream().mapToLong(Moment::heldBytes).sum();
  }
}
