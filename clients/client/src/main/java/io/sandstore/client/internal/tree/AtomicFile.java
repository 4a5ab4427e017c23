package io.sandstore.client.internal.tree;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.KeptXattrs;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.NewModes;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Writes a file that gets its name only when its contents and attributes are complete and durable.
 * Until then it has no name, so a killed writer leaves nothing to list.
 *
 * <p>Set the options, then call {@code write}, {@link #publish} or {@link #renameFrom}. A symbolic
 * link at the path is replaced, not followed. Not thread-safe.
 */
public final class AtomicFile {
  /** The mode of a file until it has its final group. */
  public static final int PRIVATE = 0600;

  /** The cluster's limit for one publish command. */
  private static final int PUBLISHED_XATTRS_MAX = 16;

  /** Writes the contents, and leaves the file open. */
  public interface Content {
    void writeTo(SandFile file) throws IOException;
  }

  private final SandstoreClient client;
  private final EntryName at;
  private final Map<String, byte[]> xattrs = new TreeMap<>();
  private WholeFiles files;
  private WholeFiles.Condition condition = WholeFiles.ANYTHING;
  private NewAttributes attributes = NewAttributes.NONE;
  private @Nullable FileStat old;
  private int mode = DefaultMode.FILE;
  private int keptBits = 0777;

  public AtomicFile(SandstoreClient client, String path) {
    this(client, EntryName.of(client, path));
  }

  public AtomicFile(SandstoreClient client, EntryName at) {
    this.client = client;
    this.at = at;
    this.files = new WholeFiles(client);
  }

  /**
   * Sets the mode of a file that replaces none, instead of the {@link DefaultMode}. The client's
   * umask applies.
   */
  public AtomicFile mode(int newMode) {
    mode = newMode;
    return this;
  }

  /** Sets attributes exactly. They take precedence over those of a replaced file. */
  public AtomicFile attributes(AttributeChange change) {
    return attributes(NewAttributes.of(change));
  }

  public AtomicFile attributes(NewAttributes others) {
    attributes = others;
    return this;
  }

  public AtomicFile xattrs(Map<String, byte[]> added) {
    xattrs.putAll(added);
    return this;
  }

  /** Makes the write fail with EEXIST if the path exists. */
  public AtomicFile exclusive() {
    condition = WholeFiles.NOTHING;
    return this;
  }

  /** Makes the write fail unless the path still has this version of a file. */
  public AtomicFile ifUnchanged(FileStat file, long overwrites) {
    files = files.expectingOverwrites(overwrites);
    return ifUnchanged(file);
  }

  /** Likewise, judging by the inode, the size and the modification time. */
  public AtomicFile ifUnchanged(FileStat file) {
    condition = new WholeFiles.Condition.Unchanged(file);
    return this;
  }

  /**
   * Keeps the owner, group, mode and {@link KeptXattrs} of the file at the path. If the caller may
   * not keep the group, no group gains access.
   *
   * @param present ignored unless it is a regular file
   */
  public AtomicFile replacing(@Nullable FileStat present) {
    old = present != null && present.isFile() ? present : null;
    return this;
  }

  /** Limits the mode bits that are kept of a replaced file. */
  public AtomicFile keepingBits(int mask) {
    keptBits = mask;
    return this;
  }

  /** Writes a small file without explicit attributes with one command. */
  public FileStat write(byte[] bytes) throws IOException {
    if (bytes.length <= WholeFiles.PUBLISHED_BYTES_MAX && attributes.equals(NewAttributes.NONE)) {
      Map<String, byte[]> all = allXattrs();
      if (all.size() <= PUBLISHED_XATTRS_MAX) {
        return publisher(old != null).publish(at.location(), bytes, initialMode(), all, condition);
      }
    }
    return write(file -> file.write(ByteBuffer.wrap(bytes)));
  }

  /** Returns the attributes of the new file. */
  public FileStat write(Content content) throws IOException {
    String directory = at.sibling("");
    try (SandFile file =
        directory.isEmpty()
            ? at.directory().createUnnamed(initialMode())
            : client.createUnnamed(directory, initialMode())) {
      content.writeTo(file);
      return publish(file);
    }
  }

  /** Names an unnamed file that has its contents, and leaves it open. */
  public FileStat publish(SandFile file) throws IOException {
    // The cluster keeps the owner, group and mode only together.
    boolean keptByCluster =
        old != null
            && attributes.change().mode().isEmpty()
            && attributes.change().uid().isEmpty()
            && attributes.change().gid().isEmpty();
    prepare(file, keptByCluster ? null : old);
    return publisher(keptByCluster).publish(file, at.location(), Map.of(), condition);
  }

  /**
   * Completes a resumable copy, whose contents have a name of their own. {@link #ifUnchanged} does
   * not apply.
   *
   * @param file open at the path {@code temporary}
   */
  public FileStat renameFrom(String temporary, SandFile file) throws IOException {
    prepare(file, old);
    FileStat complete = file.stat();
    at.directory()
        .rename(temporary, at.directory(), at.path(), condition.equals(WholeFiles.NOTHING));
    return complete;
  }

  private WholeFiles publisher(boolean keepPermissions) {
    return keepPermissions ? files.keepingPermissions(keptBits, "") : files;
  }

  public int initialMode() {
    if (old != null) {
      return PRIVATE;
    }
    return attributes.change().mode().isPresent() ? PRIVATE | (mode & NewModes.BY_DIRECTORY) : mode;
  }

  private Map<String, byte[]> allXattrs() throws IOException {
    Map<String, byte[]> all =
        old == null ? new TreeMap<>() : KeptXattrs.of(at.directory().lxattrs(at.path()));
    all.putAll(xattrs);
    return all;
  }

  private void prepare(SandFile file, @Nullable FileStat replaced) throws IOException {
    file.fsync();
    for (Map.Entry<String, byte[]> xattr : allXattrs().entrySet()) {
      file.xattrs().set(xattr.getKey(), xattr.getValue());
    }
    AttributeChange change = attributes.change();
    if (replaced != null) {
      int kept = attributes.change().mode().orElse(replaced.mode() & keptBits);
      if (attributes.change().gid().isEmpty() && !keepGroup(file, replaced)) {
        kept = ModeLimit.forAnyGroup(kept);
      }
      change = change.withMode(kept);
    }
    attributes.withChange(change).applyTo(file::setattr, file.xattrs());
  }

  /** Sets the old owner and group, or only the group. Returns false if neither is allowed. */
  private static boolean keepGroup(SandFile file, FileStat replaced) throws IOException {
    FileStat created = file.statWhenOpened();
    AttributeChange group = AttributeChange.NONE.withGid(replaced.gid());
    return (created.uid() == replaced.uid() && created.gid() == replaced.gid())
        || Attempts.run(() -> file.setattr(group.withUid(replaced.uid())), Errno.EPERM)
        || Attempts.run(() -> file.setattr(group), Errno.EPERM);
  }
}
