package io.sandstore.client.internal.disk;

import io.sandstore.client.internal.disk.RangeReads.Result;
import io.sandstore.client.internal.disk.RangeWrites.Fill;
import io.sandstore.host.BufferPool.Lease;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.host.Logs;
import io.sandstore.host.internal.ScratchDirectory;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongPredicate;
import org.slf4j.Logger;

/**
 * Caches ranges of blocks in a directory. No failure of the disk reaches the caller: it is a miss,
 * or a range that is not stored. Thread-safe.
 *
 * <p>A cluster whose disks were rolled back or copied reuses block IDs. Each range is therefore
 * stored with a <em>witness</em>, the ID of a node process. While that process runs, the cluster
 * has not been rolled back. Afterwards the range is unconfirmed, and the caller must compare it
 * with the cluster's checksum.
 */
public final class BlockCache implements AutoCloseable {

  /** The directory below the user's. Another format would use another name. */
  public static final String DIRECTORY = "sandstore-cache-v1";

  static final Duration READ_WAIT_MAX = Duration.ofSeconds(2);

  /** Small ranges share a task until it has this many bytes or ranges. */
  private static final int TASK_BYTES = 64 << 10;

  private static final int TASK_RANGES = 16;
  private static final Logger log = Logs.of(BlockCache.class);

  /** Statistics of this process. The caller of {@link #read} counts hits and misses. */
  public static final class Counters {
    public final LongAdder hits = new LongAdder();
    public final LongAdder hitBytes = new LongAdder();
    public final LongAdder misses = new LongAdder();
    public final LongAdder missBytes = new LongAdder();
    public final LongAdder corrupt = new LongAdder();
  }

  /** The outcome of {@link #read}. Its bytes are valid until it is closed. */
  public static final class Found implements AutoCloseable {
    private static final Found NOTHING = new Found(new Result[0], List.of(), () -> {});

    private final Result[] results;
    private final List<ByteBuffer> buffers;
    private final Runnable release;

    private Found(Result[] results, List<ByteBuffer> buffers, Runnable release) {
      this.results = results;
      this.buffers = buffers;
      this.release = release;
    }

    /** Returns the bytes of the range at an index, or empty for a miss. */
    public Optional<ByteBuffer> bytes(int index) {
      return index < results.length && results[index] != Result.MISS
          ? Optional.of(buffers.get(index).duplicate())
          : Optional.empty();
    }

    /** Returns true if the witnesses of a range that was found are still running. */
    public boolean isConfirmed(int index) {
      return results[index] == Result.HIT;
    }

    @Override
    public void close() {
      release.run();
    }
  }

  private final Host host;
  private final String name;
  private final Counters counters = new Counters();
  private final FillQueue queue;
  private final CacheWriter writer;
  private final ReaderPool readers;
  private final LogLimit failures;

  /** Reads that have exceeded {@link #READ_WAIT_MAX}. While there are any, the disk is bypassed. */
  private final AtomicInteger overdue = new AtomicInteger();

  private BlockCache(Host host, String name, ScratchDirectory.Source source, long capacity) {
    this.host = host;
    this.name = name;
    queue = new FillQueue(host.clock());
    writer = new CacheWriter(host, name, source, capacity, queue);
    readers =
        new ReaderPool(host.threads(), () -> new RangeReads(host.telemetry(), counters.corrupt));
    failures = new LogLimit(Duration.ofMinutes(10), host.clock()::nanos);
  }

  /**
   * Opens a cache. While the directory is unusable, every read is a miss.
   *
   * @param name for the log
   * @param capacity the most bytes in all files
   * @throws IllegalArgumentException if the directory is not private
   */
  public static BlockCache open(
      Host host, String name, ScratchDirectory.Source source, long capacity) {
    BlockCache cache = new BlockCache(host, name, source, capacity);
    cache.writer.start();
    return cache;
  }

  public Counters counters() {
    return counters;
  }

  /** Returns the size of the cache's files. */
  public long bytes() {
    return writer.bytes();
  }

  /**
   * Reads ranges concurrently, and waits two seconds at most.
   *
   * @param ranges at most 4 MiB in total
   * @param running tests whether a witness is still running
   */
  public Found read(List<BlockRange> ranges, LongPredicate running) throws InterruptedException {
    Optional<CacheFiles> files = writer.files();
    if (files.isEmpty() || overdue.get() > 0) {
      return Found.NOTHING;
    }
    Lease memory = memory(ranges.stream().mapToInt(BlockRange::length).sum());
    List<ByteBuffer> buffers = new ArrayList<>();
    int position = 0;
    for (BlockRange range : ranges) {
      buffers.add(memory.buffer().slice(position, range.length()));
      position += range.length();
    }
    Result[] results = new Result[ranges.size()];
    Arrays.fill(results, Result.MISS);
    CompletableFuture<?> all =
        submit(
            ranges,
            (reads, i) -> {
              queue.awaitWritten(ranges.get(i));
              results[i] = reads.read(files.get(), ranges.get(i), running, buffers.get(i));
            });
    boolean finished = false;
    try {
      finished = Waits.succeeds(host.clock(), all, READ_WAIT_MAX);
      if (finished) {
        return new Found(results, buffers, memory::close);
      }
      failed("a read took more than " + READ_WAIT_MAX.toSeconds() + " s");
      overdue.incrementAndGet();
      var _ = all.thenRun(overdue::decrementAndGet);
      return Found.NOTHING;
    } finally {
      if (!finished) {
        var _ = all.thenRun(memory::close);
      }
    }
  }

  private Lease memory(int bytes) {
    return host.buffers()
        .tryTake()
        .orElseGet(() -> new Lease(ByteBuffer.allocate(bytes), () -> {}));
  }

  private interface Read {
    void run(RangeReads reads, int index) throws IOException, InterruptedException;
  }

  private CompletableFuture<?> submit(List<BlockRange> ranges, Read read) {
    List<CompletableFuture<Boolean>> tasks = new ArrayList<>();
    int first = 0;
    int bytes = 0;
    for (int i = 0; i < ranges.size(); i++) {
      bytes += ranges.get(i).length();
      if (bytes >= TASK_BYTES || i + 1 - first == TASK_RANGES || i + 1 == ranges.size()) {
        tasks.add(submit(read, first, i + 1));
        first = i + 1;
        bytes = 0;
      }
    }
    return CompletableFuture.allOf(tasks.toArray(CompletableFuture[]::new));
  }

  private CompletableFuture<Boolean> submit(Read read, int from, int to) {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    boolean accepted =
        readers.submit(
            reads -> {
              try {
                for (int i = from; i < to; i++) {
                  read.run(reads, i);
                }
              } catch (IOException | InterruptedException | RuntimeException e) {
                failed(Failures.describe(e));
              } finally {
                done.complete(true);
              }
            });
    return accepted ? done : CompletableFuture.completedFuture(false);
  }

  private void failed(String reason) {
    failures.say(
        more ->
            log.warn(
                "cannot read disk cache {}, so the cluster is read: {}{}", name, reason, more));
  }

  /**
   * Stores a range in the background. Waits up to a second if the disk is behind.
   *
   * @param bytes the remaining ones are copied
   * @param witness a node process that is running now
   * @param running tests whether the witness of a stored range is still running
   */
  public void put(BlockRange range, ByteBuffer bytes, long witness, LongPredicate running)
      throws InterruptedException {
    add(new Fill(range, bytes.slice(), witness, running, true));
  }

  /** Like {@link #put}, for an unconfirmed range that the cluster has confirmed. Evicts nothing. */
  public void confirm(BlockRange range, ByteBuffer bytes, long witness, LongPredicate running)
      throws InterruptedException {
    add(new Fill(range, bytes.slice(), witness, running, false));
  }

  private void add(Fill fill) throws InterruptedException {
    assert fill.bytes().remaining() == fill.range().length() : "the bytes are those of the range";
    if (writer.files().isPresent()) {
      queue.add(fill);
    }
  }

  /** Writes the queued ranges, for five seconds at most. Later reads are misses. */
  @Override
  public void close() {
    readers.close();
    try {
      writer.close();
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }
}
