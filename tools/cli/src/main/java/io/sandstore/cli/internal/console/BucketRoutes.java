package io.sandstore.cli.internal.console;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.bucket.Buckets;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;

/**
 * Lists, creates and deletes buckets by the rules of the S3 gateway.
 *
 * @param root the directory that contains them
 */
record BucketRoutes(SandstoreClient client, String root) {
  private static final int PAGE_BUCKETS = 200;

  record BucketPage(String root, List<FileInfo> entries, boolean more) {}

  void addTo(Routes routes) {
    routes.get("buckets/list", this::list);
    routes.change(
        "buckets/create",
        call -> client.mkdir(ClusterFiles.join(root, name(call)), DefaultMode.PRIVATE_DIRECTORY));
    routes.change("buckets/delete", this::delete);
  }

  private BucketPage list(Call call) throws IOException {
    var found = buckets().page("", call.optional("after"), PAGE_BUCKETS + 1, false);
    List<FileInfo> entries =
        found.stream()
            .limit(PAGE_BUCKETS)
            .map(bucket -> FileInfo.of(ClusterFiles.join(root, bucket.name()), bucket.stat()))
            .toList();
    return new BucketPage(root, entries, found.size() > PAGE_BUCKETS);
  }

  private void delete(Call call) throws IOException {
    try {
      buckets().remove(name(call));
    } catch (S3Exception e) {
      Errno errno = e.error() == S3Error.BUCKET_NOT_EMPTY ? Errno.ENOTEMPTY : Errno.EINVAL;
      throw new PosixException(errno, e.message());
    }
  }

  private Buckets buckets() {
    return new Buckets(new ObjectStore(client, root));
  }

  private static String name(Call call) {
    String name = call.text("name");
    if (!Target.isBucketName(name)) {
      throw new IllegalArgumentException(
          "invalid bucket name '%s': use 3 to 63 lower-case letters, digits, dots and hyphens"
              .formatted(name));
    }
    return name;
  }
}
