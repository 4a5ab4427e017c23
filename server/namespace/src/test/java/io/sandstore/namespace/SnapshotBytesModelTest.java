package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.deleteTree;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compact;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Merge;
import io.sandstore.wire.Outcome;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Mixes writes and background rewrites with snapshots, clones and restores on both engines. After
 * each step it compares all bytes with a model and runs fsck. A character stands for a byte, and a
 * dot for a zero. {@code -Dsharing.seeds} sets the number of seeds.
 */
class SnapshotBytesModelTest {
  private static final int STEPS = 400;
  private static final int SIZE = 32;
  private static final String INNER = "/t/d/e";
  private static final String CLONE = "/w";
  private static final List<String> DIRECTORIES = List.of("/t", "/t/d", INNER);

  private record Snapshot(String directory, String name) {
    String path() {
      return directory + "/.snapshots/" + name;
    }
  }

  private final Random random = new Random();
  private final TestTrees trees = new TestTrees();
  private final Map<Long, String> blocks = new HashMap<>();
  private final Map<String, String> live = new TreeMap<>();
  private final Map<Snapshot, Map<String, String>> snapshots = new HashMap<>();

  /** Rewrites whose files may change before they are committed. */
  private final ArrayDeque<Command> planned = new ArrayDeque<>();

  private DiskNamespace disk;

  static IntStream seeds() {
    return IntStream.rangeClosed(1, Integer.getInteger("sharing.seeds", 2));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void filesAndSnapshotsMatchTheModel(int seed, @TempDir Path directory) throws IOException {
    random.setSeed(seed);
    disk = new DiskNamespace(directory);
    try {
      DIRECTORIES.forEach(path -> apply(mkdir(path)));
      for (int step = 1; step <= STEPS; step++) {
        try {
          step();
          if (step % 150 == 0) {
            reload(directory);
          }
          verify();
        } catch (AssertionError | RuntimeException e) {
          throw new AssertionError(
              "seed %d, step %d: %s".formatted(seed, step, trees.log.getLast()), e);
        }
      }
    } finally {
      disk.close();
    }
    snapshots.keySet().forEach(each -> trees.ok(deleteSnapshot(each.directory(), each.name())));
    live.keySet().forEach(path -> trees.ok(unlink(path)));
    trees.reap();
    assertThat(trees.state.blocks.blocks.all()).isEmpty();
  }

  private void step() {
    String place = pick(DIRECTORIES) + "/f" + random.nextInt(2);
    if (live.size() < 2) {
      if (succeeds(put(place, ""), Errno.ENOENT)) {
        live.put(place, "");
        write(place, 0, SIZE);
      }
      return;
    }
    String file = pick(live.keySet());
    Snapshot slot = new Snapshot(DIRECTORIES.get(random.nextInt(2)), "s" + random.nextInt(3));
    switch (random.nextInt(28)) {
      case 0, 1, 2, 3 -> toggleSnapshot(slot);
      case 4, 5 -> bringBack(slot);
      case 6, 7, 8 -> planMerge(id(file));
      case 9 -> planCompaction();
      case 10, 11 -> reap();
      case 12 -> truncate(file, random.nextInt(SIZE));
      case 13 -> toggleClone(slot);
      case 14 -> addName(file, place);
      case 15 -> move(file, place);
      case 16 -> delete(file);
      case 17 -> toggleDirectory();
      case 18 -> {
        apply(snapshot("/t", "undo"));
        Snapshot undo = new Snapshot("/t", "undo");
        snapshots.put(undo, below("/t"));
        delete(file);
        if (random.nextBoolean()) {
          reap();
        }
        bringBack(undo);
        verify();
        toggleSnapshot(undo);
      }
      default -> write(file, random.nextInt(SIZE), 1 + random.nextInt(6));
    }
    while (!planned.isEmpty() && random.nextBoolean()) {
      apply(planned.remove(), Errno.EAGAIN, Errno.ESTALE, Errno.ENOENT);
    }
  }

  private <T> T pick(Collection<T> all) {
    return List.copyOf(all).get(random.nextInt(all.size()));
  }

  private long id(String path) {
    return trees.inode(path).id();
  }

  private Outcome apply(Command command, Errno... allowed) {
    Outcome outcome = trees.apply(command);
    assertThat(disk.namespace.apply(trees.log.size(), trees.log.getLast()))
        .containsExactly(outcome);
    if (outcome.hasFault()) {
      assertThat(allowed).as("%s", outcome).contains(outcome.getFault().getErrno());
    }
    return outcome;
  }

  private boolean succeeds(Command command, Errno... allowed) {
    return !apply(command, allowed).hasFault();
  }

  private long store(String bytes) {
    long block = apply(command("allocate_blocks { count: 1 }")).getValue();
    blocks.put(block, bytes);
    return block;
  }

  private void write(String file, int offset, int length) {
    StringBuilder letters = new StringBuilder();
    random.ints(length, 'a', 'z' + 1).forEach(letters::appendCodePoint);
    String data = letters.toString();
    apply(
        command(
            "write { inode: %d extents { offset: %d block: %d length: %d where: 1 } }",
            id(file), offset, store(data), length));
    change(file, old -> padded(old, offset).replace(offset, offset + length, data).toString());
  }

  private void truncate(String file, int size) {
    apply(set(file, "size: " + size));
    change(file, old -> padded(old, size).substring(0, size));
  }

  private static StringBuilder padded(String bytes, int size) {
    return new StringBuilder(bytes).append(".".repeat(Math.max(0, size - bytes.length())));
  }

  private void change(String file, UnaryOperator<String> edit) {
    live.replaceAll((path, old) -> id(path) == id(file) ? edit.apply(old) : old);
  }

  private void addName(String file, String place) {
    if (succeeds(link(file, place), Errno.EEXIST, Errno.ENOENT, Errno.EXDEV)) {
      live.put(place, live.get(file));
    }
  }

  private void move(String file, String place) {
    boolean same = live.containsKey(place) && id(place) == id(file);
    if (!same && succeeds(rename(file, place), Errno.ENOENT, Errno.EXDEV)) {
      live.put(place, live.remove(file));
    }
  }

  private void delete(String file) {
    apply(unlink(file));
    live.remove(file);
  }

  private void reap() {
    apply(
        command(
            "reap_orphans { unused_since_ms: %d snapshots: %s }",
            trees.namespace.ageMs() + 1, random.nextBoolean()));
  }

  private Map<String, String> below(String directory) {
    Map<String, String> part = new TreeMap<>();
    live.forEach(
        (path, bytes) -> {
          if (path.startsWith(directory + "/")) {
            part.put(path.substring(directory.length()), bytes);
          }
        });
    return part;
  }

  private void forget(String directory) {
    live.keySet().removeIf(path -> path.startsWith(directory + "/"));
  }

  private void toggleDirectory() {
    if (!succeeds(mkdir(INNER), Errno.EEXIST)) {
      apply(deleteTree(INNER));
      forget(INNER);
    }
  }

  private void toggleSnapshot(Snapshot slot) {
    if (snapshots.remove(slot) == null) {
      apply(snapshot(slot.directory(), slot.name()));
      snapshots.put(slot, below(slot.directory()));
    } else {
      apply(deleteSnapshot(slot.directory(), slot.name()));
    }
  }

  private void toggleClone(Snapshot slot) {
    String source = snapshots.containsKey(slot) ? slot.path() : slot.directory();
    if (succeeds(cloneOf(source, CLONE), Errno.EEXIST)) {
      snapshots
          .getOrDefault(slot, below(source))
          .forEach((path, bytes) -> live.put(CLONE + path, bytes));
    } else {
      apply(TestTrees.discard(CLONE));
      forget(CLONE);
    }
  }

  /** Restores a snapshot, or undeletes its missing names. */
  private void bringBack(Snapshot slot) {
    Map<String, String> saved = snapshots.get(slot);
    if (saved == null) {
      return;
    }
    Command.Builder restore = restore(slot.directory(), slot.name()).toBuilder();
    if (random.nextBoolean()) {
      restore.getRestoreSnapshotBuilder().setUndelete("");
    } else {
      forget(slot.directory());
    }
    assertThat(apply(restore.build()).getResumeAfter()).isEmpty();
    saved.forEach((path, bytes) -> live.putIfAbsent(slot.directory() + path, bytes));
  }

  private void planMerge(long file) {
    List<Piece> pieces =
        trees.namespace.piecesFrom(file, random.nextInt(SIZE / 2), file + 1, 2 + random.nextInt(9));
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
    op.setBlock(store(read(trees.state, trees.state.tree.inode(file)).substring(start, end)));
    planned.add(Command.newBuilder().setMerge(op.setWhere(1)).build());
  }

  /** Plans to move the live and saved extents of one block to offset 1 of a copy. */
  private void planCompaction() {
    List<Piece> pieces = new ArrayList<>(trees.namespace.piecesFrom(0, 0, 10_000));
    assertThat(trees.namespace.savedPiecesFrom(0, 0, 10_000, pieces)).isEmpty();
    if (pieces.isEmpty()) {
      return;
    }
    long old = pick(pieces).block();
    String copy = "#" + blocks.get(old);
    Compact.Builder op = Compact.newBuilder().setBlock(store(copy)).setLength(copy.length());
    pieces.removeIf(piece -> piece.block() != old);
    for (Piece piece : pieces) {
      op.addMovesBuilder()
          .setInode(piece.inode())
          .setOffset(piece.offset())
          .setLength(piece.length())
          .setOldBlock(old)
          .setOldOffset(piece.blockOffset())
          .setNewOffset(piece.blockOffset() + 1);
    }
    planned.add(Command.newBuilder().setCompact(op.setWhere(1)).build());
  }

  /** Reloads one engine only, so that state which a checkpoint lacks causes a difference. */
  private void reload(Path directory) throws IOException {
    if (random.nextBoolean()) {
      byte[] checkpoint = DiskNamespace.write(trees.namespace.freeze());
      trees.namespace.restore(new ByteArrayInputStream(checkpoint));
    } else {
      byte[] checkpoint = DiskNamespace.write(disk.namespace.freeze());
      disk.close();
      disk = new DiskNamespace(directory, checkpoint);
    }
  }

  private void verify() {
    assertThat(disk.namespace.digest()).isEqualTo(trees.namespace.digest());
    for (Namespace engine : List.of(trees.namespace, disk.namespace)) {
      assertThat(engine.scans().checkAll()).isEmpty();
      assertThat(contents(engine.state, Inode.ROOT, "")).isEqualTo(live);
      snapshots.forEach(
          (slot, files) ->
              assertThat(contents(engine.state, id(slot.path()), ""))
                  .as(slot.path())
                  .isEqualTo(files));
    }
  }

  private Map<String, String> contents(NamespaceState state, long directory, String prefix) {
    Map<String, String> files = new TreeMap<>();
    for (var entry : state.tree.entries(directory).entrySet()) {
      Inode inode = state.tree.inode(entry.getValue());
      String path = prefix + "/" + entry.getKey().name();
      if (inode.isRegular()) {
        files.put(path, read(state, inode));
      } else if (!path.endsWith("/.snapshots")) {
        files.putAll(contents(state, inode.id(), path));
      }
    }
    return files;
  }

  private String read(NamespaceState state, Inode file) {
    StringBuilder bytes = new StringBuilder();
    for (var extent : state.extents.of(file.id()).entrySet()) {
      Keys.Run run = extent.getValue();
      int hole = (int) extent.getKey().offset() - bytes.length();
      assertThat(hole).as("the distance to the previous extent").isNotNegative();
      bytes.append(".".repeat(hole));
      bytes.append(blocks.get(run.block()), run.blockOffset(), run.blockOffset() + run.length());
    }
    return padded(bytes.toString(), (int) file.size()).toString();
  }
}
