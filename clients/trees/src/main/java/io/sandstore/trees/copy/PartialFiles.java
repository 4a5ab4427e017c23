package io.sandstore.trees.copy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.io.RangeReader;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Host;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * Identifies and verifies what an interrupted copy has left. A partial file belongs to one version
 * of its source, and only the bytes whose checksums match the source's are kept.
 */
public final class PartialFiles {
  private static final String SYNC_PREFIX = ".sandstore-part-";
  private static final Pattern NAME =
      Pattern.compile("\\.sandstore-(part|get)-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");
  private static final int NAME_HASH_LENGTH = 18;
  private static final int CHUNK_BYTES = 4 << 20;

  private PartialFiles() {}

  /** Returns the ID in the name of a partial file of {@code --resume}, the same in all releases. */
  public static String resumeId(String target, long size, long mtimeMs) {
    return hash(target + '\0' + size + '\0' + mtimeMs);
  }

  /** Returns the path of a named partial file in a cluster. */
  static String ofUpload(CopyOptions options, String target, FileStat source) {
    return options.syncs()
        ? prefix(target) + hash(version(source)).substring(NAME_HASH_LENGTH)
        : ofResume("put", target, source);
  }

  /** Returns the path of a local partial file. */
  static String ofDownload(String target, FileStat source) {
    String id = hash(source.inode() + " " + source.size() + " " + source.mtimeMs());
    return prefix(target) + id.substring(NAME_HASH_LENGTH);
  }

  /** Returns the path that {@code --resume} uses in a cluster, and up to 0.4.0 locally too. */
  static String ofResume(String command, String target, FileStat source) {
    return ClusterPaths.prefix(target)
        + ".sandstore-"
        + command
        + "-"
        + resumeId(target, source.size(), source.mtimeMs());
  }

  /** Returns a random path next to a local file. If a kill leaves it, a later copy removes it. */
  static Path temporary(Host host, Path target) {
    UUID random = new UUID(0, host.random().nextLong());
    return Path.of(prefix(target.toString()) + random.toString().substring(NAME_HASH_LENGTH));
  }

  /** Returns the start of the paths of a target's temporary and partial files. */
  static String prefix(String target) {
    return ClusterPaths.prefix(target)
        + SYNC_PREFIX
        + hash(ClusterPaths.name(target)).substring(0, NAME_HASH_LENGTH);
  }

  static boolean isPartial(CopyEntry entry) {
    return entry.stat().isFile() && hasPartialName(entry.path());
  }

  static boolean hasPartialName(String path) {
    return ClusterPaths.name(path).startsWith(".sandstore-")
        && NAME.matcher(ClusterPaths.name(path)).matches();
  }

  /** Includes the ctime, which no program can set back. */
  static String version(FileStat file) {
    return file.inode()
        + " "
        + file.size()
        + " "
        + file.mtimeMs()
        + " "
        + file.ctimeMs()
        + " "
        + file.ctimeNs();
  }

  static boolean sameVersion(FileStat first, FileStat second) {
    return version(first).equals(version(second));
  }

  static String hash(String text) {
    return UUID.nameUUIDFromBytes(text.getBytes(UTF_8)).toString();
  }

  /**
   * Returns a length, at most {@code limit}, up to which a file in the cluster equals a local one.
   * The nodes compute their checksums, so no data is transferred.
   */
  static long verifiedLength(ClientParts client, long inode, FileBytes.Input local, long limit)
      throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(limit, CHUNK_BYTES));
    ArrayDeque<Extent> extents = new ArrayDeque<>();
    boolean more = true;
    long offset = 0;
    while (offset < limit) {
      if (extents.isEmpty() && more) {
        Layout.Builder rest =
            Layout.newBuilder().setInode(inode).setOffset(offset).setLength(limit - offset);
        Answer layout = client.metadata().query(Query.newBuilder().setLayout(rest));
        extents.addAll(layout.getExtentsList());
        more = layout.getMore();
      }
      long data = extents.isEmpty() ? limit : extents.getFirst().getOffset();
      boolean hole = offset < data;
      long end = hole ? data : data + extents.getFirst().getLength();
      int length = (int) Math.min(Math.min(end, limit) - offset, CHUNK_BYTES);
      if (FileBytes.fill(local, buffer.clear().limit(length), offset) < length
          || !(hole
              ? SparseCopy.isZero(buffer)
              : matches(client, extents.getFirst(), offset, buffer))) {
        break;
      }
      offset += length;
      if (!hole && offset == end) {
        extents.remove();
      }
    }
    return offset;
  }

  private static boolean matches(ClientParts client, Extent extent, long offset, ByteBuffer bytes)
      throws IOException {
    ClusterClient cluster = client.cluster();
    ReadBlock range = RangeReader.range(extent, offset, offset + bytes.limit());
    BlockingCall<Integer> request =
        () -> cluster.checksum(range, extent.getHoldersList(), cluster.deadline());
    return Attempts.get(() -> Waits.interruptibly(request), Errno.ENOENT, Errno.EIO, Errno.EACCES)
        .equals(Optional.of(Crc32c.of(bytes, client.host().telemetry())));
  }
}
