package io.sandstore.client.internal.writeback;

import io.sandstore.host.Disk;
import io.sandstore.host.Failures;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.JournalHeader;
import io.sandstore.wire.JournalRecord;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a journal's changes on a local disk until they are committed or rescued. Without a disk it
 * keeps nothing. Thread-safe.
 *
 * <p>If the disk has no space for a rescue, the rescue is postponed, and the journal file remains
 * as it is until then: it has the only durable copy of the data.
 */
public final class JournalStore {

  /**
   * Fewer committed bytes stay in the file until the journal is idle. A truncation costs more than
   * a record, and slows down the next fsync of any file on that disk.
   */
  private static final int SETTLED_BYTES_MAX = 1 << 20;

  private record Rescue(
      String id, List<RescuedFile> files, List<JournalEntry> changes, String reason) {}

  private final Optional<Disk> disk;
  private final Queue<Rescue> postponed = new ConcurrentLinkedQueue<>();
  private final ScopedLock rescuing = new ScopedLock();
  private volatile boolean undecided;

  private final @Nullable JournalFile file;
  private final @Nullable RescueDirectory rescued;
  private final Consumer<String> warnings;
  private final RandomGenerator random;

  /** The number of the last appended change. */
  private volatile long appended;

  private final ScopedLock forcing = new ScopedLock();

  /** The changes up to this number survive a power loss. Guarded by {@link #forcing}. */
  private long forced;

  public JournalStore(Optional<Disk> disk, RandomGenerator random, Consumer<String> warnings) {
    this.disk = disk;
    this.file = disk.map(JournalFile::new).orElse(null);
    this.rescued = disk.map(RescueDirectory::new).orElse(null);
    this.random = random;
    this.warnings = warnings;
  }

  boolean hasDisk() {
    return file != null;
  }

  void warn(String message) {
    warnings.accept(message.replaceAll("\\p{Cc}", "?"));
  }

  /** Returns what an earlier process has left. */
  JournalContents load() throws IOException {
    JournalContents contents = file == null ? JournalContents.EMPTY : file.read();
    if (contents.corrupt() && rescued != null) {
      rescued.storeJournal("%08x".formatted(random.nextInt()));
      warn(
          "the write-back journal is corrupt after %d pending changes, perhaps from a power loss; a copy is in %s"
              .formatted(contents.pending().size(), rescued.location()));
    }
    appended = contents.lastNumber();
    undecided = disk.isPresent() && disk.get().exists(JournalFile.UNDECIDED);
    return contents;
  }

  /** Returns true if the loaded changes must be rescued. See {@link JournalFile#UNDECIDED}. */
  boolean isUndecided() {
    return undecided;
  }

  private interface Operation {
    void run(JournalFile file) throws IOException;
  }

  private boolean succeeds(Operation operation) {
    try {
      if (file != null) {
        operation.run(file);
      }
      return true;
    } catch (IOException e) {
      warn(
          "cannot write the local journal, so changes wait for the cluster: "
              + Failures.describe(e));
      return false;
    }
  }

  /** Starts an empty journal. Returns false if the disk fails or is full. */
  boolean begin(JournalHeader header) {
    return !hasPostponed()
        && succeeds(
            file -> {
              file.begin(header, random.nextInt());
              unmark(file);
            });
  }

  /** Returns false if the disk fails or is full. The change is then not in the journal. */
  boolean append(JournalEntry entry) {
    boolean stored =
        !hasPostponed()
            && !undecided
            && succeeds(file -> file.append(JournalRecord.newBuilder().setEntry(entry).build()));
    appended = stored ? entry.getStep().getNumber() : appended;
    return stored;
  }

  /** If this fails, a successor only resends changes that the cluster skips. */
  void settle(long through, boolean all) {
    if (hasPostponed()) {
      return;
    }
    var _ =
        succeeds(
            file -> {
              if (all
                  && (undecided || file.hasFailed() || file.recordBytes() >= SETTLED_BYTES_MAX)) {
                file.clear();
                unmark(file);
              } else {
                file.append(JournalRecord.newBuilder().setSettled(through).build());
              }
            });
  }

  /** Drops the records of committed changes. Nothing may be pending. */
  void trim() {
    if (file != null && file.recordBytes() > 0 && !hasPostponed()) {
      var _ = succeeds(JournalFile::clear);
    }
  }

  boolean isFull() {
    return file != null && file.isFull() && !hasPostponed();
  }

  boolean hasFailed() {
    return file != null && (file.hasFailed() || hasPostponed());
  }

  /**
   * Returns true once all earlier changes survive a power loss. Concurrent calls share an fsync.
   */
  boolean force() {
    long needed = appended;
    try (var _ = forcing.hold()) {
      long covered = appended;
      if (forced < needed && hasDisk() && succeeds(JournalFile::force) && !hasFailed()) {
        forced = covered;
      }
      return forced >= needed;
    }
  }

  /** Records durably that the oldest pending change and its successors use a conflict name. */
  void recordRename(JournalEntry first) throws IOException {
    decide(JournalRecord.newBuilder().setRenamed(first.getStep().getNumber()), false);
  }

  /**
   * Stores the files of rejected changes that are not safe elsewhere.
   *
   * @param all whether no other change is pending
   * @return a clause that tells the user where the files are
   * @throws IOException if the disk accepts nothing, unless {@code all} is set
   */
  String rescue(
      String id, List<RescuedFile> files, List<JournalEntry> changes, String reason, boolean all)
      throws IOException {
    String where = files.isEmpty() ? "" : "; their data was lost";
    if (rescued != null
        && (!files.isEmpty() || changes.stream().anyMatch(JournalStore::addsName))) {
      try (var _ = rescuing.hold()) {
        rescued.store(id, files, changes, reason);
        where = "; their data is in " + rescued.location();
      } catch (IOException e) {
        mark(all);
        postponed.add(new Rescue(id, files, changes, reason));
        where =
            "; their data stays in the journal until it can be written to %s: %s"
                .formatted(rescued.location(), Failures.describe(e));
      }
    }
    return where;
  }

  boolean hasPostponed() {
    return !postponed.isEmpty();
  }

  /** Repeats the rescues that the disk has rejected. */
  void retryRescues() {
    try (var _ = rescuing.hold()) {
      for (Rescue next; rescued != null && (next = postponed.peek()) != null; postponed.remove()) {
        rescued.store(next.id, next.files, next.changes, next.reason);
        warn(
            "the data of %d operations is in %s"
                .formatted(next.changes.size(), rescued.location()));
      }
    } catch (IOException stillFull) {
      // The loss was reported with its cause.
    }
  }

  /**
   * Creates the file {@link JournalFile#UNDECIDED}.
   *
   * @param optional whether no later change will be committed, so that sending again is safe too
   */
  private void mark(boolean optional) throws IOException {
    try {
      if (!undecided && disk.isPresent()) {
        disk.get().open(JournalFile.UNDECIDED, true).close();
        disk.get().forceDirectory("");
        undecided = true;
      }
    } catch (IOException e) {
      if (!optional) {
        throw e;
      }
    }
  }

  private void unmark(JournalFile emptied) throws IOException {
    if (undecided && disk.isPresent()) {
      emptied.force();
      disk.get().delete(JournalFile.UNDECIDED);
      disk.get().forceDirectory("");
      undecided = false;
    }
  }

  /**
   * Records durably that changes will not be committed.
   *
   * @param all as for {@link #rescue}
   */
  void recordRescue(List<JournalEntry> changes, boolean all) throws IOException {
    JournalRecord.Builder record = JournalRecord.newBuilder();
    changes.forEach(change -> record.getRescuedBuilder().addNumbers(change.getStep().getNumber()));
    decide(record, all);
  }

  private static boolean addsName(JournalEntry change) {
    return change.getStep().hasSymlink() || change.getStep().hasMkdir();
  }

  private void decide(JournalRecord.Builder record, boolean last) throws IOException {
    if (undecided || hasPostponed() || !succeeds(file -> file.append(record.build()))) {
      mark(last);
    } else {
      var _ = succeeds(JournalFile::force);
    }
  }

  void close() {
    var _ = succeeds(JournalFile::close);
  }
}
