package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.ScopedLock;
import io.sandstore.host.Disk;
import io.sandstore.host.Failures;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.JournalHeader;
import io.sandstore.wire.JournalRecord;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a journal's changes on a local disk until they are committed or rescued. Without a disk it
 * keeps nothing. Thread-safe.
 */
public final class JournalStore {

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
    return contents;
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
    return succeeds(file -> file.begin(header, random.nextInt()));
  }

  /** Returns false if the disk fails or is full. The change is then not in the journal. */
  boolean append(JournalEntry entry) {
    boolean stored =
        succeeds(file -> file.append(JournalRecord.newBuilder().setEntry(entry).build()));
    appended = stored ? entry.getStep().getNumber() : appended;
    return stored;
  }

  /** If this fails, a successor only resends changes that the cluster skips. */
  void settle(long through, boolean all) {
    var _ =
        succeeds(
            all
                ? JournalFile::clear
                : file -> file.append(JournalRecord.newBuilder().setSettled(through).build()));
  }

  boolean isFull() {
    return file != null && file.isFull();
  }

  boolean hasFailed() {
    return file != null && file.hasFailed();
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
    decide(JournalRecord.newBuilder().setRenamed(first.getStep().getNumber()));
  }

  /**
   * Stores the files of rejected changes that are not safe elsewhere.
   *
   * @return a clause that tells the user where the files are
   */
  String rescue(String id, List<RescuedFile> files, List<JournalEntry> changes, String reason)
      throws IOException {
    String where = files.isEmpty() ? "" : "; their data was lost";
    if (rescued != null
        && (!files.isEmpty() || changes.stream().anyMatch(JournalStore::addsName))) {
      rescued.store(id, files, changes, reason);
      where = "; their data is in " + rescued.location();
    }
    return where;
  }

  /** Records durably that changes will not be committed. */
  void recordRescue(List<JournalEntry> changes) throws IOException {
    JournalRecord.Builder record = JournalRecord.newBuilder();
    changes.forEach(change -> record.getRescuedBuilder().addNumbers(change.getStep().getNumber()));
    decide(record);
  }

  private static boolean addsName(JournalEntry change) {
    return change.getStep().hasSymlink() || change.getStep().hasMkdir();
  }

  private void decide(JournalRecord.Builder record) throws IOException {
    if (file != null) {
      file.append(record.build());
      var _ = succeeds(JournalFile::force);
    }
  }

  void close() {
    var _ = succeeds(JournalFile::close);
  }
}
