package io.sandstore.client;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.io.HandleReader;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Layout;
import io.sandstore.wire.ListSnapshots;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.TreeRecord;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads all metadata and the blocks of a snapshot, a {@link FrozenTree} or a live directory, as a
 * backup does. Needs root (EPERM) . Thread-safe.
 */
public final class TreeReader {

  private static final Duration RETRY = Duration.ofMillis(100);
  private static final Duration RETRIES_AFTER_LOSS = Duration.ofSeconds(1);

  private final Clock clock;
  private final ClusterClient cluster;
  private final MetadataClient metadata;
  private final long root;
  private final boolean retries;
  private volatile boolean blockWasLost;

  /**
   * @param root the inode of the top directory
   */
  public TreeReader(SandstoreClient client, long root) {
    this(client.host.clock(), client.cluster, client.metadata(), root, true);
  }

  TreeReader(
      Clock clock, ClusterClient cluster, MetadataClient metadata, long root, boolean retries) {
    this.clock = clock;
    this.cluster = cluster;
    this.metadata = metadata;
    this.root = root;
    this.retries = retries;
  }

  /**
   * Returns a reader that fails with EIO as soon as no node has a block. Compaction may have moved
   * the bytes, which {@link #reload} finds sooner than retries would end.
   */
  public TreeReader withoutRetries() {
    return new TreeReader(clock, cluster, metadata, root, false);
  }

  /** Returns the top directory with its extended attributes. */
  public DirectoryEntry root() throws IOException {
    ReadDirectory.Builder op = contents(root).setLimit(1);
    Answer answer = metadata.query(Query.newBuilder().setReadDirectory(op));
    DirectoryEntry.Builder top = DirectoryEntry.newBuilder().setAttributes(answer.getAttributes());
    ExtendedAttributes xattrs = ExtendedAttributes.of(metadata, root);
    for (String name : xattrs.list()) {
      top.addXattrs(
          Xattr.newBuilder().setName(name).setValue(ByteString.copyFrom(xattrs.get(name))));
    }
    return top.build();
  }

  /** Returns the records of the top directory's snapshots, without sizes. */
  public List<TreeRecord> snapshots() throws IOException {
    List<TreeRecord> all = new ArrayList<>();
    var op = ListSnapshots.newBuilder().setDirectory(location(root)).setWithoutSizes(true);
    Answer page;
    do {
      op.setAfter(all.isEmpty() ? "" : all.getLast().getName());
      page = metadata.query(Query.newBuilder().setListSnapshots(op));
      all.addAll(page.getTreesList());
    } while (page.getMore());
    return all;
  }

  /** Deletes a snapshot of the top directory, wherever that has moved. */
  public void deleteSnapshot(String name) throws IOException {
    var op = DeleteSnapshot.newBuilder().setDirectory(location(root)).setName(name);
    metadata.mutate(Command.newBuilder().setDeleteSnapshot(op));
  }

  /**
   * Returns the next entries of a directory in the order of their names' bytes, with all extents
   * and extended attributes.
   *
   * @param after the last name of the previous page, or empty
   * @param since the root inode of an older snapshot of the same directory, to mark the entries
   *     that are unchanged since then; or 0
   */
  public FrozenTree.Page list(long directory, String after, long since) throws IOException {
    return list(directory, after, since, 0);
  }

  /**
   * @param limit the most entries to return, or 0 for a full page
   */
  public FrozenTree.Page list(long directory, String after, long since, int limit)
      throws IOException {
    return list(contents(directory).setAfter(after).setSince(since).setLimit(limit));
  }

  /** Like {@link #list}, but faster: it omits extents, link targets and extended attributes. */
  public FrozenTree.Page outline(long directory, String after, long since) throws IOException {
    return list(contents(directory).clearContents().setAfter(after).setSince(since));
  }

  private FrozenTree.Page list(ReadDirectory.Builder op) throws IOException {
    Answer answer = metadata.query(Query.newBuilder().setReadDirectory(op));
    List<DirectoryEntry> entries = new ArrayList<>();
    for (DirectoryEntry entry : answer.getEntriesList()) {
      entries.add(entry.getMoreExtents() ? withRemainingExtents(entry.toBuilder()) : entry);
    }
    return new FrozenTree.Page(entries, answer.getMore());
  }

  private static ReadDirectory.Builder contents(long directory) {
    return ReadDirectory.newBuilder().setLocation(location(directory)).setContents(true);
  }

  /**
   * Returns a regular file's entry with its current attributes and extents.
   *
   * @throws PosixException ESTALE if the file no longer exists
   */
  public DirectoryEntry reload(DirectoryEntry file) throws IOException {
    return withRemainingExtents(file.toBuilder().clearExtents());
  }

  /** Extents can change between two queries, so they are clipped to each other and to the size. */
  private DirectoryEntry withRemainingExtents(DirectoryEntry.Builder file) throws IOException {
    List<Extent> extents = new ArrayList<>(file.getExtentsList());
    Answer answer;
    do {
      Layout.Builder rest =
          Layout.newBuilder()
              .setInode(file.getAttributes().getInode())
              .setOffset(extents.isEmpty() ? 0 : end(extents.getLast()))
              .setLength(Long.MAX_VALUE);
      answer = metadata.query(Query.newBuilder().setLayout(rest));
      extents.addAll(answer.getExtentsList());
    } while (answer.getMore());
    file.clearExtents().clearMoreExtents().setAttributes(answer.getAttributes());
    long covered = 0;
    for (Extent extent : extents) {
      long start = Math.max(covered, extent.getOffset());
      long end = Math.min(end(extent), answer.getAttributes().getSize());
      if (start < end) {
        file.addExtents(
            extent.toBuilder()
                .setOffset(start)
                .setLength((int) (end - start))
                .setBlockOffset(extent.getBlockOffset() + (int) (start - extent.getOffset())));
        covered = end;
      }
    }
    return file.build();
  }

  private static long end(Extent extent) {
    return extent.getOffset() + extent.getLength();
  }

  /**
   * Reads and verifies a range of the block that contains an extent. If no node has the block, the
   * read is retried until the client's timeout. After one such failure, reads retry for a second
   * only, so that many lost blocks do not each cost a timeout.
   *
   * @param offset the start of the range in the block
   * @throws PosixException EIO if the cluster responds but cannot supply the range. Its cause is
   *     ETIMEDOUT if a node that may have the range is unresponsive
   */
  public byte[] read(Extent extent, int offset, int length) throws IOException {
    return retrying(extent, deadline -> fetch(extent, offset, length, deadline));
  }

  /**
   * Returns the CRC32C of the bytes that {@link #read} would return, and fails like it. Nodes since
   * release 0.3.0 compute it without sending the bytes.
   */
  public int checksum(Extent extent, int offset, int length) throws IOException {
    ReadBlock range = range(extent, offset, length).build();
    return retrying(extent, deadline -> cluster.checksum(range, extent.getHoldersList(), deadline));
  }

  private interface BlockRequest<T> {
    T send(Deadline deadline) throws IOException, InterruptedException;
  }

  private <T> T retrying(Extent extent, BlockRequest<T> request) throws IOException {
    Deadline deadline = cluster.deadline();
    Deadline lastRetry = blockWasLost ? clock.deadline(RETRIES_AFTER_LOSS) : deadline;
    try {
      while (true) {
        try {
          return request.send(deadline);
        } catch (PosixException e) {
          if (e.errno() != Errno.ENOENT && e.errno() != Errno.ETIMEDOUT) {
            throw e;
          }
          // Fails if the tree was deleted or the cluster is unreachable.
          metadata.readdir(location(root), "", 1);
          if (!retries || lastRetry.passed() || e.errno() == Errno.ETIMEDOUT) {
            blockWasLost = true;
            PosixException unreadable =
                new PosixException(
                    Errno.EIO,
                    "cannot read block %d from any node: %s"
                        .formatted(extent.getBlock(), e.getMessage()));
            unreadable.initCause(e);
            throw unreadable;
          }
          clock.sleep(RETRY);
        }
      }
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  private static ReadBlock.Builder range(Extent extent, int offset, int length) {
    return ReadBlock.newBuilder().setBlock(extent.getBlock()).setOffset(offset).setLength(length);
  }

  private byte[] fetch(Extent extent, int offset, int length, Deadline deadline)
      throws IOException, InterruptedException {
    ReadBlock range =
        range(extent, offset, length)
            .setUnchecked(length >= HandleReader.CLIENT_VERIFIED_BYTES)
            .build();
    try (Frame answer = cluster.fetchFromCluster(range, extent.getHoldersList(), deadline)) {
      byte[] bytes = new byte[length];
      ClusterClient.asked(answer, range).get(bytes);
      return bytes;
    }
  }
}
