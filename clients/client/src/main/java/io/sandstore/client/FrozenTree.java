package io.sandstore.client;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Clock;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyTree;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Location;
import io.sandstore.wire.Rmdir;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * A directory with all that is below it, as it was at one moment: whatever others do meanwhile, its
 * names, attributes and bytes stay. It has no name in the cluster, which keeps it, and the room
 * that its files take, until it is closed. A client that the cluster does not hear of for half a
 * minute loses it: then all calls fail with ESTALE. Thread-safe.
 */
public final class FrozenTree implements Closeable {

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
  private final TreeReader reader;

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
    this.reader = new TreeReader(clock, cluster, metadata, attributes.getInode(), true);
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
    return reader.root();
  }

  /**
   * What is in one of its directories, with all that the store keeps of it, in the order of the
   * names' bytes.
   *
   * @param directory by its number in this tree
   * @param after the last name of the page before; empty for the first
   */
  public Page list(long directory, String after) throws IOException {
    return reader.list(directory, after, 0);
  }

  /** Reads the whole block that contains an extent. See {@link #read}. */
  public byte[] block(Extent extent) throws IOException {
    return read(extent, 0, extent.getBlockLength());
  }

  /** See {@link TreeReader#read}. */
  public byte[] read(Extent extent, int offset, int length) throws IOException {
    return reader.read(extent, offset, length);
  }

  /** See {@link TreeReader#checksum}. */
  public int checksum(Extent extent, int offset, int length) throws IOException {
    return reader.checksum(extent, offset, length);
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
