package io.sandstore.client;

import static java.lang.Integer.parseInt;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.internal.io.ReadAhead;
import io.sandstore.client.internal.io.ReadPieces;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The requests and bytes that access patterns cost on a handle that is set up as a mount's. */
@Tag("slow")
class ReadPatternsTest {

  private static final int PAGE = 4096;
  private static final int KIB = 1 << 10;
  private static final int MIB = 1 << 20;
  private static final int BLOCK = 4 * MIB;
  private static final int SIZE = 128 * MIB;

  /** The file repeats these. */
  private static final List<byte[]> BLOCKS = List.of(block(1), block(2), block(3));

  private record Read(int offset, int length) {}

  private final Random random = new Random(1);
  private final AtomicInteger requests = new AtomicInteger();
  private final AtomicLong fetchedBytes = new AtomicLong();
  private int mostHeld;
  private StandIn cluster;
  private SandstoreClient client;
  private SandFile file;

  private static byte[] block(int seed) {
    byte[] bytes = new byte[BLOCK];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private static byte[] blockAt(int offset) {
    return BLOCKS.get(offset / BLOCK % BLOCKS.size());
  }

  private void append(int from, int to) {
    for (int offset = from; offset < to; offset += BLOCK) {
      cluster.appendShared("/file", blockAt(offset));
    }
  }

  @BeforeEach
  void start() throws Exception {
    cluster = new StandIn(1);
    client = new SandstoreClient(JvmHost.create(32), ClientConfig.of(cluster.seeds()));
    client.open("/file", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644).close();
    append(0, SIZE);
    cluster.before(
        (_, request) -> {
          if (request.hasReadBlock()) {
            requests.incrementAndGet();
            fetchedBytes.addAndGet(request.getReadBlock().getLength());
          }
        });
    file = client.open("/file", Set.of(OpenFlag.O_RDONLY), 0);
    file.useSmallReadCache(new ReadPieces(client.cluster, 8 * MIB));
  }

  @AfterEach
  void stop() throws Exception {
    client.close();
    cluster.close();
  }

  private void read(Read read) throws IOException {
    ByteBuffer into = ByteBuffer.allocate(read.length);
    assertThat(file.read(into, read.offset)).isEqualTo(read.length);
    for (int done = 0; done < read.length; ) {
      int at = read.offset + done;
      int count = Math.min(read.length - done, BLOCK - at % BLOCK);
      ByteBuffer expected = ByteBuffer.wrap(blockAt(at), at % BLOCK, count);
      assertThat(into.slice(done, count).mismatch(expected)).isEqualTo(-1);
      done += count;
    }
  }

  /** Returns the fetched bytes per byte that was read. */
  private double replay(List<Read> reads) throws IOException {
    for (Read read : reads) {
      read(read);
      mostHeld = Math.max(mostHeld, file.readAheadHeld());
    }
    return (double) fetchedBytes.get() / reads.stream().mapToLong(Read::length).sum();
  }

  /** Returns the reads of threads that take turns, each in its own part of a range. */
  private static List<Read> split(int start, int length, int threads, int readBytes) {
    List<Read> reads = new ArrayList<>();
    int part = length / threads;
    for (int done = 0; done < part; done += readBytes) {
      for (int thread = 0; thread < threads; thread++) {
        reads.add(new Read(start + thread * part + done, Math.min(readBytes, part - done)));
      }
    }
    return reads;
  }

  private List<Integer> shuffled(int count) {
    List<Integer> order = new ArrayList<>(IntStream.range(0, count).boxed().toList());
    Collections.shuffle(order, random);
    return order;
  }

  @Test
  void oneStreamFetchesEachByteOnceInLargeChunks() throws Exception {
    assertThat(replay(split(0, SIZE, 1, 128 * KIB))).isEqualTo(1);
    assertThat(requests.get()).isLessThan(90);
  }

  /** The kernel reads 128 KiB at a time for a user's mount, and 1 MiB for root's. */
  @ParameterizedTest
  @ValueSource(ints = {128 * KIB, MIB})
  void interleavedStreamsAreReadAhead(int readBytes) throws Exception {
    assertThat(replay(split(0, SIZE, 4, readBytes))).isEqualTo(1);
    assertThat(requests.get()).isLessThan(220);
    assertThat(mostHeld).isBetween(4, ReadAhead.INTERLEAVED_CHUNKS_MAX);
    assertThat(file.readAheadHeld()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"1, 1024, 130", "8, 128, 400", "8, 1024, 140"})
  void tensorsCopiedOutOfOrderWasteLittle(int threads, int readKib, int requestsMax)
      throws Exception {
    int tensor = 16 * MIB;
    List<Read> reads = new ArrayList<>();
    for (int index : shuffled(SIZE / tensor)) {
      reads.addAll(split(index * tensor, tensor, threads, readKib * KIB));
    }
    assertThat(replay(reads)).isLessThan(1.2);
    assertThat(requests.get()).isLessThan(requestsMax);
  }

  @ParameterizedTest
  @CsvSource({"parallel-copy, 320", "thread-pool, 240"})
  void recordedPageFaultsTakeFewRequestsAndWasteLittle(String name, int requestsMax)
      throws Exception {
    append(SIZE, 516 * MIB);
    List<Read> reads =
        Files.readAllLines(Path.of("src/test/resources/reads", name + ".txt")).stream()
            .filter(line -> !line.startsWith("#"))
            .flatMap(line -> List.of(line.split(" ", -1)).stream())
            .map(read -> read.split("\\+", -1))
            .map(read -> new Read(parseInt(read[0]) * PAGE, parseInt(read[1]) * PAGE))
            .toList();
    assertThat(reads).hasSize(513);
    assertThat(replay(reads)).isLessThan(1.1);
    assertThat(requests.get()).isLessThan(requestsMax);
  }

  @ParameterizedTest
  @ValueSource(ints = {32, 128})
  void moreStreamsThanChunksWasteLittleAndHoldBoundedMemory(int threads) throws Exception {
    assertThat(replay(split(0, SIZE / 2, threads, 128 * KIB))).isLessThan(1.05);
    assertThat(mostHeld).isLessThanOrEqualTo(ReadAhead.INTERLEAVED_CHUNKS_MAX);
    file.close();
    assertThat(client.readCopyPermits.availablePermits()).isEqualTo(ReadAhead.COPIES_MAX);
  }

  @ParameterizedTest
  @ValueSource(ints = {PAGE, 128 * KIB, MIB})
  void randomReadsFetchOnlyTheirBytes(int readBytes) throws Exception {
    int slots = SIZE / readBytes;
    List<Read> reads =
        shuffled(slots).stream()
            .limit(Math.min(200, slots / 2))
            .map(slot -> new Read(slot * readBytes, readBytes))
            .toList();
    // A second read of the same 64 KiB fills the small-read cache.
    assertThat(replay(reads)).isLessThan(readBytes == PAGE ? 2 : 1.1);
    assertThat(requests.get()).isLessThan(reads.size() * 11 / 10);
  }

  @ParameterizedTest
  @ValueSource(ints = {600 * KIB, MIB, 2 * MIB})
  void threadsThatReadLargeRandomSamplesFetchLittleMore(int sample) throws Exception {
    List<Read> reads = new ArrayList<>();
    for (int batch = 0; batch < 6; batch++) {
      int[] starts = random.ints(8, 0, (SIZE - sample) / PAGE).toArray();
      for (Read part : split(0, sample, 1, 128 * KIB)) {
        for (int start : starts) {
          reads.add(new Read(start * PAGE + part.offset, part.length));
        }
      }
    }
    assertThat(replay(reads)).isLessThan(1.15);
  }

  @Test
  void lookupsAfterAScanStartNoReadAhead() throws Exception {
    replay(split(0, 32 * MIB, 1, MIB));
    read(new Read(SIZE - PAGE, PAGE));
    mostHeld = 0;
    List<Read> reads = new ArrayList<>();
    for (int lookup = 0; lookup < 200; lookup++) {
      reads.add(new Read(PAGE, PAGE)); // The root of a B-tree, a leaf, and two overflow pages.
      reads.addAll(split(random.nextInt(SIZE / PAGE - 3) * PAGE, 3 * PAGE, 1, PAGE));
    }
    replay(reads);
    assertThat(mostHeld).isZero();
  }

  /** The kernel requests the pages of a sample, except for those that a neighbor has loaded. */
  @ParameterizedTest
  @CsvSource({"110000, false", "110000, true", "150000, false"})
  void shuffledSamplesOfAShardFetchLittleMore(int sample, boolean headerFirst) throws Exception {
    List<Read> reads = new ArrayList<>();
    for (int index : shuffled(SIZE / sample).subList(0, 500)) {
      int start = index * sample / PAGE * PAGE;
      int end = (index + 1) * sample / PAGE * PAGE;
      int body = headerFirst ? start + PAGE : start;
      if (headerFirst) {
        reads.add(new Read(start, PAGE));
      }
      reads.add(new Read(body, end - body));
    }
    assertThat(replay(reads)).isLessThan(1.05);
    assertThat(requests.get()).isLessThan(reads.size() * 21 / 20);
  }

  @Test
  void secondPassIsReadAheadLikeTheFirst() throws Exception {
    replay(split(0, 32 * MIB, 1, 128 * KIB));
    mostHeld = 0;
    replay(split(0, MIB, 1, 128 * KIB));
    assertThat(mostHeld).isEqualTo(8);
  }

  @Test
  void interleavedStreamsSeeAnOverwrite() throws Exception {
    List<Read> reads = split(0, 32 * MIB, 4, 128 * KIB);
    replay(reads.subList(0, 100));
    assertThat(file.readAheadHeld()).isPositive();
    try (SandFile writer = client.open("/file", Set.of(OpenFlag.O_WRONLY), 0)) {
      writer.write(ByteBuffer.allocate(BLOCK), 0);
    }
    ByteBuffer into = ByteBuffer.allocate(128 * KIB);
    file.read(into, reads.get(100).offset);
    assertThat(into.flip().mismatch(ByteBuffer.allocate(128 * KIB))).isEqualTo(-1);
  }

  @Test
  void threadsThatReadAtRandomGetTheirOwnBytes() throws Exception {
    try (ExecutorService threads = Executors.newFixedThreadPool(8)) {
      List<Future<?>> done = new ArrayList<>();
      for (int run = 0; run < 48; run++) {
        int length = 1 + random.nextInt(3 * MIB);
        int readBytes = 20_000 + random.nextInt(500_000);
        List<Read> reads = split(random.nextInt(16 * MIB), length, 1, readBytes);
        done.add(threads.submit(() -> replay(reads)));
      }
      for (Future<?> each : done) {
        each.get();
      }
    }
    file.close();
    assertThat(file.readAheadHeld()).isZero();
    assertThat(client.readCopyPermits.availablePermits()).isEqualTo(ReadAhead.COPIES_MAX);
  }

  @Test
  void slowReadDelaysNeitherOtherReadsNorClose() throws Exception {
    CountDownLatch arrived = new CountDownLatch(1);
    CountDownLatch closed = new CountDownLatch(1);
    cluster.before(
        (_, request) -> {
          if (request.getReadBlock().getLength() == 2 * MIB) {
            arrived.countDown();
            closed.await();
          }
        });
    try (ExecutorService threads = Executors.newFixedThreadPool(2)) {
      Future<?> slow = threads.submit(() -> replay(List.of(new Read(2 * MIB, 3 * MIB))));
      try {
        assertThat(arrived.await(20, SECONDS)).isTrue();
        threads
            .submit(
                () -> {
                  read(new Read(SIZE / 2, MIB));
                  file.close();
                  return null;
                })
            .get(20, SECONDS);
      } finally {
        closed.countDown();
      }
      slow.get();
    }
    assertThat(file.readAheadHeld()).isZero();
  }
}
