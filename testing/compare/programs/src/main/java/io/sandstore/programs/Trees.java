package io.sandstore.programs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/** Trees of files to work on, and what is in one. */
final class Trees {

  private Trees() {}

  /** A tree of some 5 MiB: small files, empty ones, names that are not ASCII, and large ones. */
  static Path make(Path root, int files) throws IOException {
    Random random = new Random(3);
    for (int i = 0; i < files; i++) {
      Path directory = Files.createDirectories(root.resolve("d" + i % 7).resolve("größe " + i % 3));
      byte[] bytes = new byte[i % 11 == 0 ? 0 : 1 + random.nextInt(20_000)];
      random.nextBytes(bytes);
      Arrays.fill(bytes, 0, bytes.length / 2, (byte) i); // so that there is something to compress
      Files.write(directory.resolve("f" + i), bytes);
    }
    byte[] large = new byte[4 << 20];
    random.nextBytes(large);
    Files.write(root.resolve("large"), large);
    return root;
  }

  /** Names, sizes and a sum of the bytes of everything below a directory. */
  static String describe(Path root) throws IOException {
    long sum = 0;
    long bytes = 0;
    List<Path> all;
    try (Stream<Path> walk = Files.walk(root)) {
      all = walk.sorted().toList();
    }
    for (Path path : all) {
      sum = sum * 31 + root.relativize(path).toString().hashCode();
      if (Files.isRegularFile(path)) {
        byte[] content = Files.readAllBytes(path);
        sum = sum * 31 + Arrays.hashCode(content);
        bytes += content.length;
      }
    }
    return "%d names, %d bytes, sum %x".formatted(all.size(), bytes, sum);
  }

  static void remove(Path root) throws IOException {
    List<Path> all;
    try (Stream<Path> walk = Files.walk(root)) {
      all = walk.sorted(Comparator.reverseOrder()).toList();
    }
    for (Path path : all) {
      Files.delete(path);
    }
  }
}
