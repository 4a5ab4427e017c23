package io.sandstore.rocksdb;

import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.DiskCalls;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.SortedStore;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;
import org.rocksdb.RocksDBException;

/**
 * A {@link SortedStore} on RocksDB, without RocksDB's write-ahead log.
 *
 * <p>After a start it reads the checkpoint itself. The first commit makes a working copy, which is
 * discarded after a crash or a failed commit. So RocksDB never recovers a half-written database.
 */
public final class RocksStore implements SortedStore {

  private interface Read<T> {
    T from(Database database) throws RocksDBException;
  }

  private final Host host;
  private final MetadataDirectory directory;
  private final Checkpoints checkpoints;
  private final Tuning tuning;

  /** Guards the directories and the fields below. Taken before {@link #handle}. */
  private final ReentrantLock changing = new ReentrantLock();

  /** Keeps the database open while it is read. */
  private final ReentrantReadWriteLock handle = new ReentrantReadWriteLock();

  private final List<Long> exporting = new ArrayList<>();

  /** A checkpoint that was received and is about to be opened. */
  private long received = NO_CHECKPOINT;

  /** The checkpoint that a restart would open. */
  private long published = NO_CHECKPOINT;

  private long current = NO_CHECKPOINT;
  private @Nullable Database database;
  private volatile boolean closed;

  /** Creates an empty store that takes about {@code cacheBytes} outside the heap. */
  public RocksStore(Host host, MetadataDirectory directory, long cacheBytes) throws IOException {

    this.host = host;
    this.directory = directory;
    this.checkpoints = new Checkpoints(directory.path());
    this.tuning = new Tuning(cacheBytes);
  }

  @Override
  public byte @Nullable [] get(byte[] key) {
    return read(open -> Optional.ofNullable(open.get(key)), Optional.<byte[]>empty()).orElse(null);
  }

  @Override
  public List<Row> scan(byte[] from, byte[] to, int limit) {
    return read(open -> open.scan(from, to, limit, false), List.of());
  }

  @Override
  public List<Row> scanBackward(byte[] from, byte[] to, int limit) {
    return read(open -> open.scan(from, to, limit, true), List.of());
  }

  private <T> T read(Read<T> read, T ifEmpty) {
    handle.readLock().lock();
    try {
      if (closed) {
        throw new IllegalStateException("the metadata store is closed");
      }
      Database open = database;
      return open == null ? ifEmpty : DiskCalls.read(() -> read.from(open));
    } catch (RocksDBException e) {
      throw halt(e);
    } finally {
      handle.readLock().unlock();
    }
  }

  /** After damage, the next start verifies the checkpoint. */
  private IllegalStateException halt(Exception cause) {
    try {
      if (Failure.isDamage(cause)) {
        directory.markDamaged();
      }
    } catch (IOException e) {
      cause.addSuppressed(e);
    }
    host.halt().halt("cannot read the metadata: " + cause.getMessage(), cause);
    return new IllegalStateException("the process was halted", cause);
  }

  @Override
  public long commit(long base, Iterator<Row> changes) throws IOException {
    changing.lock();
    try {
      if (closed || base != current) {
        throw new InterruptedIOException("the metadata was closed or replaced");
      }
      deleteUnused();
      long next = host.random().nextLong(1, Long.MAX_VALUE);
      workingCopy().commit(changes, next, checkpoints.path(next), host.clock());
      checkpoints.forceNames();
      current = next;
      return next;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while writing the metadata", e);
    } catch (RocksDBException | IOException e) {
      if (Failure.isDamage(e)) {
        throw halt(e);
      }
      if (Failure.isShortage(e)) {
        reopen(base);
        throw new NoRoomException("cannot write the metadata: " + e.getMessage(), e);
      }
      throw e instanceof IOException io
          ? io
          : new IOException("cannot write the metadata: " + e.getMessage(), e);
    } finally {
      changing.unlock();
    }
  }

  private Database workingCopy() throws IOException, RocksDBException {
    if (database != null && database.isWritable()) {
      return database;
    }
    checkpoints.checkOut(current);
    Database copy = Database.open(tuning.options, checkpoints.working(), current, true);
    replace(copy);
    return copy;
  }

  private void replace(@Nullable Database next) {
    Database previous = database;
    handle.writeLock().lock();
    try {
      database = next;
    } finally {
      handle.writeLock().unlock();
    }
    if (previous != null) {
      previous.close();
    }
  }

  @Override
  public void open(long checkpoint) throws IOException {
    exclusively(
        () -> {
          reopen(checkpoint);
          published = checkpoint;
        });
  }

  private void reopen(long checkpoint) throws IOException {
    try {
      if (directory.isMarkedDamaged()) { // The damage may have been in the working copy only.
        for (Path table : checkpoints.tables(checkpoint)) {
          Database.verify(tuning.options, table);
        }
        directory.markIntact();
      }
      replace(
          checkpoint == NO_CHECKPOINT
              ? null
              : Database.open(tuning.options, checkpoints.path(checkpoint), checkpoint, false));
      current = checkpoint;
      received = received == checkpoint ? NO_CHECKPOINT : received;
      Checkpoints.delete(checkpoints.working());
    } catch (RocksDBException e) {
      String message = "cannot open the metadata: " + e.getMessage();
      throw Failure.isDamage(e) ? new CorruptLogException(message) : new IOException(message, e);
    }
  }

  private void requireOpen() throws InterruptedIOException {
    if (closed) {
      throw new InterruptedIOException("the metadata store is closed");
    }
  }

  private interface Change {
    void run() throws IOException, RocksDBException;
  }

  private void exclusively(Change change) throws IOException {
    changing.lock();
    try {
      requireOpen();
      change.run();
    } catch (RocksDBException e) {
      if (Failure.isDamage(e)) {
        throw halt(e);
      }
      throw new IOException("cannot verify the metadata: " + e.getMessage(), e);
    } finally {
      changing.unlock();
    }
  }

  @Override
  public void keepOnly(long checkpoint) throws IOException {
    exclusively(
        () -> {
          if (checkpoint == current) {
            published = checkpoint;
            deleteUnused();
          }
        });
  }

  private void deleteUnused() throws IOException {
    Set<Long> kept = new HashSet<>(exporting);
    kept.addAll(List.of(published, current, received));
    checkpoints.deleteAllBut(kept);
  }

  @Override
  public void export(long checkpoint, OutputStream out) throws IOException {
    exclusively(() -> exporting.add(checkpoint));
    try {
      if (!Files.exists(checkpoints.path(checkpoint))) {
        throw new IOException("a newer checkpoint has replaced this one");
      }
      checkpoints.requireSpaceForCopy(checkpoint);
      exclusively(
          () ->
              Database.open(tuning.options, checkpoints.path(checkpoint), checkpoint, false)
                  .close());
      for (Path table : checkpoints.tables(checkpoint)) {
        exclusively(() -> Database.verify(tuning.options, table));
      }
      checkpoints.pack(checkpoint, new DataOutputStream(out));
    } finally {
      exclusively(() -> exporting.remove(Long.valueOf(checkpoint)));
    }
  }

  @Override
  public void receive(long checkpoint, InputStream in) throws IOException {
    exclusively(
        () -> {
          checkpoints.unpack(checkpoint, new DataInputStream(in));
          received = checkpoint == current ? received : checkpoint;
        });
  }

  @Override
  public boolean scrubNext(Duration period) throws IOException {
    AtomicBoolean found = new AtomicBoolean();
    exclusively(
        () ->
            found.set(
                TableScrub.verifyNext(checkpoints.tables(current), host.clock().millis(), period)));
    return found.get();
  }

  @Override
  public void close() {
    changing.lock();
    try {
      closed = true;
      replace(null);
      tuning.close();
    } finally {
      changing.unlock();
    }
  }
}
