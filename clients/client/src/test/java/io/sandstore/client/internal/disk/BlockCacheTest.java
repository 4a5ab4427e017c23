package io.sandstore.client.internal.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.client.DiskCache;
import io.sandstore.client.internal.disk.BlockCache.Found;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.host.jvm.PrivateDirectory;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The cache on a real directory. The simulator's DiskCacheTest covers the client and disk faults.
 */
class BlockCacheTest {

  private static final int MIB = 1 << 20;
  private static final long WITNESS = 7;
  private static final LongPredicate RUNNING = Long.valueOf(WITNESS)::equals;
  private static final Host HOST = JvmHost.create(4, Telemetry.NONE, Optional.empty());
  private static final Path FIXTURE = Path.of("src/test/resources/formats/disk-cache-v1");
  private static final byte[] NOISE = new byte[5 * MIB];

  static {
    new Random(1).nextBytes(NOISE);
  }

  @TempDir Path directory;
  private final List<BlockCache> opened = new ArrayList<>();

  @AfterEach
  void close() {
    opened.forEach(BlockCache::close);
  }

  private BlockCache open(long capacity) {
    opened.add(
        BlockCache.open(
            HOST, "test", () -> PrivateDirectory.open(directory, BlockCache.DIRECTORY), capacity));
    return opened.getLast();
  }

  private Path file(String name) {
    return directory.resolve(BlockCache.DIRECTORY).resolve(name);
  }

  private List<Path> files() throws IOException {
    try (Stream<Path> files = Files.list(file(""))) {
      return files.sorted().toList();
    }
  }

  private long sizeOnDisk() throws IOException {
    return files().stream().mapToLong(file -> file.toFile().length()).sum();
  }

  private static BlockRange range(long block, int offset, int length) {
    return new BlockRange(1, block, offset, length);
  }

  private static ByteBuffer content(BlockRange range) {
    int shift = Math.floorMod(range.block() * 7919 + range.cluster(), MIB);
    return ByteBuffer.wrap(NOISE).slice(shift + range.offset(), range.length());
  }

  /** Returns adjacent samples, which fill blocks of 4 MiB from {@code firstBlock} on. */
  private static List<BlockRange> samples(long firstBlock, int count, int bytes) {
    int perBlock = 4 * MIB / bytes;
    return IntStream.range(0, count)
        .mapToObj(i -> range(firstBlock + i / perBlock, i % perBlock * bytes, bytes))
        .toList();
  }

  private static List<BlockRange> shuffled(List<BlockRange> ranges, long seed) {
    List<BlockRange> copy = new ArrayList<>(ranges);
    Collections.shuffle(copy, new Random(seed));
    return copy;
  }

  private static boolean has(BlockCache cache, BlockRange range) throws InterruptedException {
    try (Found found = cache.read(List.of(range), RUNNING)) {
      found.bytes(0).ifPresent(bytes -> assertThat(bytes.mismatch(content(range))).isEqualTo(-1));
      return found.bytes(0).isPresent();
    }
  }

  /** Reads as a client does, and returns the number of hits once all misses are processed. */
  private static int epoch(BlockCache cache, List<BlockRange> ranges) throws InterruptedException {
    int hits = 0;
    for (BlockRange range : ranges) {
      if (has(cache, range)) {
        hits++;
      } else {
        cache.put(range, content(range), WITNESS, RUNNING);
        has(cache, range); // Waits for the writer, so that the counts do not depend on timing.
      }
    }
    return hits;
  }

  private static void putAll(BlockCache cache, List<BlockRange> ranges) throws Exception {
    for (int i = 0; i < ranges.size(); i++) {
      cache.put(ranges.get(i), content(ranges.get(i)), WITNESS, RUNNING);
      if (i % 20 == 19) {
        has(cache, ranges.get(i)); // Keeps the queue short.
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {200, 3000, 110_000, 4 * MIB})
  void secondEpochInAnotherOrderHitsAfterARestart(int bytes) throws Exception {
    List<BlockRange> samples = samples(1, Math.min(3000, 12 * MIB / bytes), bytes);
    BlockCache first = open(64 * MIB);
    assertThat(epoch(first, shuffled(samples, 1))).isZero();
    first.close();
    assertThat(epoch(open(64 * MIB), shuffled(samples, 2))).isEqualTo(samples.size());
  }

  @Test
  void anyCoveredRangeHitsAndOverlapsAreStoredOnce() throws Exception {
    BlockCache cache = open(64 * MIB);
    epoch(cache, shuffled(samples(1, 30, 110_000), 1));
    Random random = new Random(2);
    for (int i = 0; i < 200; i++) {
      int offset = random.nextInt(3_300_000);
      int length = 1 + random.nextInt(Math.min(700_000, 3_300_000 - offset));
      assertThat(has(cache, range(1, offset, length))).isTrue();
    }
    assertThat(has(cache, range(1, 3_299_999, 2))).isFalse();
    assertThat(has(cache, new BlockRange(2, 1, 0, 100))).as("another cluster").isFalse();

    epoch(cache, List.of(range(1, 0, 4 * MIB)));
    assertThat(has(cache, range(1, 0, 4 * MIB))).isTrue();
    assertThat(sizeOnDisk()).isLessThan(4 * MIB + (64 << 10));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void datasetLargerThanTheCacheHitsInProportion(boolean shuffle) throws Exception {
    List<BlockRange> samples = samples(1, 96, 110_000); // 10 MiB
    for (int epoch = 0; epoch < 5; epoch++) {
      BlockCache cache = open(8 * MIB);
      int hits = epoch(cache, shuffle ? shuffled(samples, epoch) : samples);
      cache.close();
      assertThat(hits).isGreaterThanOrEqualTo(epoch == 0 ? 0 : 70); // 76 would fill it.
      assertThat(sizeOnDisk()).isLessThanOrEqualTo(8 * MIB);
    }
  }

  @Test
  void newDataDisplacesOldDataAndEvictedDataReturnsAfterThreeMisses() throws Exception {
    BlockCache cache = open(8 * MIB);
    List<BlockRange> first = samples(1, 60, 110_000);
    List<BlockRange> second = samples(100, 60, 110_000);
    epoch(cache, first);
    epoch(cache, second);
    assertThat(epoch(cache, second)).isEqualTo(60);
    for (int i = 0; i < 3; i++) {
      epoch(cache, first);
    }
    assertThat(epoch(cache, first)).isEqualTo(60);
  }

  @Test
  void smallerSizeShrinksTheCache() throws Exception {
    BlockCache large = open(64 * MIB);
    epoch(large, samples(1, 100, 110_000));
    large.close();
    open(4 * MIB).close();
    assertThat(sizeOnDisk()).isBetween(3L * MIB, 4L * MIB);
  }

  @Test
  void segmentThatIsLargerThanANewSizeIsEvicted() throws Exception {
    BlockCache large = open(4096L * MIB);
    epoch(large, samples(1, 100, 110_000));
    large.close();
    BlockCache small = open(4 * MIB);
    epoch(small, samples(100, 5, 110_000));
    assertThat(epoch(small, samples(100, 5, 110_000))).isEqualTo(5);
    assertThat(sizeOnDisk()).isLessThanOrEqualTo(4L * MIB);
  }

  @Test
  void newDataOfAnotherProcessOutlivesOldData() throws Exception {
    BlockCache first = open(8 * MIB);
    BlockCache second = open(8 * MIB);
    epoch(first, samples(1, 45, 110_000));
    epoch(second, samples(100, 20, 110_000));
    epoch(first, samples(200, 30, 110_000));
    assertThat(epoch(first, samples(100, 20, 110_000))).isEqualTo(20);
  }

  @Test
  void confirmingPartsOfEntriesEvictsNothing() throws Exception {
    BlockCache cache = open(8 * MIB);
    for (BlockRange block : List.of(range(1, 0, 4 * MIB), range(2, 0, 3 * MIB))) {
      cache.put(block, content(block), 1, witness -> witness == 1);
    }
    for (BlockRange sample : samples(1, 60, 110_000)) {
      assertThat(has(cache, sample)).isTrue();
      cache.confirm(sample, content(sample), WITNESS, RUNNING);
    }
    assertThat(epoch(cache, samples(1, 60, 110_000))).isEqualTo(60);
  }

  @Test
  void indexOfTinyRangesStaysWithinAQuarterOfTheSize() throws Exception {
    BlockCache cache = open(4 * MIB);
    putAll(cache, IntStream.rangeClosed(1, 16_000).mapToObj(i -> range(i, 0, 10)).toList());
    assertThat(epoch(cache, List.of(range(20_000, 0, 10), range(20_000, 0, 10)))).isEqualTo(1);
    assertThat(Files.size(file(CacheIndex.NAME))).isBetween(MIB - 4096L, (long) MIB);
  }

  @Test
  void regionWithTooManyRangesKeepsThoseThatFit() throws Exception {
    BlockCache cache = open(64 * MIB);
    List<BlockRange> bytes = samples(1, 3700, 1);
    putAll(cache, bytes);
    assertThat(has(cache, bytes.getLast())).isTrue();
    assertThat(has(cache, range(1, 0, 3000))).isTrue();
    assertThat(Files.size(file(CacheIndex.NAME)))
        .isEqualTo((CacheIndex.DEPTH_MAX + 1L) * CacheIndex.PAGE_BYTES);
  }

  @Test
  void corruptRangeIsAMissAndIsStoredAgain() throws Exception {
    BlockCache cache = open(64 * MIB);
    List<BlockRange> samples = samples(1, 2, 110_000);
    epoch(cache, samples);
    try (var segment = new RandomAccessFile(file("segment-1").toFile(), "rw")) {
      segment.seek(5);
      segment.write(~content(samples.getFirst()).get(5));
    }
    assertThat(epoch(cache, samples)).isEqualTo(1);
    assertThat(cache.counters().corrupt.sum()).isEqualTo(1);
    assertThat(epoch(cache, samples)).isEqualTo(2);
  }

  @Test
  void randomDamageNeverYieldsWrongBytesAndHeals() throws Exception {
    List<BlockRange> samples = samples(1, 300, 5000);
    Random random = new Random(3);
    for (int round = 0; round < 20; round++) {
      BlockCache cache = open(64 * MIB);
      epoch(cache, samples);
      epoch(cache, samples);
      assertThat(epoch(cache, samples)).as("round %d", round).isEqualTo(samples.size());
      cache.close();
      Path victim =
          round % 2 == 0 ? file(CacheIndex.NAME) : files().get(random.nextInt(files().size()));
      try (var file = new RandomAccessFile(victim.toFile(), "rw")) {
        long at = random.nextLong(file.length() + 1);
        switch (round % 5) {
          case 0 -> file.setLength(at);
          case 1 -> Files.delete(victim);
          default -> {
            file.seek(at);
            file.write(NOISE, random.nextInt(MIB), 6000);
          }
        }
      }
    }
  }

  @Test
  void rangeOfAnExitedWitnessIsUnconfirmedUntilItIsPutAgain() throws Exception {
    BlockCache cache = open(64 * MIB);
    BlockRange range = range(1, 100, 200_000);
    cache.put(range, content(range), 1, witness -> witness == 1);
    try (Found found = cache.read(List.of(range), RUNNING)) {
      assertThat(found.bytes(0)).isPresent();
      assertThat(found.isConfirmed(0)).isFalse();
    }
    cache.put(range, content(range), WITNESS, RUNNING);
    try (Found found = cache.read(List.of(range), RUNNING)) {
      assertThat(found.isConfirmed(0)).isTrue();
    }
    assertThat(Files.size(file("segment-1"))).isEqualTo(200_000);
  }

  @Test
  void twoCachesInOneDirectoryShareTheirDataAndTheLimit() throws Exception {
    BlockCache first = open(16 * MIB);
    BlockCache second = open(16 * MIB);
    List<BlockRange> ofFirst = samples(1, 60, 110_000);
    List<BlockRange> ofSecond = samples(100, 60, 110_000);
    List<Callable<Integer>> both =
        List.of(() -> epoch(first, ofFirst), () -> epoch(second, ofSecond));
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (Future<Integer> hits : threads.invokeAll(both)) {
        assertThat(hits.get()).isZero();
      }
    }
    assertThat(epoch(first, ofSecond)).isEqualTo(60);
    assertThat(epoch(second, ofFirst)).isEqualTo(60);
    epoch(first, samples(200, 60, 110_000));
    epoch(second, samples(300, 60, 110_000));
    assertThat(sizeOnDisk()).isLessThanOrEqualTo(16 * MIB);
  }

  @Test
  void interruptedReaderDoesNotCloseTheFiles() throws Exception {
    BlockCache cache = open(64 * MIB);
    List<BlockRange> samples = samples(1, 10, 110_000);
    epoch(cache, samples);
    Thread.currentThread().interrupt();
    try {
      cache.read(samples, RUNNING).close();
    } catch (InterruptedException _) {
      // Unless the read was faster than the wait.
    }
    Thread.interrupted();
    assertThat(epoch(cache, samples)).isEqualTo(10);
  }

  @Test
  void filesArePrivateAndOtherFilesAndLinkTargetsAreUntouched() throws Exception {
    Path outside = Files.writeString(directory.resolve("segment-1"), "mine");
    open(4 * MIB).close();
    Path inside = Files.writeString(file("notes.txt"), "mine");
    Files.createSymbolicLink(file("segment-1"), outside);
    BlockCache cache = open(4 * MIB);
    epoch(cache, samples(1, 5, 110_000));
    cache.close();
    Files.write(file(CacheIndex.NAME), new byte[10]); // Makes the next start delete all segments.
    epoch(open(4 * MIB), samples(1, 60, 110_000));

    assertThat(outside).hasContent("mine");
    assertThat(inside).hasContent("mine");
    assertThat(mode(file(""))).isEqualTo("rwx------");
    for (Path file : files()) {
      assertThat(file.equals(inside) || mode(file).equals("rw-------")).as("%s", file).isTrue();
    }
  }

  private static String mode(Path path) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
  }

  @Test
  void linkInPlaceOfTheIndexDisablesTheCache() throws Exception {
    Path outside = Files.writeString(directory.resolve("precious"), "mine");
    open(4 * MIB).close();
    Files.delete(file(CacheIndex.NAME));
    Files.createSymbolicLink(file(CacheIndex.NAME), outside);
    BlockCache cache = open(4 * MIB);
    epoch(cache, samples(1, 2, 1000));
    assertThat(epoch(cache, samples(1, 2, 1000))).isZero();
    assertThat(outside).hasContent("mine");
  }

  private static void assertRejected(Path path, String reason) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> DiskCache.open(HOST, path, DiskCache.BYTES_MIN))
        .withMessageContaining(reason);
  }

  @Test
  void sharedDirectoryFileAndLinkedSubdirectoryAreRejected() throws Exception {
    Path shared = Files.createDirectory(directory.resolve("shared"));
    Files.setPosixFilePermissions(shared, PosixFilePermissions.fromString("rwxrwxr-x"));
    assertRejected(shared, "other users can write to it");
    assertRejected(Files.createFile(directory.resolve("file")), "not a directory");
    Files.createSymbolicLink(directory.resolve(BlockCache.DIRECTORY), shared);
    assertRejected(directory, "not a directory");
    assertThat(shared).isEmptyDirectory();
    assertThatIllegalArgumentException()
        .isThrownBy(() -> DiskCache.open(HOST, directory, DiskCache.BYTES_MIN - 1))
        .withMessageContaining("4 MiB");
  }

  @Test
  void directoryOrLinkOfAnotherUserIsRejected() throws Exception {
    assumeTrue(Files.getAttribute(directory, "unix:uid").equals(0), "chown needs root");
    Path foreign = Files.createDirectory(directory.resolve("foreign"));
    Files.setAttribute(foreign, "unix:uid", 1234);
    assertRejected(foreign, "belongs to uid 1234");
    Path link = Files.createSymbolicLink(directory.resolve("link"), directory);
    Files.setAttribute(link, "unix:uid", 1234, LinkOption.NOFOLLOW_LINKS);
    assertRejected(link.resolve("cache"), "the symbolic link");
    assertThat(directory.resolve("cache")).doesNotExist();
  }

  @Test
  void fixtureOfVersion1IsRead() throws Exception {
    List<BlockRange> samples = samples(1, 70, 20); // More than one index page holds.
    if (Boolean.getBoolean("formats.write") && Files.notExists(FIXTURE)) {
      BlockCache cache = open(4 * MIB);
      epoch(cache, samples);
      cache.close();
      Files.delete(file("lock"));
      Files.createDirectories(FIXTURE);
      for (Path file : files()) {
        Files.move(file, FIXTURE.resolve(file.getFileName()));
      }
    }
    Files.createDirectories(file(""));
    Files.setPosixFilePermissions(file(""), PosixFilePermissions.fromString("rwx------"));
    for (String name : List.of("index", "segment-1", "usage")) {
      Files.copy(FIXTURE.resolve(name), file(name));
    }
    assertThat(epoch(open(4 * MIB), samples)).isEqualTo(samples.size());
  }
}
