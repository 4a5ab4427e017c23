package io.sandstore.client;

import io.sandstore.wire.Command;
import io.sandstore.wire.Mkdir;
import java.io.IOException;

/**
 * Lets a gateway keep unfinished files away from their destination while they count toward its
 * quotas. A user's own connection gets EACCES. Thread-safe.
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
    Mkdir.Builder op =
        Mkdir.newBuilder()
            .setLocation(MetadataClient.location(path))
            .setMode(metadata.applyUmask(mode))
            .setQuotaOf(destination);
    metadata.mutate(Command.newBuilder().setMkdir(op));
  }

  /**
   * Copies the start of a file to an offset in another, even if that exceeds a quota. The source
   * must count toward the same quotas, and the caller must then delete one of the two.
   *
   * @return the number of bytes copied
   */
  public static long copyPrepaid(SandFile source, SandFile target, long offset, long length)
      throws IOException {
    return target.copyFrom(source, 0, offset, length, true);
  }
}
