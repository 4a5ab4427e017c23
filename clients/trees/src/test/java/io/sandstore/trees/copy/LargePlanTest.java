package io.sandstore.trees.copy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.FileStat;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Plans trees that exceed the heap. {@code -Dsandstore.files=5000000} changes their size. */
class LargePlanTest {
  private static final int FILES = Integer.getInteger("sandstore.files", 400_000);

  @ParameterizedTest
  @ValueSource(ints = {5, Integer.MAX_VALUE})
  void syncWithDeletionsIsPlannedInASmallHeap(int filesPerDirectory) throws Exception {
    Process child =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx128m",
                "-XX:+UseSerialGC",
                "-Dsandstore.files=" + FILES,
                "-cp",
                System.getProperty("java.class.path"),
                getClass().getName(),
                String.valueOf(Math.min(FILES, filesPerDirectory)))
            .redirectErrorStream(true)
            .start();
    try {
      assertThat(new String(child.getInputStream().readAllBytes(), UTF_8))
          .contains("{copy=%d, delete=%d}".formatted(FILES, FILES));
    } finally {
      child.destroyForcibly();
    }
  }

  public static void main(String[] arguments) throws IOException {
    int perDirectory = Integer.parseInt(arguments[0]);
    CopyOptions options = new CopyOptions(CopyOptions.Way.SYNC).delete(true);
    Map<String, Integer> counts = new TreeMap<>();
    try (CopyPlan plan = new CopyPlan()) {
      Entries source = tree(perDirectory, ".new");
      new ListingMerge(
              options,
              plan,
              new CopyStep.Root("/a", "/b"),
              tree(perDirectory, ".old"),
              _ -> Set.of(),
              _ -> true)
          .run(source.next(), source);
      plan.describe((change, _) -> counts.merge(change, 1, Integer::sum));
    }
    System.out.println(counts);
  }

  /** Sorts its names as a walk sorts those of a local directory. */
  private static Entries tree(int perDirectory, String suffix) throws IOException {
    SortedNames names = new SortedNames(8 << 20);
    names.add("");
    for (int i = 0; i < FILES; i++) {
      if (i % perDirectory == 0) {
        names.add("d" + i / perDirectory);
      }
      names.add("d" + i / perDirectory + "/" + i + suffix);
    }
    Spool.Cursor<String> sorted = names.sorted();
    return () -> {
      String path = sorted.next();
      if (path == null) {
        return null;
      }
      int depth = path.isEmpty() ? 0 : path.endsWith(suffix) ? 2 : 1;
      FileStat.Type type = depth == 2 ? FileStat.Type.FILE : FileStat.Type.DIRECTORY;
      return new CopyEntry(
          path, depth, 1, new FileStat(1, type, 0644, 0, 0, 1, 1, 0, 0, 0, 0, 0, 0, 0), "", null);
    };
  }

  @Test
  void namesInManyRunsAreSortedByTheirUtf8Bytes() throws IOException {
    List<String> expected = new ArrayList<>(List.of("😀", "Ａ", "é"));
    new Random(1).ints(20_000).forEach(i -> expected.add("n" + i));
    List<String> actual = new ArrayList<>();
    try (SortedNames names = new SortedNames(4096)) {
      for (String name : expected) {
        names.add(name);
      }
      names.sorted().forEach(actual::add);
    }
    expected.sort((a, b) -> Arrays.compareUnsigned(a.getBytes(UTF_8), b.getBytes(UTF_8)));
    assertThat(actual).isEqualTo(expected);
  }

  @Test
  void stepsAreReadBackFromDiskUnchanged() throws IOException {
    FileStat stat = new FileStat(2, FileStat.Type.SYMLINK, 07777, -3, 4, 5, 1, 6, 7, 0, 8, 9, 0, 0);
    List<CopyStep> written = new ArrayList<>();
    List<CopyStep> read = new ArrayList<>();
    try (Spool<CopyStep> spool = CopyStep.spool(1)) {
      for (int i = 0; i < 6000; i++) {
        CopyEntry entry = new CopyEntry("😀" + i, 10, 11, stat, "link", null);
        written.add(
            new CopyStep(
                CopyStep.Kind.LEAVE,
                new CopyStep.Root("a", "b"),
                entry,
                i % 2 == 0 ? null : stat,
                i));
        spool.add(written.getLast());
      }
      spool.cursor().forEach(read::add);
    }
    assertThat(read).isEqualTo(written);
  }
}
