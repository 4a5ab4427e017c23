package io.sandstore.compare;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/** Runs and times the workloads in one directory, and checks their results. Not thread-safe. */
final class WorkloadRunner {

  private static final int MEBIBYTE = 1 << 20;
  private static final int SMALL_BYTES = 110_000;
  private static final int THREADS = 8;

  /** Longer than the one second for which FUSE file systems commonly let the kernel cache. */
  private static final Duration CACHE_EXPIRY = Duration.ofMillis(1500);

  @FunctionalInterface
  private interface FileAction {
    void accept(Path file) throws IOException;
  }

  private final Path root;
  private final Path storage;
  private final WorkloadInputs inputs;
  private final Commands commands;
  private final Random random = new Random(1);
  private final byte[] small = new byte[SMALL_BYTES];
  private final ByteBuffer block = ByteBuffer.allocateDirect(MEBIBYTE);

  /**
   * Creates a runner.
   *
   * @param root an empty directory of the file system to measure
   * @param storage the local directory in which that file system stores its data
   */
  WorkloadRunner(Path root, Path storage, WorkloadInputs inputs, Commands commands) {
    this.root = root;
    this.storage = storage;
    this.inputs = inputs;
    this.commands = commands;
    random.nextBytes(small);
    byte[] bytes = new byte[MEBIBYTE];
    random.nextBytes(bytes);
    block.put(0, bytes);
  }

  /** Runs one round in a new subdirectory, and returns the rate of each selected workload. */
  Map<Workload, Double> round(int round, Set<Workload> selected)
      throws IOException, InterruptedException {
    Path top = Files.createDirectory(root.resolve("round-" + round));
    Map<Workload, Double> rates = new EnumMap<>(Workload.class);
    for (Workload workload : Workload.withPrerequisites(selected)) {
      rates.put(workload, measure(workload, top));
      // Neither the next workload nor the next peer should pay for deferred writes.
      commands.run(storage, "sync", top);
    }
    commands.run(storage, "rm", "-r", top);
    commands.run(storage, "sync", root);
    commands.run(storage, "sync", "--file-system", storage);
    rates.keySet().retainAll(selected);
    return rates;
  }

  private double measure(Workload workload, Path top) throws IOException, InterruptedException {
    Path tree = top.resolve("tree");
    Path samples = top.resolve("data/samples");
    Path large = top.resolve("large");
    if (workload == Workload.STAT || workload == Workload.SMALL_REREAD) {
      Thread.sleep(CACHE_EXPIRY);
    }
    return switch (workload) {
      case TAR_X -> extract(Files.createDirectory(tree));
      case STAT -> stat(tree);
      case SMALL_WRITE -> inParallel(Files.createDirectories(samples), f -> Files.write(f, small));
      case SMALL_READ, SMALL_REREAD -> inParallel(samples, this::readSmall);
      case LARGE_WRITE ->
          rate(inputs.largeMebibytes(), () -> writeLarge(large, inputs.largeMebibytes()));
      case LARGE_READ, LARGE_REREAD -> rate(inputs.largeMebibytes(), () -> readLarge(large));
      case REMOVE -> rate(2 * inputs.files(), () -> commands.run(top, "rm", "-r", tree, samples));
      case GIT_CLONE -> gitClone(top.resolve("clone"));
      case NPM_INSTALL -> npmInstall(Files.createDirectory(top.resolve("project")));
      case MAPPED_READ -> coldMappedRead(root.resolve("mapped"));
    };
  }

  private static double rate(int count, Rig.Step work) throws IOException, InterruptedException {
    long start = System.nanoTime();
    work.run();
    return count * 1e9 / (System.nanoTime() - start);
  }

  /** Does not list the result, because that would fill caches before {@link #stat}. */
  private double extract(Path tree) throws IOException, InterruptedException {
    return rate(inputs.files(), () -> commands.run(tree, "tar", "-xf", inputs.archive()));
  }

  private double stat(Path tree) throws IOException, InterruptedException {
    List<Path> files = inputs.sources().stream().map(tree::resolve).toList();
    return rate(
        files.size(),
        () -> {
          for (Path file : files) {
            Files.readAttributes(file, BasicFileAttributes.class);
          }
        });
  }

  /** Applies an action to each small file, in random order. */
  private double inParallel(Path directory, FileAction action)
      throws IOException, InterruptedException {
    List<Callable<Path>> tasks = new ArrayList<>();
    for (int i = 0; i < inputs.files(); i++) {
      Path file = directory.resolve("sample-" + i);
      tasks.add(
          () -> {
            action.accept(file);
            return file;
          });
    }
    Collections.shuffle(tasks, random);
    try (ExecutorService pool = Executors.newFixedThreadPool(THREADS)) {
      return rate(tasks.size(), () -> requireSuccess(pool.invokeAll(tasks)));
    }
  }

  private static void requireSuccess(List<Future<Path>> results)
      throws IOException, InterruptedException {
    for (Future<Path> result : results) {
      try {
        result.get();
      } catch (ExecutionException e) {
        throw new IOException(e.getMessage(), e);
      }
    }
  }

  private void readSmall(Path file) throws IOException {
    require(Arrays.equals(Files.readAllBytes(file), small), file + " has the wrong content");
  }

  private void writeLarge(Path file, int mebibytes) throws IOException {
    try (FileChannel channel = FileChannel.open(file, CREATE_NEW, WRITE)) {
      for (int i = 0; i < mebibytes; i++) {
        ByteBuffer rest = block.duplicate();
        while (rest.hasRemaining()) {
          channel.write(rest);
        }
      }
      channel.force(true);
    }
  }

  private void readLarge(Path file) throws IOException {
    try (Arena arena = Arena.ofConfined();
        FileChannel channel = FileChannel.open(file)) {
      ByteBuffer buffer = arena.allocate(MEBIBYTE).asByteBuffer();
      while (channel.read(buffer) >= 0) {
        buffer.clear();
      }
      long expected = (long) inputs.largeMebibytes() * MEBIBYTE;
      require(
          channel.position() == expected,
          "%s has %d bytes, not %d".formatted(file, channel.position(), expected));
    }
  }

  private double gitClone(Path clone) throws IOException, InterruptedException {
    // --no-local transfers a pack, as a clone over the network does, instead of linking files.
    Object[] command = {"git", "clone", "--quiet", "--no-local", inputs.repository(), clone};
    double rate = rate(inputs.files(), () -> commands.run(storage, command));
    requireFiles(clone.resolve("src"), inputs.files());
    return rate;
  }

  private double npmInstall(Path project) throws IOException, InterruptedException {
    Files.copy(inputs.manifest(), project.resolve("package.json"));
    Object[] command = {
      "npm",
      "install",
      "--offline",
      "--no-audit",
      "--no-fund",
      "--no-update-notifier",
      "--ignore-scripts"
    };
    double rate = rate(inputs.packagedFiles(), () -> commands.run(project, command));
    // npm adds node_modules/.package-lock.json.
    requireFiles(project.resolve("node_modules"), inputs.packagedFiles() + 1);
    return rate;
  }

  /** Writes the file only in the first round: stores free deleted data too late for one a round. */
  private double coldMappedRead(Path file) throws IOException, InterruptedException {
    if (!Files.exists(file)) {
      writeLarge(file, inputs.mappedMebibytes());
    }
    evictFromPageCache(file);
    return rate(inputs.mappedMebibytes(), () -> readMapped(file));
  }

  /** Evicts a file and the servers' data files, and leaves the rest of the machine's cache. */
  private void evictFromPageCache(Path file) throws IOException, InterruptedException {
    commands.run(storage, "sync", "--file-system", storage);
    String evict =
        "find . -ignore_readdir_race -type f -size +256k -exec dd if={} iflag=nocache count=0 ;";
    commands.run(storage, (Object[]) evict.split(" "));
    commands.run(storage, "dd", "if=" + file, "iflag=nocache", "count=0");
  }

  private void readMapped(Path file) throws IOException {
    try (Arena arena = Arena.ofConfined();
        FileChannel channel = FileChannel.open(file)) {
      long size = (long) inputs.mappedMebibytes() * MEBIBYTE;
      MemorySegment mapped = channel.map(FileChannel.MapMode.READ_ONLY, 0, size, arena);
      require(!mapped.isLoaded(), file + " is still in the page cache; use a --dir on a disk");
      MemorySegment expected = MemorySegment.ofBuffer(block);
      for (long offset = 0; offset < size; offset += MEBIBYTE) {
        require(
            mapped.asSlice(offset, MEBIBYTE).mismatch(expected) < 0,
            file + " has the wrong content");
      }
    }
  }

  private static void requireFiles(Path directory, int expected) throws IOException {
    try (Stream<Path> files =
        Files.find(directory, Integer.MAX_VALUE, (_, a) -> a.isRegularFile())) {
      long count = files.count();
      require(count == expected, "%s has %d files, not %d".formatted(directory, count, expected));
    }
  }

  private static void require(boolean condition, String message) throws IOException {
    if (!condition) {
      throw new IOException(message);
    }
  }
}
