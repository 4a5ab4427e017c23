package io.sandstore.s3;

import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;

/** Rejects an upload before its data is staged if the caller could not create the object. */
final class WriteAccess {

  private WriteAccess() {}

  /**
   * Checks the deepest existing directory of the key; one request if that is the key's own.
   *
   * @return the path of that directory
   * @throws PosixException EACCES
   * @throws S3Exception NoSuchBucket, or an invalid key
   */
  static String require(ObjectStore store, String bucket, String key) throws IOException {
    List<String> names = ObjectName.of(key).path();
    for (int depth = names.size() - 1; depth >= 0; depth--) {
      StringBuilder directory = new StringBuilder(store.path(bucket)).append('/');
      names.subList(0, depth).forEach(name -> directory.append(name).append('/'));
      try {
        store
            .client()
            .access(directory.toString(), SandstoreClient.WRITE | SandstoreClient.EXECUTE);
        return directory.toString();
      } catch (PosixException e) {
        if (e.errno() != Errno.ENOENT && e.errno() != Errno.ENOTDIR) {
          throw e;
        }
      }
    }
    throw S3Error.NO_SUCH_BUCKET.with("bucket " + bucket + " does not exist");
  }
}
