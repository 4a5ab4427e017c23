package io.sandstore.client;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Mkdir;
import java.io.IOException;
import java.util.Optional;

/**
 * Lets a gateway keep unfinished files away from their destination while they count toward its
 * quotas. With a user's certificate they count where they are, and a prepaid copy is an ordinary
 * one. Thread-safe.
 */
public final class StagedFiles {

  private final MetadataClient metadata;

  public StagedFiles(SandstoreClient client) {
    this.metadata = client.metadata();
  }

  /**
   * Creates a directory that counts, with its contents, toward the quotas of another one.
   *
   * @param destination the inode of that directory; ESTALE if it has been removed
   */
  public void mkdir(String path, int mode, long destination) throws IOException {
    mkdir(path, mode, destination, false);
  }

  /**
   * Like {@link #mkdir}, for the parts of one upload. The directory needs room for one file.
   * Neither it nor the regular files in it count toward a file limit.
   */
  public void mkdirForParts(String path, int mode, long destination) throws IOException {
    mkdir(path, mode, destination, true);
  }

  private void mkdir(String path, int mode, long destination, boolean forParts) throws IOException {
    Mkdir.Builder op =
        Mkdir.newBuilder()
            .setLocation(MetadataClient.location(path))
            .setMode(metadata.applyUmask(mode))
            .setQuotaOf(destination)
            .setForParts(forParts);
    if (!Attempts.run(() -> metadata.mutate(Command.newBuilder().setMkdir(op)), Errno.EACCES)) {
      metadata.mutate(Command.newBuilder().setMkdir(op.clearQuotaOf().clearForParts()));
    }
  }

  /**
   * Copies the start of a file to an offset in another, even if that exceeds a quota. The source
   * must count toward the same quotas, and the caller must then delete one of the two.
   *
   * @return the number of bytes copied
   */
  public static long copyPrepaid(SandFile source, SandFile target, long offset, long length)
      throws IOException {
    Optional<Long> copied =
        Attempts.get(() -> target.copyFrom(source, 0, offset, length, true), Errno.EACCES);
    return copied.isPresent() ? copied.get() : target.copyFrom(source, 0, offset, length);
  }
}
