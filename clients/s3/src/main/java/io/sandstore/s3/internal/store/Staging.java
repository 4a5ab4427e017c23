package io.sandstore.s3.internal.store;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.StagedFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Creates the files and directories of unfinished uploads so that they count toward the quotas of
 * their key's directory. Every method first checks {@link #requireAccess}.
 */
public record Staging(ObjectStore store, String bucket, String key) {

  private static final int ATTEMPTS_MAX = 20;
  private static final RandomGenerator RANDOM = new SecureRandom();

  /**
   * Returns an unnamed file for the object's bytes. A user who can enter its directory could read
   * it by its inode, so the successor of a private file is a {@link #privateFile}.
   */
  public SandFile file() throws IOException {
    return replacesPrivateFile()
        ? privateFile()
        : at(directory -> store.client().createUnnamed(directory, ObjectStore.FILE_MODE));
  }

  private boolean replacesPrivateFile() throws IOException {
    for (List<String> names : ObjectName.of(key).candidates()) {
      Optional<FileStat> file =
          Errnos.MISSING
              .or(Errno.EACCES)
              .get(() -> store.client().stat(store.path(bucket, names)))
              .filter(FileStat::isFile);
      if (file.isPresent()) {
        return PrivateCopies.isPrivate(file.get());
      }
    }
    return false;
  }

  /** Returns an unnamed file that only the caller can reach. */
  public SandFile privateFile() throws IOException {
    String directory = store.scratch() + "/" + bucket + "/" + newId();
    mkdir(directory, new StagedFiles(store.client())::mkdir);
    try {
      return store.client().createUnnamed(directory, ObjectStore.FILE_MODE);
    } finally {
      try {
        store.client().rmdir(directory);
      } catch (IOException e) {
        // The sweeper removes it as an abandoned upload.
      }
    }
  }

  /** Creates an upload's directory, and its parents in the caller's scratch directory. */
  public void mkdirForParts(String path) throws IOException {
    mkdir(path, new StagedFiles(store.client())::mkdirForParts);
  }

  private interface Mkdir {
    void mkdir(String path, int mode, long destination) throws IOException;
  }

  private void mkdir(String path, Mkdir staged) throws IOException {
    var _ =
        at(
            directory -> {
              long destination = store.client().stat(directory).inode();
              if (!Errnos.of(Errno.ENOENT).tolerate(() -> staged.mkdir(path, 0755, destination))) {
                store.makeScratch();
                store.mkdirIfMissing(ClusterPaths.parent(path), 0755);
                staged.mkdir(path, 0755, destination);
              }
              return path;
            });
  }

  private interface Creation<T> {
    T in(String directory) throws IOException;
  }

  /** Uses the key's deepest existing directory, which a concurrent delete can remove. */
  private <T> T at(Creation<T> creation) throws IOException {
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      String directory = requireAccess();
      Optional<T> created = Errnos.MISSING.or(Errno.ESTALE).get(() -> creation.in(directory));
      if (created.isPresent()) {
        return created.get();
      }
    }
    throw S3Error.CONFLICT.with(
        "the key's directory is being modified concurrently: retry the request");
  }

  /**
   * Checks write access to the key's deepest existing directory, usually with one request.
   *
   * @return the path of that directory
   * @throws PosixException EACCES
   * @throws S3Exception NoSuchBucket, or an invalid key
   */
  public String requireAccess() throws IOException {
    List<String> names = ObjectName.of(key).path();
    for (int depth = names.size() - 1; depth >= 0; depth--) {
      StringBuilder directory = new StringBuilder(store.path(bucket)).append('/');
      names.subList(0, depth).forEach(name -> directory.append(name).append('/'));
      String path = directory.toString();
      int mode = SandstoreClient.WRITE | SandstoreClient.EXECUTE;
      if (Errnos.of(Errno.ENOENT, Errno.ENOTDIR)
          .tolerate(() -> store.client().access(path, mode))) {
        return path;
      }
    }
    throw S3Exception.noSuchBucket(bucket);
  }

  /**
   * The time comes first, so that the uploads of a key are listed in the order of their creation.
   */
  public static String newId() {
    HexFormat hex = HexFormat.of();
    return hex.toHexDigits(System.currentTimeMillis(), 12)
        + hex.toHexDigits(RANDOM.nextInt(), 4)
        + hex.toHexDigits(RANDOM.nextLong());
  }
}
