package io.sandstore.client;

import com.google.protobuf.ByteString;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadDirectory;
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

  private final SandstoreClient client;
  private final Attributes attributes;

  /**
   * Some entries of a directory.
   *
   * @param more there are some behind the last of these
   */
  public record Page(List<DirectoryEntry> entries, boolean more) {}

  FrozenTree(SandstoreClient client, Attributes attributes) {
    this.client = client;
    this.attributes = attributes;
  }

  long inode() {
    return attributes.getInode();
  }

  /** The cluster that it is in: numbers of blocks mean something there, and for ever the same. */
  public String clusterId() {
    return client.clusterClient().clusterId();
  }

  /** The directory itself, with its extended attributes. */
  public DirectoryEntry root() throws IOException {
    DirectoryEntry.Builder root = DirectoryEntry.newBuilder().setAttributes(attributes);
    ExtendedAttributes xattrs = client.inode(inode()).xattrs();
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
    Answer answer = client.ask(Query.newBuilder().setReadDirectory(op));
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
      Answer answer = client.ask(Query.newBuilder().setLayout(rest));
      whole.addAllExtents(answer.getExtentsList());
      more = answer.getMore();
    }
    return whole.build();
  }

  /**
   * All bytes of the block that an extent lies in, checked. A block that no node can give just now,
   * since those that have it are away, is asked for until the client's time for a call is up.
   */
  public byte[] block(Extent extent) throws IOException {
    Deadline deadline = client.deadline();
    try {
      while (true) {
        try {
          return fetch(extent, deadline);
        } catch (PosixException e) {
          if (e.errno() != Errno.ENOENT) {
            throw e;
          }
          client.directory(inode()).readdir("", 1); // ESTALE if all of it is gone
          if (deadline.passed()) {
            throw new PosixException(Errno.EIO, "no node that answers has " + e.getMessage());
          }
          client.clock().sleep(RETRY);
        }
      }
    } catch (InterruptedException e) {
      throw SandstoreClient.interrupted(e);
    }
  }

  private byte[] fetch(Extent extent, Deadline deadline) throws IOException, InterruptedException {
    byte[] bytes = new byte[extent.getBlockLength()];
    ReadBlock whole =
        ReadBlock.newBuilder()
            .setBlock(extent.getBlock())
            .setLength(bytes.length)
            .setUnchecked(bytes.length >= SandFile.UNCHECKED_BYTES)
            .build();
    try (Frame answer = client.clusterClient().fetch(whole, extent.getHoldersList(), deadline)) {
      ClusterClient.asked(answer, whole).get(bytes);
      return bytes;
    }
  }

  /** The cluster forgets it. */
  @Override
  public void close() {
    client.forget(this);
  }
}
