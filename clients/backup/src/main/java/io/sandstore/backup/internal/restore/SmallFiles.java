package io.sandstore.backup.internal.restore;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.restore.RestoredDirectory.Name;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.task.internal.Parallel;
import io.sandstore.trees.write.FileBatches;
import io.sandstore.trees.write.NewEntry;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Passes the small files of a restore to {@link FileBatches}. A batch requests their attributes
 * too, and its result shows which files still need some.
 */
final class SmallFiles {

  private static final int FILE_BYTES_MAX = 256 << 10;

  /** Each takes up to 12 MiB of memory. */
  private static final int BATCHES_IN_FLIGHT = 4;

  private static final int SET_GROUP_ID = 02000;

  /** A file whose name does not exist. Its methods are called from several threads. */
  interface Item {
    Entry entry();

    Name location();

    /**
     * Reports that a batch has created the file. It is not called for a file that cannot be read or
     * that was rejected.
     *
     * @param missing the attributes that remain to be set, or null
     */
    void created(long inode, @Nullable NewAttributes missing);
  }

  private final SandstoreClient client;
  private final FileData data;
  private final Parallel parallel;

  SmallFiles(SandstoreClient client, FileData data, Parallel parallel) {
    this.client = client;
    this.data = data;
    this.parallel = parallel;
  }

  boolean accepts(Entry entry) {
    return entry.metadata().getAttributes().getType() == FileType.REGULAR
        && data.isSmall(entry, FILE_BYTES_MAX);
  }

  /** Creates files that it {@link #accepts}. */
  void create(List<? extends Item> files) throws IOException, InterruptedException {
    List<List<Item>> groups = new ArrayList<>();
    FileBatches<Item> batches = new FileBatches<>(groups::add);
    for (Item file : files) {
      batches.add(file, file.entry().size());
    }
    batches.flush();
    parallel.atMost(BATCHES_IN_FLIGHT).untilFailure(groups, this::createGroup);
  }

  private void createGroup(List<Item> group) throws IOException {
    Map<StoredRange, byte[]> readAhead = readAhead(group);
    List<Item> added = new ArrayList<>();
    List<FileBatches.SmallFile> batch = new ArrayList<>();
    for (Item item : group) {
      try {
        batch.add(new FileBatches.SmallFile(describe(item), data.read(item.entry(), readAhead)));
        added.add(item);
      } catch (DamagedBackupException e) {
        // The error recurs and is reported when the file is restored on its own.
      }
    }
    List<Optional<FileStat>> results = FileBatches.publish(client.parts(), batch);
    for (int i = 0; i < added.size(); i++) {
      Item item = added.get(i);
      NewAttributes wanted = batch.get(i).entry().attributes();
      results
          .get(i)
          .ifPresent(
              file -> item.created(file.inode(), FileBatches.missing(wanted, file).orElse(null)));
    }
  }

  private Map<StoredRange, byte[]> readAhead(List<Item> group) throws IOException {
    try {
      return data.readAhead(
          group.stream().map(Item::entry).toList(),
          parallel.atMost(Math.ceilDiv(parallel.limit(), BATCHES_IN_FLIGHT)));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the restore was interrupted");
    }
  }

  private static NewEntry describe(Item item) {
    Name at = item.location();
    NewAttributes attributes = StoredMetadata.attributes(item.entry().metadata());
    Attributes wanted = item.entry().metadata().getAttributes();
    FileStat directory = at.parent().before();
    // Set-ID bits, and access for a group that the directory imposes, wait for the right owner.
    boolean otherGroup =
        (directory.mode() & SET_GROUP_ID) != 0 && directory.gid() != wanted.getGid();
    boolean unfinished = otherGroup || !FileBatches.canSet(attributes);
    int mode = unfinished ? ExistingEntries.UNFINISHED_FILE : wanted.getMode() & 0777;
    return NewEntry.file(at.inCluster(), mode).with(attributes);
  }
}
