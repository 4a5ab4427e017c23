package io.sandstore.compare;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.sandstore.bench.Bench;
import java.io.Closeable;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import jdk.management.VirtualThreadSchedulerMXBean;

/** The work of {@link io.sandstore.bench.SandstoreSubject} as system calls in a directory. */
final class DirectorySubject implements Bench.Subject {

  static final Set<Bench.Phase> PHASES =
      Set.of(
          Bench.Phase.CREATE,
          Bench.Phase.STAT,
          Bench.Phase.LISTDIR,
          Bench.Phase.SMALL_FILE,
          Bench.Phase.SEQ_WRITE,
          Bench.Phase.SEQ_READ);

  private static final int SMALL_BYTES = 4096;
  private static final long SEQUENTIAL_BYTES = 1L << 30;
  private static final int LISTED = 100;

  /** Or a short phase would measure how fast a cache fills. */
  private static final long FORCE_EVERY_BYTES = 64 << 20;

  private final VirtualThreadSchedulerMXBean scheduler =
      ManagementFactory.getPlatformMXBean(VirtualThreadSchedulerMXBean.class);
  private final int usualCarriers = scheduler.getParallelism();
  private final Path directory;
  private final Path listed;
  private final Path stream;
  private final int blockBytes;
  private final ByteBuffer content;
  private final AtomicLong names = new AtomicLong();
  private final Deque<Closeable> afterPhase = new ArrayDeque<>();
  private int workers;
  private volatile boolean closed;

  DirectorySubject(Path parent, int blockBytes) throws IOException {
    this.directory = Files.createDirectory(parent.resolve("bench"));
    this.listed = directory.resolve("list");
    this.stream = directory.resolve("stream");
    this.blockBytes = blockBytes;
    byte[] bytes = new byte[Math.max(blockBytes, SMALL_BYTES)];
    new Random(1).nextBytes(bytes);
    this.content = ByteBuffer.allocateDirect(bytes.length).put(bytes);
  }

  @Override
  public void prepare(Bench.Phase phase) throws IOException {
    if ((phase == Bench.Phase.STAT || phase == Bench.Phase.LISTDIR) && !Files.exists(listed)) {
      Files.createDirectory(listed);
      for (int i = 0; i < LISTED; i++) {
        create(listed.resolve(Integer.toString(i)), 0);
      }
    }
    if (phase == Bench.Phase.SEQ_READ && !Files.exists(stream)) {
      Bench.Operation write = sequentialWrite(stream);
      for (long at = 0; at < SEQUENTIAL_BYTES; at += blockBytes) {
        write.run();
      }
    }
    if (phase == Bench.Phase.SEQ_READ) { // not every cache keeps what was written
      Bench.Operation read = sequentialRead();
      for (long at = 0; at < SEQUENTIAL_BYTES; ) {
        at += read.run();
      }
    }
    endPhase();
  }

  @Override
  public Bench.Operation operation(Bench.Phase phase) throws IOException {
    // Workers are virtual threads, and one that only makes system calls never leaves its carrier.
    workers++;
    scheduler.setParallelism(Math.max(usualCarriers, workers));
    Bench.Operation work = work(phase);
    return () -> {
      while (closed) {
        LockSupport.park(); // an interrupted Bench leaves its workers, which would fail and spin
      }
      return work.run();
    };
  }

  private Bench.Operation work(Bench.Phase phase) throws IOException {
    return switch (phase) {
      case CREATE -> () -> create(newName(), 0);
      case STAT -> this::stat;
      case LISTDIR -> this::list;
      case SMALL_FILE -> () -> create(newName(), SMALL_BYTES);
      case SEQ_WRITE -> sequentialWrite(newName());
      case SEQ_READ -> sequentialRead();
      default -> throw new IllegalArgumentException("not for a directory: " + phase);
    };
  }

  private Path newName() {
    return directory.resolve(Long.toString(names.incrementAndGet()));
  }

  /**
   * On ext4, and so on bricks, and on CephFS the fsync of a new file covers its name. One of the
   * directory as well would be work for them and none for Sand Store.
   */
  private long create(Path path, int bytes) throws IOException {
    try (FileChannel file = FileChannel.open(path, CREATE_NEW, WRITE)) {
      write(file, bytes, 0);
      file.force(true);
    }
    return bytes;
  }

  private void write(FileChannel file, int bytes, long at) throws IOException {
    ByteBuffer rest = content.slice(0, bytes);
    while (rest.hasRemaining()) {
      file.write(rest, at + rest.position());
    }
  }

  private long stat() throws IOException {
    String name = Integer.toString(ThreadLocalRandom.current().nextInt(LISTED));
    Files.readAttributes(listed.resolve(name), BasicFileAttributes.class);
    return 0;
  }

  private long list() throws IOException {
    int size = 0;
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(listed)) {
      for (Path _ : entries) {
        size++;
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    if (size != LISTED) {
      throw new IOException("%d names instead of %d".formatted(size, LISTED));
    }
    return 0;
  }

  /** Fills a file, durably, and begins again at its start. */
  private Bench.Operation sequentialWrite(Path path) throws IOException {
    FileChannel file = FileChannel.open(path, CREATE_NEW, WRITE);
    afterPhase.add(
        () -> {
          try (file) {
            file.force(true); // or the next phase would pay for the rest
          }
        });
    long[] at = {0};
    return () -> {
      write(file, blockBytes, at[0]);
      at[0] = (at[0] + blockBytes) % SEQUENTIAL_BYTES;
      if (at[0] % FORCE_EVERY_BYTES == 0) {
        file.force(true);
      }
      return blockBytes;
    };
  }

  private Bench.Operation sequentialRead() throws IOException {
    FileChannel file = FileChannel.open(stream, READ);
    afterPhase.add(file);
    ByteBuffer buffer = ByteBuffer.allocateDirect(blockBytes);
    long[] at = {0};
    return () -> {
      int read = file.read(buffer.clear(), at[0]);
      if (read <= 0) {
        throw new IOException("the file ends at " + at[0]);
      }
      at[0] = (at[0] + read) % SEQUENTIAL_BYTES;
      return read;
    };
  }

  private void endPhase() throws IOException {
    workers = 0;
    scheduler.setParallelism(usualCarriers);
    while (!afterPhase.isEmpty()) {
      afterPhase.remove().close();
    }
  }

  @Override
  public void close() throws IOException {
    closed = true;
    endPhase(); // what was written goes with the disks
  }
}
