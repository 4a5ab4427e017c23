package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.trees.write.FileBatches;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/**
 * Uploads a large file so that a later attempt can continue it. The cluster keeps the partial file
 * for a day without a name. A partial file that an earlier release has left under a name is
 * continued too.
 */
record ResumableUpload(
    CopyContext context, String path, CopySource.Reader in, Rest rest, AtomicFile atomic) {
  interface Rest {
    void write(SandFile out, long start) throws IOException;
  }

  /** Returns empty, and has written nothing, if the file needs an ordinary upload. */
  Optional<FileStat> tryWrite() throws IOException {
    SandstoreClient client = context.client();
    boolean large = in.version().size() > FileBatches.BYTES_MAX;
    if (context.options().resumes()) {
      String partial = PartialFiles.ofUpload(context.options(), path, in.version());
      if (Attempts.run(() -> client.lstat(partial), Errno.ENOENT)) {
        return Optional.of(writeNamed(partial));
      }
    }
    return large ? Optional.of(writeUnnamed()) : Optional.empty();
  }

  private FileStat writeNamed(String partial) throws IOException {
    // Other users can predict the name, so only the caller's own file is continued.
    SandstoreClient client = context.client();
    FileStat found = Attempts.get(() -> client.lstat(partial), Errno.ENOENT).orElse(null);
    if (found != null
        && found.isFile()
        && (found.uid() != client.effectiveIdentity().uid()
            || found.links() > 1
            || (found.mode() & AtomicFile.PRIVATE) != AtomicFile.PRIVATE)) {
      client.unlink(partial);
      found = null;
    }
    Set<OpenFlag> flags =
        found == null
            ? EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_EXCL)
            : EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_NOFOLLOW);
    try (SandFile out = context.client().open(partial, flags, AtomicFile.PRIVATE)) {
      complete(out, out.statWhenOpened().size());
      return atomic.renameFrom(partial, out);
    }
  }

  private FileStat writeUnnamed() throws IOException {
    PartialUpload partial =
        PartialUpload.create(
            context, path, atomic.initialMode(), PartialFiles.version(in.version()));
    return partial.complete(
        out -> complete(out, partial.takeOver(out)), atomic, context.options().resumes());
  }

  private void complete(SandFile out, long size) throws IOException {
    long kept = PartialFiles.verifiedLength(context.client().parts(), out.inode(), in, size);
    if (kept < size) {
      out.truncate(kept);
    }
    rest.write(out, kept);
  }
}
