package io.sandstore.cli.internal.transfer;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.KeptXattrs;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Sets the attributes of a copy whose path exists already, and warns if that widens access. */
final class Replacement {
  /** The mode of a temporary file until it has its final group. */
  static final int PRIVATE = 0600;

  private static final int STICKY = 01000;

  private Replacement() {}

  /**
   * Renames a complete temporary file to its target. It takes the old file's owner, group and mode
   * unless the given attributes set them, and its {@link KeptXattrs}.
   */
  static void commit(
      SandstoreClient client,
      String temporary,
      String target,
      @Nullable FileStat old,
      AttributeChange attributes)
      throws IOException {
    AttributeChange change = attributes;
    if (old != null) {
      for (Map.Entry<String, byte[]> xattr : KeptXattrs.of(client.xattrs(target)).entrySet()) {
        client.xattrs(temporary).set(xattr.getKey(), xattr.getValue());
      }
      int mode = attributes.mode().orElse(old.mode() & 0777);
      if (attributes.gid().isEmpty() && !keepGroup(client, temporary, old)) {
        int everyone = mode >> 3 & mode & 7;
        mode = (mode & ~077) | everyone << 3 | everyone;
      }
      change = attributes.withMode(mode);
    }
    client.setattr(temporary, change);
    client.rename(temporary, target);
    warnIfWider(target, old, change);
  }

  /** Changes the attributes of a file or directory that stays. */
  static void update(SandstoreClient client, String path, AttributeChange attributes)
      throws IOException {
    FileStat old = client.stat(path);
    client.setattr(path, attributes);
    warnIfWider(path, old, attributes);
  }

  /**
   * Sets the old owner and group, or only the group. Returns false if the caller may do neither.
   */
  private static boolean keepGroup(SandstoreClient client, String path, FileStat old)
      throws IOException {
    AttributeChange group = AttributeChange.NONE.withGid(old.gid());
    AttributeChange both = group.withUid(old.uid());
    return Attempts.run(() -> client.setattr(path, both), Errno.EPERM)
        || Attempts.run(() -> client.setattr(path, group), Errno.EPERM);
  }

  private static void warnIfWider(String path, @Nullable FileStat old, AttributeChange change) {
    if (old == null) {
      return;
    }
    int mode = change.mode().orElse(old.mode());
    if ((mode & ~old.mode() & 077) != 0
        || (old.isDirectory() && (old.mode() & ~mode & STICKY) != 0)) {
      System.err.printf(
          "warning: %s had mode %03o and now has the source's wider mode %03o%n",
          Escapes.value(path), old.mode(), mode);
    }
  }
}
