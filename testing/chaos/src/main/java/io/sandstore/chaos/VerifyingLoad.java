package io.sandstore.chaos;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Reads and overwrites a fixed set of files without pause, and checks every byte. The stored size
 * stays constant. Only a few files are overwritten, so that writes do not balance the cluster.
 */
final class VerifyingLoad implements AutoCloseable {

  private static final int FILE_BYTES = 1 << 20;
  private static final int WORKERS = 4;
  private static final int READS_PER_WRITE = 4;
  private static final int WRITE_BYTES = 128 << 10;
  private static final int REPORTED_MAX = 20;

  final AtomicLong operations = new AtomicLong();
  final AtomicLong failed = new AtomicLong();
  final AtomicLong lost = new AtomicLong();

  private final SandstoreClient client;
  private final int files;
  private final List<Thread> workers = new ArrayList<>();
  private volatile boolean running = true;

  VerifyingLoad(SandstoreClient client, int mebibytes) {
    this.client = client;
    this.files = mebibytes;
  }

  /** Stores the files and starts the workers. */
  void start() throws IOException {
    for (int file = 0; file < files; file++) {
      write("/stored-" + file, content(file, FILE_BYTES));
    }
    for (int i = 0; i < WORKERS; i++) {
      int worker = i;
      workers.add(Thread.ofVirtual().start(() -> work(worker)));
    }
  }

  private void work(int worker) {
    Random random = new Random(worker);
    String own = "/written-" + worker;
    while (running) {
      try {
        byte[] bytes = content(random.nextLong(), WRITE_BYTES);
        write(own, bytes);
        for (int read = 0; read < READS_PER_WRITE; read++) {
          verifyStored(random.nextInt(files));
        }
        verify(own, bytes);
      } catch (IOException | RuntimeException e) {
        count(failed, e.toString());
      }
    }
  }

  private static byte[] content(long seed, int size) {
    byte[] bytes = new byte[size];
    new SplittableRandom(seed).nextBytes(bytes);
    return bytes;
  }

  private void write(String path, byte[] bytes) throws IOException {
    try (SandFile out = client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      out.write(ByteBuffer.wrap(bytes));
      out.fsync();
    }
    operations.incrementAndGet();
  }

  private void verifyStored(int file) throws IOException {
    verify("/stored-" + file, content(file, FILE_BYTES));
  }

  private void verify(String path, byte[] expected) throws IOException {
    ByteBuffer actual = ByteBuffer.allocate(expected.length + 1);
    try (SandFile in = client.open(path, EnumSet.of(OpenFlag.O_RDONLY), 0)) {
      while (in.read(actual) > 0) {
        // Until the end.
      }
    }
    if (!actual.flip().equals(ByteBuffer.wrap(expected))) {
      count(lost, path + " differs from what was acknowledged");
    }
    operations.incrementAndGet();
  }

  private static void count(AtomicLong counter, String problem) {
    if (counter.incrementAndGet() <= REPORTED_MAX) {
      System.err.println(problem);
    }
  }

  /** Stops the workers and reads all stored files once more. */
  @Override
  public void close() throws IOException {
    running = false;
    try {
      for (Thread worker : workers) {
        worker.join();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while stopping the load", e);
    }
    for (int file = 0; file < files; file++) {
      verifyStored(file);
    }
  }
}
