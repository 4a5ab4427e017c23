package io.sandstore.integration.mount;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures the live heap of a real mount. The system property {@code memory.files} sets the number
 * of files, and with it the number of readers.
 */
@Tag("long")
@Tag("mount-memory")
@Timeout(value = 1500, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class MountMemoryTest {

  private static final int FILES = Integer.getInteger("memory.files", 1_000_000);
  private static final int READERS = FILES / 500;

  private static final int FILES_PER_DIRECTORY = 200;

  private static final int DIRECTORIES = FILES / FILES_PER_DIRECTORY;
  private static final int LARGE_BYTES = 4 << 20;
  private static final int READ_BYTES = 32 << 10;
  private static final int READS = 10;

  /** An empty file takes two of the cache's 400,000 units. */
  private static final long CACHED_INODES_MAX = 200_000;

  private static final long HEAP_BYTES_MAX = 256 << 20;
  private static final long RESIDENT_BYTES_MAX = 1 << 30;

  /** Few snapshots and collections, which would only slow down the creation of the files. */
  private static final Map<String, String> NODES =
      Map.of(
          "SANDSTORE_HEAP", "1GiB", "SANDSTORE_SNAPSHOT_MB", "256", "SANDSTORE_COLLECT_S", "600");

  private final byte[] large = TestCluster.content(1, LARGE_BYTES);
  private final long startNanos = System.nanoTime();

  @Test
  void heapIsBoundedWithManyVisitedFilesAndOpenReaders(@TempDir Path directory) throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    try (MountedCluster mounted =
        new MountedCluster(directory, new TestCluster(directory.resolve("cluster"), NODES))) {
      try (SandstoreClient client = mounted.nodes.client()) {
        createLargeFiles(client);
        createSmallFiles(client);
      }
      Path mount = mounted.mount("mount");
      ProcessHandle server = mounted.server(mount);
      assertBounded(server, "after creating the files");

      // A measurement can pause the mount for long enough to lose its leases, and so its cache.
      // Each half is therefore larger than the cache.
      int half = DIRECTORIES / 2;
      inParallel(Thread.ofPlatform(), 4, half, number -> visit(mount, number));
      assertBounded(server, "after half of the files");
      inParallel(Thread.ofPlatform(), 4, DIRECTORIES - half, number -> visit(mount, half + number));

      List<FileChannel> readers = new ArrayList<>();
      try {
        for (int number = 0; number < READERS; number++) {
          readers.add(FileChannel.open(mount.resolve("large/" + number)));
        }
        assertBounded(server, "after all files");
        inParallel(Thread.ofPlatform(), 16, READERS, number -> readStart(readers.get(number)));
        assertBounded(server, "with " + READERS + " readers");
      } finally {
        for (FileChannel reader : readers) {
          reader.close();
        }
      }
    }
  }

  /** The files share their blocks, but the kernel and the mount buffer each one separately. */
  private void createLargeFiles(SandstoreClient client) throws Exception {
    client.mkdir("/large", 0755);
    TestCluster.write(client, "/original", large);
    inParallel(
        Thread.ofVirtual(),
        16,
        READERS,
        number -> {
          try (SandFile from = client.open("/original", TestCluster.READ, 0);
              SandFile to = client.open("/large/" + number, TestCluster.CREATE, 0644)) {
            assertThat(to.copyFrom(from, 0, 0, LARGE_BYTES)).isEqualTo(LARGE_BYTES);
          }
        });
  }

  /** Takes one command per file, and many share a commit. One file per directory has content. */
  private static void createSmallFiles(SandstoreClient client) throws Exception {
    inParallel(
        Thread.ofVirtual(),
        256,
        DIRECTORIES,
        number -> {
          String path = "/" + directory(number);
          client.mkdirs(path);
          SandDirectory made = client.openDirectory(path);
          TestCluster.write(client, path + "/text", directory(number).getBytes(UTF_8));
          for (int file = 1; file < FILES_PER_DIRECTORY; file++) {
            made.open("file-" + file, TestCluster.CREATE, 0644).close();
          }
        });
  }

  private static String directory(int number) {
    return "small/" + number / 100 + "/" + number;
  }

  private static void visit(Path mount, int number) throws IOException {
    Path directory = mount.resolve(directory(number));
    int files = 0;
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
      for (Path entry : entries) {
        files += Files.isRegularFile(entry) ? 1 : 0;
      }
    }
    assertThat(files).isEqualTo(FILES_PER_DIRECTORY);
    assertThat(Files.readString(directory.resolve("text"))).isEqualTo(directory(number));
  }

  /** Reads enough to start the mount's read-ahead, and stops in the middle of the file. */
  private void readStart(FileChannel reader) throws IOException {
    for (int read = 0; read < READS; read++) {
      ByteBuffer found = ByteBuffer.allocate(READ_BYTES);
      assertThat(reader.read(found)).isEqualTo(READ_BYTES);
      assertThat(found.flip()).isEqualTo(ByteBuffer.wrap(large, read * READ_BYTES, READ_BYTES));
    }
  }

  private void assertBounded(ProcessHandle server, String when) throws Exception {
    assertThat(server.isAlive()).as("the first mount process is alive %s", when).isTrue();
    Process jcmd =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "jcmd").toString(),
                Long.toString(server.pid()),
                "GC.class_histogram")
            .redirectErrorStream(true)
            .start();
    String histogram = new String(jcmd.getInputStream().readAllBytes(), UTF_8);
    assertThat(jcmd.waitFor()).as(histogram).isZero();
    String status = Files.readString(Path.of("/proc/" + server.pid() + "/status"));
    // The collector covers the dead space that it does not compact with filler arrays.
    long filler = number(histogram, "(\\d+) +\\[Ljdk.internal.vm.FillerElement");
    long heap = number(histogram, "Total +\\d+ +(\\d+)") - filler;
    long inodes =
        number(histogram, "(\\d+) +\\d+ +io.sandstore.client.internal.cache.CachedInode\\s");
    long resident = number(status, "VmHWM:\\s+(\\d+) kB") << 10;
    System.out.printf(
        "%d s, %s: %d MiB live, %d cached inodes, at most %d MiB resident%n",
        (System.nanoTime() - startNanos) / 1_000_000_000, when, heap >> 20, inodes, resident >> 20);
    assertThat(heap)
        .as("live bytes %s:%n%s", when, String.join("\n", histogram.lines().limit(20).toList()))
        .isBetween(1L, HEAP_BYTES_MAX);
    assertThat(inodes).as("cached inodes %s", when).isLessThanOrEqualTo(CACHED_INODES_MAX);
    assertThat(resident).as("resident bytes %s", when).isBetween(1L, RESIDENT_BYTES_MAX);
  }

  /** Returns the first group of the pattern, or 0 if the pattern does not occur. */
  private static long number(String text, String pattern) {
    Matcher matcher = Pattern.compile(pattern).matcher(text);
    return matcher.find() ? Long.parseLong(matcher.group(1)) : 0;
  }

  private interface Step {
    void run(int number) throws IOException;
  }

  private static void inParallel(Thread.Builder kind, int threads, int steps, Step step)
      throws Exception {
    try (ExecutorService pool = Executors.newFixedThreadPool(threads, kind.factory())) {
      List<Future<?>> results = new ArrayList<>();
      for (int i = 0; i < steps; i++) {
        int number = i;
        results.add(
            pool.submit(
                () -> {
                  step.run(number);
                  return null;
                }));
      }
      try {
        for (Future<?> result : results) {
          result.get();
        }
      } finally {
        pool.shutdownNow();
      }
    }
  }
}
