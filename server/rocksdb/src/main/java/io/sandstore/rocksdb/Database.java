package io.sandstore.rocksdb;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.replication.SortedStore.Row;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.rocksdb.Checkpoint;
import org.rocksdb.FlushOptions;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
import org.rocksdb.SstFileReader;
import org.rocksdb.Status;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/**
 * One open RocksDB database. Reads may run concurrently with each other and with one writer, but
 * not with {@link #close}.
 */
final class Database implements AutoCloseable {
  /**
   * Its row holds the checkpoint's ID. RocksDB opens a truncated manifest at an earlier state
   * without an error.
   */
  private static final byte[] ID_KEY = {};

  private static final int BATCH_ROWS = 4096;

  /** Longer scans are mostly background work, which must not empty the cache. */
  private static final int CACHED_SCAN_MAX = 256;

  private static final Duration STALL_LIMIT = Duration.ofSeconds(60);
  private static final Duration STALL_PAUSE = Duration.ofMillis(20);

  private final RocksDB db;
  private final boolean writable;

  private Database(RocksDB db, boolean writable) {
    this.db = db;
    this.writable = writable;
  }

  /** Opens a database and checks that it is at a checkpoint. Read-only, it needs no free space. */
  static Database open(Options options, Path directory, long checkpoint, boolean writable)
      throws RocksDBException {
    RocksDB db =
        writable
            ? RocksDB.open(options, directory.toString())
            : RocksDB.openReadOnly(options, directory.toString());
    try {
      byte[] id = db.get(ID_KEY);
      if ((id == null ? 0 : ByteBuffer.wrap(id).getLong()) != checkpoint) {
        throw new RocksDBException(
            new Status(
                Status.Code.Corruption,
                Status.SubCode.None,
                directory + " lacks its last changes"));
      }
      return new Database(db, writable);
    } catch (RocksDBException e) {
      db.close();
      throw e;
    }
  }

  static void verify(Options options, Path table) throws RocksDBException {
    try (SstFileReader reader = new SstFileReader(options)) {
      reader.open(table.toString());
      reader.verifyChecksum();
    }
  }

  boolean isWritable() {
    return writable;
  }

  byte @Nullable [] get(byte[] key) throws RocksDBException {
    return db.get(key);
  }

  List<Row> scan(byte[] from, byte[] to, int limit, boolean backward) throws RocksDBException {
    List<Row> found = new ArrayList<>();
    try (Slice lower = new Slice(from);
        Slice upper = new Slice(to);
        ReadOptions options = new ReadOptions();
        RocksIterator rows =
            db.newIterator(
                options
                    .setIterateLowerBound(lower)
                    .setIterateUpperBound(upper)
                    .setFillCache(limit <= CACHED_SCAN_MAX))) {
      if (backward) {
        rows.seekToLast();
      } else {
        rows.seekToFirst();
      }
      while (rows.isValid()) {
        found.add(new Row(rows.key(), rows.value()));
        if (found.size() == limit) {
          break;
        } else if (backward) {
          rows.prev();
        } else {
          rows.next();
        }
      }
      rows.status(); // Otherwise an error looks like the end of the range.
    }
    return found;
  }

  void commit(Iterator<Row> changes, long id, Path target, Clock clock)
      throws RocksDBException, InterruptedException {
    try (WriteBatch batch = new WriteBatch();
        FlushOptions flush = new FlushOptions();
        Checkpoint checkpoint = Checkpoint.create(db)) {
      batch.put(ID_KEY, ByteBuffer.allocate(Long.BYTES).putLong(id).array());
      do {
        for (int rows = 0; rows < BATCH_ROWS && changes.hasNext(); rows++) {
          Row row = changes.next();
          if (row.value().length == 0) {
            batch.delete(row.key());
          } else {
            batch.put(row.key(), row.value());
          }
        }
        write(batch, clock);
        batch.clear();
      } while (changes.hasNext());
      db.flush(flush.setWaitForFlush(true).setAllowWriteStall(true));
      checkpoint.createCheckpoint(target.toString());
    }
  }

  /** Waits here for compaction to catch up, since RocksDB would wait without a deadline. */
  private void write(WriteBatch batch, Clock clock) throws RocksDBException, InterruptedException {
    Deadline deadline = clock.deadline(STALL_LIMIT);
    while (true) {
      try (WriteOptions options = new WriteOptions()) {
        db.write(options.setDisableWAL(true).setNoSlowdown(true), batch);
        return;
      } catch (RocksDBException e) {
        if (!Failure.isStall(e) || deadline.passed()) {
          throw e;
        }
        clock.sleep(STALL_PAUSE);
      }
    }
  }

  @Override
  public void close() {
    db.close();
  }
}
