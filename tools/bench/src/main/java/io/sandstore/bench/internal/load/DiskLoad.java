package io.sandstore.bench.internal.load;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import io.sandstore.bench.SandstoreSubject;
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
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;

/** The loads that compare layouts of slow disks, on a cluster of this machine. */
public record DiskLoad(SandstoreClient client, Placement placement) {

  private static final String LARGE = "/large";
  private static final int WRITERS = 2;
  private static final int READERS = 64;
  private static final int CREATORS = 8;

  /** The large write fills its queues before the small files start, and outlasts them. */
  private static final Duration STREAM_LEAD = Duration.ofSeconds(1);

  /**
   * @param rate in MB/s, or in files per second
   * @param cpu the busy fraction of all processors
   * @param stream the MB/s of the large write that ran meanwhile
   */
  public record Result(double rate, double cpu, OptionalDouble stream) {}

  /** Writes and fsyncs the file that {@link #readCold} reads, in two concurrent streams. */
  public Result writeLargeFile(long bytes) throws IOException, InterruptedException {
    AtomicInteger parts = new AtomicInteger();
    long length = bytes / WRITERS;
    Counters before = counters();
    long start = System.nanoTime();
    ColdReads.runConcurrently(
        Collections.nCopies(WRITERS, () -> write(parts.getAndIncrement() * length, length, 0)));
    double rate = bytes * 1e3 / (System.nanoTime() - start);
    return new Result(rate, Usage.of(counters().since(before)).cpu(), OptionalDouble.empty());
  }

  /**
   * @param mibPerSecond the highest rate; 0 for none
   * @return the MB/s, including the final fsync
   */
  private double write(long offset, long length, int mibPerSecond)
      throws IOException, InterruptedException {
    byte[] content = new byte[Load.BLOCK_BYTES];
    new Random(1).nextBytes(content);
    long start = System.nanoTime();
    try (SandFile file = client.open(LARGE, Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644)) {
      for (long done = 0; done < length; done += content.length) {
        if (mibPerSecond > 0) {
          Duration due = Duration.ofSeconds(done >> 20).dividedBy(mibPerSecond);
          Thread.sleep(due.minusNanos(System.nanoTime() - start));
        }
        file.write(ByteBuffer.wrap(content), offset + done);
      }
      file.fsync();
    }
    return length * 1e3 / (System.nanoTime() - start);
  }

  /** Reads blocks of 1 MiB from the devices, in random order. */
  public Result readCold(Duration duration) throws IOException, InterruptedException {
    ColdReads.Result read =
        new ColdReads(client, new StageMeter(), LARGE, Shell.HERE, placement)
            .run(Bench.Phase.READ, READERS, duration);
    return new Result(
        read.timed().megabytes(), Usage.of(read.spent()).cpu(), OptionalDouble.empty());
  }

  /**
   * Creates files of 4 KiB.
   *
   * @param streamMibPerSecond the highest rate of a concurrent large write; 0 for none
   */
  public Result createSmallFiles(Duration duration, int streamMibPerSecond)
      throws IOException, InterruptedException {
    long streamBytes =
        (duration.toSeconds() + 3 * STREAM_LEAD.toSeconds()) * streamMibPerSecond * (1 << 20);
    List<Counters> underLoad = new ArrayList<>();
    try (SandstoreSubject subject = new SandstoreSubject(client, Load.BLOCK_BYTES)) {
      Callable<Double> files =
          () -> {
            Thread.sleep(streamBytes == 0 ? Duration.ZERO : STREAM_LEAD);
            BenchResult timed =
                new Bench(subject, Load.BLOCK_BYTES)
                    .run(
                        Bench.Phase.SMALL_FILE,
                        new Bench.Shape(CREATORS, duration, 0),
                        () -> underLoad.add(counters()));
            if (timed.errors() > 0) {
              throw new IOException(timed.errors() + " small files failed");
            }
            return timed.rate();
          };
      List<Double> rates =
          ColdReads.runConcurrently(
              streamBytes == 0
                  ? List.of(files)
                  : List.of(files, () -> write(0, streamBytes, streamMibPerSecond)));
      return new Result(
          rates.getFirst(),
          Usage.of(underLoad.getLast().since(underLoad.getFirst())).cpu(),
          rates.stream().skip(1).mapToDouble(Double::doubleValue).findAny());
    }
  }

  private Counters counters() throws IOException {
    return Counters.read(Shell.HERE, placement);
  }
}
