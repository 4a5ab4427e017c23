package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.xattr;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Fills directories with seeded random trees, and replays a log on the other engine. */
final class RandomTrees {
  private RandomTrees() {}

  /** Adds entries of every kind below a directory, readable by all. Returns the files' paths. */
  static List<String> fill(TestTrees trees, String top, int entries, Random random) {
    List<String> directories = new ArrayList<>(List.of(top));
    List<String> files = new ArrayList<>();
    for (int i = 0; i < entries; i++) {
      // Favors a few directories, so that some are longer than one step.
      int among = random.nextBoolean() ? Math.min(2, directories.size()) : directories.size();
      String path = directories.get(random.nextInt(among)) + "/" + random.nextInt(99) + "é" + i;
      int kind = files.isEmpty() ? 9 : random.nextInt(10);
      switch (kind) {
        case 0 -> {
          trees.ok(mkdir(path), set(path, "mode: " + (random.nextBoolean() ? "02775" : "0755")));
          directories.add(path);
        }
        case 1 -> trees.ok(link(files.get(random.nextInt(files.size())), path));
        case 2 -> trees.ok(command("symlink { location { path: '%s' } target: 't%d' }", path, i));
        default -> {
          trees.ok(put(path, "x".repeat(kind - 3)));
          files.add(path);
        }
      }
      if (kind != 2 && random.nextInt(20) == 0) {
        trees.ok(xattr(path, "user.a", "v" + i), xattr(path, "trusted.b", ""), set(path, "uid: 8"));
      }
    }
    return files;
  }

  /** Replaces the state with its own checkpoint, as a restart does. */
  static void restart(TestTrees trees) throws IOException {
    long digest = trees.namespace.digest();
    trees.namespace.restore(
        new ByteArrayInputStream(DiskNamespace.write(trees.namespace.freeze())));
    assertThat(trees.namespace.digest()).isEqualTo(digest);
  }

  /** Replays the log with metadata on disk, with a restart after the given number of batches. */
  static void assertSameOnDisk(TestTrees trees, Path directory, int restartAt) throws IOException {
    byte[] checkpoint;
    try (DiskNamespace disk = new DiskNamespace(directory)) {
      replay(trees, disk.namespace, 0, restartAt);
      checkpoint = DiskNamespace.write(disk.namespace.freeze());
    }
    try (DiskNamespace disk = new DiskNamespace(directory, checkpoint)) {
      replay(trees, disk.namespace, restartAt, trees.log.size());
      assertThat(disk.namespace.digest()).isEqualTo(trees.namespace.digest());
      assertThat(disk.namespace.state.quotas.usage).isEqualTo(trees.state.quotas.usage);
    }
  }

  private static void replay(TestTrees trees, Namespace other, int from, int to) {
    other.state.tree.walkLimit = trees.state.tree.walkLimit;
    for (int i = from; i < to; i++) {
      other.apply(i + 1, trees.log.get(i));
    }
  }
}
