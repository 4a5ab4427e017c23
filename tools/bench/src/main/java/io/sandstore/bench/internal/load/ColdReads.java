package io.sandstore.bench.internal.load;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.OptionalDouble;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.SynchronizedHistogram;

/**
 * Reads a file from the device, in passes. Each pass evicts the substrate's pages, which is not
 * timed, and then reads each block of the file at most once.
 */
record ColdReads(
    SandstoreClient client, StageMeter meter, String path, Shell machine, Placement placement) {

  /**
   * With these flags dd only calls posix_fadvise(DONTNEED). A file may be deleted meanwhile and
   * macOS lacks the flag, so errors are ignored: the device's counters show whether it worked.
   */
  private static final String EVICT =
      """
      sync -f "$2"
      find "$1" -type f -size +32k -exec dd 'if={}' iflag=nocache count=0 ';' 2>/dev/null || true
      """;

  /**
   * @param timed the sum of all passes
   * @param spent the counters' increase during the passes
   */
  record Result(BenchResult timed, Counters spent) {}

  /**
   * Reads until the passes add up to a duration.
   *
   * @param phase {@code SEQ_READ} for the file's order, or {@code READ} for a random order
   */
  Result run(Bench.Phase phase, int concurrency, Duration duration)
      throws IOException, InterruptedException {
    long count = client.stat(path).size() / Load.BLOCK_BYTES;
    List<Long> order = new ArrayList<>(LongStream.range(0, count).boxed().toList());
    Random random = new Random(1);
    Histogram micros = new SynchronizedHistogram(3);
    Counters spent = Counters.NONE;
    long nanos = 0;
    while (nanos < duration.toNanos()) {
      if (phase == Bench.Phase.READ) {
        Collections.shuffle(order, random);
      }
      machine.script(EVICT, placement.home(), placement.mount());
      Queue<Long> blocks = new ConcurrentLinkedQueue<>(order);
      Counters before = Counters.read(machine, placement);
      long start = System.nanoTime();
      long deadline = start + duration.toNanos() - nanos;
      runConcurrently(Collections.nCopies(concurrency, () -> read(blocks, deadline, micros)));
      nanos += System.nanoTime() - start;
      spent = spent.plus(Counters.read(machine, placement).since(before));
    }
    return new Result(
        new BenchResult(
            phase,
            concurrency,
            Load.BLOCK_BYTES,
            nanos / 1e9,
            micros.getTotalCount(),
            micros.getTotalCount() * Load.BLOCK_BYTES,
            0,
            micros.getValueAtPercentile(50) / 1e3,
            micros.getValueAtPercentile(95) / 1e3,
            micros.getValueAtPercentile(99) / 1e3,
            micros.getValueAtPercentile(99.9) / 1e3,
            micros.getMaxValue() / 1e3,
            OptionalDouble.empty(),
            ""),
        spent);
  }

  /** Uses a new handle, which has read nothing ahead. Returns true if no block is left. */
  private boolean read(Queue<Long> blocks, long deadline, Histogram micros) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(Load.BLOCK_BYTES);
    try (SandFile file = client.open(path, Set.of(OpenFlag.O_RDONLY), 0)) {
      for (long start = System.nanoTime(); start - deadline < 0; start = System.nanoTime()) {
        Long block = blocks.poll();
        if (block == null) {
          return true;
        }
        meter.time(() -> readBlock(file, block, buffer));
        micros.recordValue((System.nanoTime() - start) / 1000);
      }
    }
    return false;
  }

  private long readBlock(SandFile file, long block, ByteBuffer buffer) throws IOException {
    buffer.clear();
    while (buffer.hasRemaining()) {
      long offset = block * Load.BLOCK_BYTES + buffer.position();
      if (file.read(buffer, offset) <= 0) {
        throw new IOException("unexpected end of " + path + " at offset " + offset);
      }
    }
    return buffer.position();
  }

  static <T> List<T> runConcurrently(List<Callable<T>> tasks)
      throws IOException, InterruptedException {
    try (ExecutorService pool = Executors.newVirtualThreadPerTaskExecutor()) {
      List<T> results = new ArrayList<>();
      for (Future<T> result : pool.invokeAll(tasks)) {
        results.add(result.get());
      }
      return results;
    } catch (ExecutionException e) {
      throw new IOException("the load failed: " + e.getCause(), e);
    }
  }
}
