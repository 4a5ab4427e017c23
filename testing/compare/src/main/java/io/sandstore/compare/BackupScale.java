package io.sandstore.compare;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.FrozenTree;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeReader;
import io.sandstore.client.WholeFiles;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32C;
import org.jspecify.annotations.NullMarked;

/**
 * Backs up a tree, changes 100 files, backs it up again, checks the repository, restores it and
 * compares the result. The commands run in {@code bin/sandstore} with its default heap.
 */
@NullMarked
final class BackupScale {
  private static final int FILES_PER_DIRECTORY = 1000;
  private static final int CHANGES = 100;
  private static final int THREADS = 4;
  private static final int CACHED_BLOCKS = 8;

  private interface Job {
    void run(int number) throws IOException;
  }

  /** The directories of both trees that have the same path. */
  private record Pair(String path, long source, long restored) {}

  private final SandstoreClient client;
  private final TreeReader reader;
  private final String nodes;
  private final Path work;
  private final String tree;
  private final AtomicLong compared = new AtomicLong();

  private BackupScale(SandstoreClient client, String nodes, Path work, String tree)
      throws IOException {
    this.client = client;
    this.reader = new TreeReader(client, client.stat("/").inode());
    this.nodes = nodes;
    this.work = work;
    this.tree = tree;
  }

  /**
   * Takes a cluster's addresses, the number of files, an empty local directory and the tree's path.
   * A tree that exists is used as it is. The restored one has the suffix {@code -restored}.
   */
  public static void main(String[] args) throws Exception {
    int files = Integer.parseInt(args[1]);
    Path work = Path.of(args[2]);
    Runner runner = new Runner("backup-scale-" + files, work);
    try (SandstoreClient client = SandstoreClient.connect(args[0])) {
      BackupScale scale = new BackupScale(client, args[0], work, args[3]);
      runner.run(Rounds.ONE, files + " files", (_, run) -> scale.measure(files, run));
    }
    System.out.print(runner.tables());
  }

  private void measure(int files, Run run) throws Exception {
    String restored = tree + "-restored";
    WholeFiles paths = new WholeFiles(client);
    if (paths.findNoFollow(restored).isPresent()) {
      throw new IOException(restored + " exists: remove it first");
    }
    if (paths.findNoFollow(tree).isEmpty()) {
      long start = System.nanoTime();
      client.mkdirs(tree);
      inParallel(Math.ceilDiv(files, FILES_PER_DIRECTORY), number -> fill(number, files));
      run.record("create", "s", secondsSince(start));
    }
    byte[] key = new byte[32];
    new SecureRandom().nextBytes(key);
    Files.write(work.resolve("key"), key);
    String place = work.resolve("repository").toString();

    double first = command(run, "first backup", "backup", "--keep-snapshot", tree, place);
    change();
    double second = command(run, "second backup", "backup", "--keep-snapshot", tree, place);
    run.record("second backup / first", "%", 100 * second / first);
    command(run, "check", "backup", "--check", place);
    command(run, "restore", "restore", place, restored);

    long start = System.nanoTime();
    compare(new Pair("", client.stat(tree).inode(), client.stat(restored).inode()));
    run.record("compare", "s", secondsSince(start));
    run.record("equal entries", "number", compared.doubleValue());
  }

  /** Every other file is empty, and the rest have up to 500 bytes. */
  private void fill(int number, int files) throws IOException {
    client.mkdir(tree + "/" + number, 0755);
    SandDirectory directory = client.openDirectory(tree + "/" + number);
    Random random = new Random(number);
    BatchWriter batch = new BatchWriter(client);
    for (int i = 0; i < Math.min(FILES_PER_DIRECTORY, files - number * FILES_PER_DIRECTORY); i++) {
      byte[] bytes = new byte[i % 2 == 0 ? 0 : 1 + random.nextInt(500)];
      random.nextBytes(bytes);
      batch.add(NewFile.in(directory, "file-" + i, bytes));
    }
    batch.commit();
  }

  /** Overwrites the first byte of files that random descents find. */
  private void change() throws IOException {
    Random random = new Random(1);
    Map<Long, List<DirectoryEntry>> listings = new HashMap<>();
    Set<Long> changed = new HashSet<>();
    long top = client.stat(tree).inode();
    long directory = top;
    for (int step = 0; changed.size() < CHANGES; step++) {
      if (step == 1000 * CHANGES) {
        throw new IOException("cannot find %d files in %s".formatted(CHANGES, tree));
      }
      if (!listings.containsKey(directory)) {
        listings.put(directory, list(directory));
      }
      List<DirectoryEntry> entries = listings.getOrDefault(directory, List.of());
      directory = top;
      if (entries.isEmpty()) {
        continue;
      }
      var found = entries.get(random.nextInt(entries.size())).getAttributes();
      if (found.getType() == FileType.DIRECTORY) {
        directory = found.getInode();
      } else if (found.getType() == FileType.REGULAR && changed.add(found.getInode())) {
        try (SandFile file = client.open(found.getInode(), Set.of(OpenFlag.O_WRONLY))) {
          file.write(ByteBuffer.allocate(1));
        }
      }
    }
  }

  private double command(Run run, String metric, String... arguments) throws Exception {
    List<String> command = new ArrayList<>(List.of("bin/sandstore"));
    command.addAll(List.of(arguments));
    command.addAll(List.of("--key-file", work.resolve("key").toString()));
    ProcessBuilder builder = new ProcessBuilder(command).inheritIO();
    builder.environment().put("SANDSTORE_SEEDS", nodes);
    long start = System.nanoTime();
    int code = builder.start().waitFor();
    if (code != 0) {
      throw new IOException("%s exited with %d".formatted(command, code));
    }
    double seconds = secondsSince(start);
    run.record(metric, "s", seconds);
    return seconds;
  }

  private void compare(Pair top) throws Exception {
    for (List<Pair> level = List.of(top); !level.isEmpty(); ) {
      List<Pair> parents = level;
      List<Pair> children = Collections.synchronizedList(new ArrayList<>());
      inParallel(parents.size(), number -> compare(parents.get(number), children));
      level = children;
    }
  }

  private void compare(Pair pair, List<Pair> children) throws IOException {
    List<DirectoryEntry> source = list(pair.source);
    List<DirectoryEntry> restored = list(pair.restored);
    if (source.size() != restored.size()) {
      throw new IOException(
          "%s has %d entries, not %d".formatted(pair.path, restored.size(), source.size()));
    }
    Map<Long, byte[]> blocks = new HashMap<>();
    for (int i = 0; i < source.size(); i++) {
      DirectoryEntry one = source.get(i);
      DirectoryEntry other = restored.get(i);
      String path = pair.path + "/" + one.getName();
      if (!metadata(one).equals(metadata(other)) || crc(one, blocks) != crc(other, blocks)) {
        throw new IOException("%s differs: %s was restored as %s".formatted(path, one, other));
      }
      if (one.getAttributes().getType() == FileType.DIRECTORY) {
        children.add(
            new Pair(path, one.getAttributes().getInode(), other.getAttributes().getInode()));
      }
    }
    compared.addAndGet(source.size());
  }

  private static DirectoryEntry metadata(DirectoryEntry entry) {
    DirectoryEntry.Builder kept = entry.toBuilder().clearExtents();
    kept.getAttributesBuilder().clearInode().clearCtimeMs().clearOverwrites();
    return kept.build();
  }

  /** Returns the checksum of a file up to its last extent, with zeros for holes. */
  private long crc(DirectoryEntry file, Map<Long, byte[]> blocks) throws IOException {
    CRC32C crc = new CRC32C();
    long end = 0;
    for (Extent extent : file.getExtentsList()) {
      byte[] block = blocks.get(extent.getBlock());
      if (block == null) {
        if (blocks.size() == CACHED_BLOCKS) {
          blocks.clear();
        }
        block = reader.read(extent, 0, extent.getBlockLength());
        blocks.put(extent.getBlock(), block);
      }
      for (; end < extent.getOffset(); end++) {
        crc.update(0);
      }
      crc.update(block, extent.getBlockOffset(), extent.getLength());
      end += extent.getLength();
    }
    return crc.getValue();
  }

  private List<DirectoryEntry> list(long directory) throws IOException {
    List<DirectoryEntry> entries = new ArrayList<>();
    FrozenTree.Page page;
    do {
      page = reader.list(directory, entries.isEmpty() ? "" : entries.getLast().getName(), 0);
      entries.addAll(page.entries());
    } while (page.more());
    return entries;
  }

  private static void inParallel(int count, Job job) throws Exception {
    AtomicInteger next = new AtomicInteger();
    Callable<Boolean> worker =
        () -> {
          for (int number; (number = next.getAndIncrement()) < count; ) {
            job.run(number);
          }
          return true;
        };
    try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
      for (Future<Boolean> done : executor.invokeAll(Collections.nCopies(THREADS, worker))) {
        done.get();
      }
    }
  }

  private static double secondsSince(long start) {
    return (double) (System.nanoTime() - start) / 1e9;
  }
}
