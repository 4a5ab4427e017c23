package io.sandstore.backup;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.FileStat;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Creates the small files of a restore in batch writes. A batch requests their attributes too, and
 * its result shows which files still need some.
 */
final class RestoreBatches {

  private static final int FILE_BYTES_MAX = 256 << 10;

  /** Each takes up to 12 MiB of memory. */
  private static final int BATCHES_IN_FLIGHT = 4;

  /** The cluster's limit for a new file. */
  private static final int XATTRS_MAX = 16;

  private static final int XATTR_BYTES_MAX = 8 << 10;
  private static final int SET_GROUP_ID = 02000;

  /** A file whose name does not exist. Its methods are called from several threads. */
  interface Item {
    Entry entry();

    EntryWriter.Location location();

    /**
     * Reports that a batch has created the file. It is not called for a file that cannot be read or
     * whose batch was rejected.
     *
     * @param missing the attributes that remain to be set, or null
     */
    void created(long inode, @Nullable DirectoryEntry missing);
  }

  private final SandstoreClient client;
  private final FileData data;
  private final int parallel;

  RestoreBatches(SandstoreClient client, FileData data, int parallel) {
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
    long bytes = 0;
    for (Item file : files) {
      bytes += file.entry().size();
      if (groups.isEmpty()
          || groups.getLast().size() == BatchWriter.FILES_MAX
          || bytes > BatchWriter.BYTES_MAX) {
        groups.add(new ArrayList<>());
        bytes = file.entry().size();
      }
      groups.getLast().add(file);
    }
    Parallel.untilFailure(Math.min(parallel, BATCHES_IN_FLIGHT), groups, this::createGroup);
  }

  private void createGroup(List<Item> group) throws IOException {
    Map<StoredRange, byte[]> readAhead = readAhead(group);
    BatchWriter batch = new BatchWriter(client);
    List<Item> added = new ArrayList<>();
    for (Item item : group) {
      NewFile file;
      try {
        file = newFile(item, data.read(item.entry(), readAhead));
      } catch (DamagedBackupException e) {
        continue; // The error recurs and is reported when the file is restored on its own.
      }
      if (!batch.fits(file)) {
        commit(batch, added);
      }
      if (batch.fits(file)) {
        batch.add(file);
        added.add(item);
      }
    }
    commit(batch, added);
  }

  private Map<StoredRange, byte[]> readAhead(List<Item> group) throws IOException {
    try {
      return data.readAhead(
          group.stream().map(Item::entry).toList(), Math.ceilDiv(parallel, BATCHES_IN_FLIGHT));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the restore was interrupted");
    }
  }

  private static NewFile newFile(Item item, byte[] bytes) {
    EntryWriter.Location at = item.location();
    DirectoryEntry entry = item.entry().metadata();
    NewFile file = NewFile.in(at.directory(), at.name(), bytes).exclusive();
    if (!fitsXattrs(entry)) {
      return file.withMode(0600); // Without its times, a resumed restore sees it as incomplete.
    }
    for (Xattr xattr : entry.getXattrsList()) {
      file = file.withXattr(xattr.getName(), xattr.getValue().toByteArray());
    }
    FileStat wanted = FromWire.stat(entry.getAttributes());
    FileStat directory = at.parent().before();
    // Set-ID bits, and access for a group that the directory imposes, wait for the right owner.
    boolean otherGroup = (directory.mode() & SET_GROUP_ID) != 0 && directory.gid() != wanted.gid();
    return file.withMode(wanted.mode() & (otherGroup ? 0700 : 0777))
        .withOwner(wanted.uid(), wanted.gid())
        .withAtime(wanted.atime())
        .withMtime(wanted.mtime());
  }

  private static boolean fitsXattrs(DirectoryEntry entry) {
    long bytes = 0;
    for (Xattr xattr : entry.getXattrsList()) {
      if (!xattr.getName().startsWith("user.") || xattr.getName().equals(RestoreMarker.XATTR)) {
        return false;
      }
      bytes += xattr.getSerializedSize();
    }
    return entry.getXattrsCount() <= XATTRS_MAX && bytes <= XATTR_BYTES_MAX;
  }

  private static void commit(BatchWriter batch, List<Item> added) throws IOException {
    List<FileStat> created = tryCommit(batch);
    for (int i = 0; i < created.size(); i++) {
      FileStat file = created.get(i);
      added.get(i).created(file.inode(), missing(file, added.get(i).entry().metadata()));
    }
    added.clear();
  }

  private static @Nullable DirectoryEntry missing(FileStat created, DirectoryEntry entry) {
    if (!fitsXattrs(entry)) {
      return entry;
    }
    return EntryWriter.hasAttributes(created, FromWire.stat(entry.getAttributes()))
        ? null
        : entry.toBuilder().clearXattrs().build();
  }

  /** Returns no files if the batch was rejected. */
  private static List<FileStat> tryCommit(BatchWriter batch) throws IOException {
    try {
      return batch.commit();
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
