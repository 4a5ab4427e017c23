package io.sandstore.client.internal.metadata;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.SetAttributes;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Publishes files with {@code Publish.keep}, which a cluster below feature level 10 ignores. There,
 * this class looks up the old file, publishes the new one with no more permissions than that, and
 * then sets its owner and mode.
 */
public final class PermissionKeeper {

  public interface Sender {
    Outcome send(Publish.Builder op) throws IOException;
  }

  private PermissionKeeper() {}

  /** The operation's location must be an absolute path. */
  public static FileStat publish(MetadataClient client, Publish.Builder op, Sender sender)
      throws IOException {
    Optional<FileStat> replaced = replaced(client, op);
    int mode = replaced.map(FileStat::mode).orElse(0) & op.getKeep().getModeMask() & 0777;
    if (replaced.isPresent()) {
      restrict(client, op, mode);
    }
    Outcome outcome = sender.send(op);
    FileStat file = FromWire.stat(outcome.getAttributes());
    if (outcome.getValue() != 0) {
      return file; // The level has risen meanwhile.
    }
    return replaced.isEmpty() ? file : restore(client, file, replaced.get(), mode);
  }

  private static Optional<FileStat> replaced(MetadataClient client, Publish.Builder op)
      throws IOException {
    String path = op.getTo().getPath();
    String other = op.getKeep().getOtherName();
    String otherPath = path.substring(0, path.lastIndexOf('/') + 1) + other;
    for (String candidate : other.isEmpty() ? List.of(path) : List.of(path, otherPath)) {
      Lookup.Builder lookup =
          Lookup.newBuilder().setLocation(MetadataClient.location(candidate)).setNoFollow(true);
      Optional<FileStat> found = Attempts.get(() -> client.lookup(lookup), Errno.ENOENT);
      if (found.isPresent()) {
        return found.filter(FileStat::isFile);
      }
    }
    return Optional.empty();
  }

  /** Limits the new file to what the mode allows whatever the file's group is. */
  private static void restrict(MetadataClient client, Publish.Builder op, int mode)
      throws IOException {
    int everyone = mode >> 3 & mode & 7;
    int mask = 0700 | everyone << 3 | everyone;
    if (op.getInode() == 0) {
      op.setMode(op.getMode() & mask);
      return;
    }
    FileStat stat = client.lookup(Lookup.newBuilder().setInode(op.getInode()));
    if (stat.links() == 0 && (stat.mode() & ~mask) != 0) {
      client.setattr(
          SetAttributes.newBuilder().setInode(op.getInode()),
          AttributeChange.NONE.withMode(stat.mode() & mask));
    }
  }

  /** Only root can restore the owner, and only a member the group. */
  private static FileStat restore(MetadataClient client, FileStat file, FileStat old, int mode)
      throws IOException {
    boolean same = file.mode() == mode && file.uid() == old.uid() && file.gid() == old.gid();
    if (same || file.links() > 1) {
      return file;
    }
    AttributeChange group = AttributeChange.NONE.withMode(mode).withGid(old.gid());
    for (AttributeChange change : List.of(group.withUid(old.uid()), group)) {
      var op = SetAttributes.newBuilder().setInode(file.inode());
      var changed = Attempts.get(() -> client.setattr(op, change), Errno.EPERM, Errno.ESTALE);
      if (changed.isPresent()) {
        return changed.get();
      }
    }
    return file;
  }
}
