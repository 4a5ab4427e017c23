package io.sandstore.client;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.io.HandleReader;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyTree;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.Rmdir;
import io.sandstore.wire.Xattr;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * A directory with all that is below it, as it was at one moment: whatever others do meanwhile, its
 * names, attributes and bytes stay. It has no name in the cluster, which keeps it, and the room
 * that its files take, until it is closed. A client that the cluster does not hear of for half a
 * minute loses it: then all calls fail with ESTALE. Thread-safe.
 */
public final class FrozenTree implements Closeable {

  private static final Duration RETRY = Duration.ofMillis(100);
  private static final Duration RETRIES_AFTER_LOSS = Duration.ofSeconds(1);

  // Limits on the cluster heap that the copy may use: first attempt, default, and for a large tree.
  private static final long HEAP_BYTES_MIN = 4 << 20;
  private static final long HEAP_BYTES_DEFAULT = 32 << 20;
  private static final long HEAP_BYTES_MAX = 256 << 20;

  private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(2);

  private final Clock clock;
  private final ClusterClient cluster;
  private final MetadataClient metadata;
  private final OpenFileKeeper keeper;
  private final Attributes attributes;
  private volatile boolean blockWasLost;

  /**
   * Some entries of a directory.
   *
   * @param more there are some behind the last of these
   */
  public record Page(List<DirectoryEntry> entries, boolean more) {}

  private FrozenTree(
      Clock clock,
      ClusterClient cluster,
      MetadataClient metadata,
      OpenFileKeeper keeper,
      Attributes attributes) {
    this.clock = clock;
    this.cluster = cluster;
    this.metadata = metadata;
    this.keeper = keeper;
    this.attributes = attributes;
  }

  /** Implements {@link SandstoreClient#freeze}. */
  static FrozenTree freeze(
      Clock clock,
      ClusterClient cluster,
      MetadataClient metadata,
      OpenFileKeeper keeper,
      Location directory,
      boolean large)
      throws IOException {
    CopyTree.Builder op = CopyTree.newBuilder().setLocation(directory);
    // The primary reserves the whole limit while it copies, so start small and raise it on demand.
    for (long bytes = HEAP_BYTES_MIN; ; bytes *= 8) {
      try {
        op.setBytesMax(bytes);
        Attributes root = metadata.mutate(Command.newBuilder().setCopyTree(op)).getAttributes();
        keeper.pin(root.getInode());
        return new FrozenTree(clock, cluster, metadata, keeper, root);
      } catch (PosixException e) {
        if (e.errno() != Errno.E2BIG || bytes >= (large ? HEAP_BYTES_MAX : HEAP_BYTES_DEFAULT)) {
          throw e;
        }
      }
    }
  }

  private long inode() {
    return attributes.getInode();
  }

  /** The cluster that it is in: numbers of blocks mean something there, and for ever the same. */
  public String clusterId() {
    return cluster.clusterId();
  }

  /** The directory itself, with its extended attributes. */
  public DirectoryEntry root() throws IOException {
    DirectoryEntry.Builder root = DirectoryEntry.newBuilder().setAttributes(attributes);
    ExtendedAttributes xattrs = ExtendedAttributes.of(metadata, inode());
    for (String name : xattrs.list()) {
      root.addXattrs(
          Xattr.newBuilder().setName(name).setValue(ByteString.copyFrom(xattrs.get(name))));
    }
    return root.build();
  }

  /**
   * What is in one of its directories, with all that the store keeps of it, in the order of the
   * names' bytes.
   *
   * @param directory by its number in this tree
   * @param after the last name of the page before; empty for the first
   */
  public Page list(long directory, String after) throws IOException {
    ReadDirectory.Builder op =
        ReadDirectory.newBuilder()
            .setLocation(Location.newBuilder().setBase(directory))
            .setAfter(after)
            .setContents(true);
    Answer answer = metadata.query(Query.newBuilder().setReadDirectory(op));
    List<DirectoryEntry> entries = new ArrayList<>();
    for (DirectoryEntry entry : answer.getEntriesList()) {
      entries.add(entry.getMoreExtents() ? withAllExtents(entry) : entry);
    }
    return new Page(entries, answer.getMore());
  }

  private DirectoryEntry withAllExtents(DirectoryEntry entry) throws IOException {
    DirectoryEntry.Builder whole = entry.toBuilder().clearMoreExtents();
    boolean more = true;
    while (more) {
      Extent last = whole.getExtents(whole.getExtentsCount() - 1);
      Layout.Builder rest =
          Layout.newBuilder()
              .setInode(entry.getAttributes().getInode())
              .setOffset(last.getOffset() + last.getLength())
              .setLength(Long.MAX_VALUE);
      Answer answer = metadata.query(Query.newBuilder().setLayout(rest));
      whole.addAllExtents(answer.getExtentsList());
      more = answer.getMore();
    }
    return whole.build();
  }

  /** Reads the whole block that contains an extent. See {@link #read}. */
  public byte[] block(Extent extent) throws IOException {
    return read(extent, 0, extent.getBlockLength());
  }

  /**
   * Reads and verifies a range of the block that contains an extent. If no node has the block, the
   * read is retried until the client's timeout. After one such failure, reads retry for a second
   * only, so that many lost blocks do not each cost a timeout.
   *
   * @param offset the start of the range in the block
   * @throws PosixException EIO if the cluster responds but cannot supply the block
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
    Deadline retries = blockWasLost ? clock.deadline(RETRIES_AFTER_LOSS) : deadline;
    try {
      while (true) {
        try {
          return request.send(deadline);
        } catch (PosixException e) {
          if (e.errno() != Errno.ENOENT && e.errno() != Errno.ETIMEDOUT) {
            throw e;
          }
          // Fails if the copy was released or the cluster is unreachable.
          metadata.readdir(MetadataClient.location(inode()), "", 1);
          if (retries.passed() || e.errno() == Errno.ETIMEDOUT) {
            blockWasLost = true;
            throw new PosixException(
                Errno.EIO,
                "cannot read block %d from any node: %s"
                    .formatted(extent.getBlock(), e.getMessage()));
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
    try (Frame answer = cluster.fetch(range, extent.getHoldersList(), deadline)) {
      byte[] bytes = new byte[length];
      ClusterClient.asked(answer, range).get(bytes);
      return bytes;
    }
  }

  /** Deletes the copy immediately, or after half a minute if the cluster is unreachable. */
  @Override
  public void close() {
    if (keeper.unpin(inode())) {
      Rmdir.Builder op = Rmdir.newBuilder().setLocation(MetadataClient.location(inode()));
      try {
        metadata.mutate(
            Command.newBuilder().setRmdir(op), Session.ANY, clock.deadline(RELEASE_TIMEOUT));
      } catch (IOException e) {
        // The inode is no longer retained, so the cluster collects it.
      }
    }
  }
}
