package io.sandstore.console;

import io.sandstore.client.AccountBook;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.s3.internal.bucket.Buckets;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Lists, creates and deletes buckets by the rules of the S3 gateway.
 *
 * @param root the directory that contains them
 */
record BucketRoutes(SandstoreClient client, String root) {
  private static final int PAGE_BUCKETS = 200;

  /**
   * @param members for each entry, the users that it is shared with; none unless for an admin
   */
  record BucketPage(
      String root, List<FileInfo> entries, boolean more, List<List<String>> members) {}

  void addTo(Routes routes) {
    routes.get("buckets/list", this::list);
    routes.post("buckets/create", this::create);
    routes.change("buckets/delete", this::delete);
  }

  private BucketPage list(Call call) throws IOException {
    var found = buckets().page("", call.optional("after"), PAGE_BUCKETS + 1, false);
    List<Account> users =
        Attempts.get(() -> new AccountBook(client).list(KindCase.USER), Errno.EACCES)
            .orElse(List.of());
    List<FileInfo> entries = new ArrayList<>();
    List<List<String>> members = new ArrayList<>();
    for (var bucket : found.subList(0, Math.min(found.size(), PAGE_BUCKETS))) {
      String path = ClusterPaths.join(root, bucket.name());
      entries.add(FileInfo.of(path, bucket.stat()));
      members.add(ShareRoutes.members(users, bucket.stat()));
    }
    return new BucketPage(root, entries, found.size() > PAGE_BUCKETS, members);
  }

  private Map<String, String> create(Call call) throws IOException {
    String path = ClusterPaths.join(root, name(call));
    client.mkdir(path, DefaultMode.PRIVATE_DIRECTORY);
    return Map.of("path", path);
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
