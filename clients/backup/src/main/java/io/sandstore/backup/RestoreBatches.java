package io.sandstore.backup;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.FileStat;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Collects the small files of a restore into batch writes. The thread that finds a batch full
 * commits it, while the others fill the next one. Thread-safe.
 */
final class RestoreBatches {

  static final int FILE_BYTES_MAX = 256 << 10;

  /** Each takes up to 8 MiB of memory. */
  private static final int BATCHES_IN_FLIGHT = 3;

  /** The work that remains for a file after its batch. */
  interface Completion {
    /**
     * @param created null if the batch was rejected, so that the file must be created on its own
     */
    void run(@Nullable FileStat created) throws IOException;
  }

  private record Batch(BatchWriter writer, List<Completion> completions) {
    Batch(SandstoreClient client) {
      this(new BatchWriter(client), new ArrayList<>());
    }
  }

  private final SandstoreClient client;
  private final int parallel;
  private final Semaphore inFlight = new Semaphore(BATCHES_IN_FLIGHT);
  private Batch open;

  /**
   * @param parallel the number of concurrent completions per batch
   */
  RestoreBatches(SandstoreClient client, int parallel) {
    this.client = client;
    this.parallel = parallel;
    this.open = new Batch(client);
  }

  /** Adds a file of at most {@link #FILE_BYTES_MAX}. Errors may concern earlier files. */
  void add(NewFile file, Completion completion) throws IOException {
    try {
      for (Batch full; (full = addOrTakeFull(file, completion)) != null; ) {
        complete(full);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the restore was interrupted");
    }
  }

  /** Completes the remaining files. Call it after every {@link #add} has returned. */
  void flush() throws IOException, InterruptedException {
    complete(take());
  }

  /** Tries to save the files that were read before a failure, so that the next run skips them. */
  void flushAfter(IOException failure) throws InterruptedException {
    if (failure instanceof PosixException posix && posix.errno() == Errno.ETIMEDOUT) {
      return; // It would probably wait for another timeout.
    }
    try {
      flush();
    } catch (IOException e) {
      failure.addSuppressed(e);
    }
  }

  private synchronized @Nullable Batch addOrTakeFull(NewFile file, Completion completion)
      throws PosixException, InterruptedException {
    if (!open.writer.fits(file) && !open.completions.isEmpty()) {
      return take();
    }
    open.writer.add(file);
    open.completions.add(completion);
    return null;
  }

  /** Waits while holding the monitor, so that no further data accumulates. */
  private synchronized Batch take() throws InterruptedException {
    inFlight.acquire();
    Batch taken = open;
    open = new Batch(client);
    return taken;
  }

  private void complete(Batch batch) throws IOException, InterruptedException {
    try {
      List<FileStat> created = commit(batch.writer);
      Parallel.untilFailure(
          parallel,
          IntStream.range(0, batch.completions.size()).boxed().toList(),
          i -> batch.completions.get(i).run(created.isEmpty() ? null : created.get(i)));
    } finally {
      inFlight.release();
    }
  }

  /** Returns no files if the batch was rejected. */
  private static List<FileStat> commit(BatchWriter writer) throws IOException {
    try {
      return writer.commit();
    } catch (BatchWriter.RejectedException e) {
      return List.of();
    } catch (PosixException e) {
      if (!RestoreLog.affectsOneEntry(e)) {
        throw e;
      }
      return List.of();
    }
  }
}
