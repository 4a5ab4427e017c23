package io.sandstore.trees.copy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandInode;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Command;
import io.sandstore.wire.CreateUnnamed;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.EnumSet;

/**
 * An unnamed file that the cluster keeps for a day after its last use.
 *
 * @param earlier the inode of the last attempt with the same path and version, or 0
 */
record PartialUpload(CopyContext context, String path, long inode, long earlier) {
  /** The file is kept while it has this attribute; see {@code CreateUnnamed}. */
  private static final String MARK = "user.sandstore.partial";

  /** Creates one, and releases the caller's earlier one for that path. */
  static PartialUpload create(CopyContext context, String path, int mode, String version)
      throws IOException {
    MetadataClient metadata = context.client().parts().metadata();
    CreateUnnamed.Builder op =
        CreateUnnamed.newBuilder()
            .setDirectory(MetadataClient.location(ClusterPaths.prefix(path)))
            .setMode(metadata.applyUmask(mode))
            .setResumeKey(PartialFiles.hash(ClusterPaths.name(path)))
            .setResumeVersion(PartialFiles.hash(version));
    Outcome created = metadata.mutate(Command.newBuilder().setCreateUnnamed(op));
    return new PartialUpload(context, path, created.getAttributes().getInode(), created.getValue());
  }

  /** Writes and publishes the file. Discards it after an error that a retry would not cure. */
  FileStat complete(AtomicFile.Content content, AtomicFile atomic, boolean keepOnSignal)
      throws IOException {
    try (SandFile out = context.client().open(inode, EnumSet.of(OpenFlag.O_RDWR))) {
      if (!keepOnSignal) {
        context.temporaries().create(path, () -> inode, this::discard);
      }
      try {
        content.writeTo(out);
        return atomic.publish(out);
      } catch (IOException e) {
        if (!Outages.isOutage(e) && !Outages.isStale(e) && !(e instanceof InterruptedIOException)) {
          discard(); // It must not occupy a full disk or quota for a day.
        }
        throw e;
      }
    } finally {
      context.temporaries().forget(path);
    }
  }

  /** Shares the blocks of the earlier attempt, and returns their length. */
  long takeOver(SandFile out) throws IOException {
    IoCall<Long> share =
        () -> {
          try (SandFile partial = context.client().open(earlier, EnumSet.of(OpenFlag.O_RDONLY))) {
            return out.copyFrom(partial, 0, 0, Long.MAX_VALUE);
          }
        };
    return earlier == 0 ? 0 : Attempts.get(share, Errno.EACCES).orElse(0L);
  }

  private void discard() throws IOException {
    SandInode file = context.client().inode(inode);
    Outages.succeeds(
        () -> {
          if (!Attempts.run(() -> file.xattrs().remove(MARK), Errno.EACCES)
              && file.stat().links() == 0) {
            file.setattr(AttributeChange.NONE.withMode(AtomicFile.PRIVATE));
            file.xattrs().remove(MARK);
          }
        });
  }
}
