package io.sandstore.block;

import io.sandstore.block.SegmentBlockStore.Adopted;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BackgroundBudget.Work;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves block files into segments, in bounded steps. It deletes a file only when an intact copy is
 * durable in a segment. The remaining files are its only durable state. One thread calls {@link
 * #step}; the other methods are thread-safe.
 */
final class FileMover {

  private static final Logger log = LoggerFactory.getLogger(FileMover.class);
  private static final int SHARDS = 256;
  private static final long STEP_BYTES = 64 << 20;
  private static final Duration STEP_LIMIT = Duration.ofSeconds(1);

  /** The blocks of one batch are on the heap together, and share an fsync. */
  private static final long BATCH_BYTES = 4 << 20;

  /** A smaller block counts as this much, since its file has to be opened and deleted. */
  private static final int BLOCK_BYTES_MIN = 16 << 10;

  /** The pause before corrupt files are read again, or a full disk is tried again. */
  static final Duration RETRY = Duration.ofSeconds(10);

  private final Host host;
  private final FileBlockStore files;
  private final SegmentBlockStore segments;

  /**
   * Keeps a batch from restoring a block that was deleted after it was read. Also, the file store
   * counts a block twice if two threads delete it.
   */
  private final ReentrantLock deleting = new ReentrantLock();

  private final Deque<Long> listed = new ArrayDeque<>();
  private int nextShard;
  private Deadline resumeAt;
  private volatile BackgroundBudget budget;
  private volatile LongConsumer repair = _ -> {};

  FileMover(Host host, FileBlockStore files, SegmentBlockStore segments) {
    this.host = host;
    this.files = files;
    this.segments = segments;
    this.budget = new BackgroundBudget(host.clock());
    this.resumeAt = host.clock().deadline(Duration.ZERO);
  }

  void whenCorrupt(LongConsumer receiver) {
    repair = receiver;
  }

  void useBudget(BackgroundBudget shared) {
    budget = shared;
  }

  boolean isDone() {
    return files.count() == 0;
  }

  void deleteFile(long id) throws IOException {
    deleting.lock();
    try {
      files.delete(id);
    } finally {
      deleting.unlock();
    }
  }

  void step() throws IOException {
    Deadline limit = host.clock().deadline(STEP_LIMIT);
    try {
      for (long moved = 0; moved < STEP_BYTES && !isDone() && resumeAt.passed(); ) {
        Optional<BackgroundBudget.Turn> turn = budget.tryBegin(Work.MOVE, limit);
        if (turn.isEmpty()) {
          return;
        }
        try (var _ = turn.get()) {
          moved += moveBatch();
        }
        if (isDone()) {
          log.info("all block files have moved into segments");
        }
      }
    } catch (IOException e) {
      resumeAt = host.clock().deadline(RETRY);
      throw e;
    }
  }

  /** Returns the bytes that the batch counts as. */
  private long moveBatch() throws IOException {
    List<Adopted> batch = new ArrayList<>();
    List<Long> obsolete = new ArrayList<>();
    long bytes = 0;
    while (bytes < BATCH_BYTES && listMore()) {
      long id = listed.removeFirst();
      int length = 0;
      try {
        Optional<Adopted> block = read(id);
        block.ifPresent(batch::add);
        length = block.map(found -> found.payload().length()).orElse(0);
        obsolete.add(id);
      } catch (CorruptBlockException e) {
        if (segments.isStaged(id)) {
          segments.makeDurable(id); // A crash tore the file, and the log has supplied the block.
        }
        if (segments.isWhole(id)) {
          obsolete.add(id);
        } else {
          repair.accept(id); // The new copy goes to a segment, and the next pass deletes the file.
        }
      }
      bytes += Math.max(BLOCK_BYTES_MIN, length);
    }
    deleting.lock();
    try {
      segments.adopt(batch.stream().filter(block -> files.has(block.id())).toList());
    } finally {
      deleting.unlock();
    }
    for (long id : obsolete) {
      deleteFile(id);
    }
    return bytes;
  }

  /** Returns false at the end of a pass over all files. */
  private boolean listMore() throws IOException {
    while (listed.isEmpty() && nextShard < SHARDS) {
      listed.addAll(files.kept(nextShard++));
    }
    if (listed.isEmpty()) {
      nextShard = 0;
      resumeAt = host.clock().deadline(RETRY);
    }
    return !listed.isEmpty();
  }

  /** Reads and verifies a file; empty if it was deleted. */
  private Optional<Adopted> read(long id) throws IOException {
    Optional<StoredBlock> found = files.open(id);
    if (found.isEmpty()) {
      return Optional.empty();
    }
    try (StoredBlock block = found.get()) {
      return Optional.of(new Adopted(id, block.payload(host)));
    }
  }
}
