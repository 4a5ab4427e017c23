package io.sandstore.trees;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.EnumSet;
import java.util.Optional;

/** Operations on paths and files in a cluster that several commands need. */
public final class ClusterFiles {

  private ClusterFiles() {}

  /** Returns the attributes of a path, or empty on ENOENT. */
  public static Optional<FileStat> find(SandstoreClient client, String path, boolean followLink)
      throws IOException {
    return Attempts.get(() -> followLink ? client.stat(path) : client.lstat(path), Errno.ENOENT);
  }

  /** Returns true for a directory or a link to one. */
  public static boolean isDirectory(SandstoreClient client, String path) throws IOException {
    Optional<FileStat> stat = find(client, path, true);
    return stat.isPresent() && stat.get().isDirectory();
  }

  /** Returns the attributes of a directory or of a link's target. Fails with ENOTDIR otherwise. */
  public static FileStat requireDirectory(SandstoreClient client, String path) throws IOException {
    FileStat stat = client.stat(path);
    MetadataClient.requireDirectory(path, stat);
    return stat;
  }

  public static void unlinkIfExists(SandstoreClient client, String path) throws IOException {
    Attempts.run(() -> client.unlink(path), Errno.ENOENT);
  }

  public static SandFile openToRead(SandstoreClient client, String path) throws IOException {
    return client.open(path, EnumSet.of(OpenFlag.O_RDONLY), 0);
  }

  public static SandFile openOrCreate(SandstoreClient client, String path) throws IOException {
    return client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), DefaultMode.FILE);
  }
}
