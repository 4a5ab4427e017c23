package io.sandstore.integration.upgrade;

import io.sandstore.client.AccountBook;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.util.Map;
import java.util.TreeMap;

/**
 * Describes the files, accounts, snapshots and quotas of a cluster. It also runs on the jars of old
 * releases, so it uses an API only from the feature level that came with it.
 */
final class ClusterListing {

  static final int POSIX_LEVEL = 3;
  static final int ACCOUNTS_LEVEL = 9;
  static final int SNAPSHOTS_LEVEL = 10;

  private ClusterListing() {}

  /** Returns descriptions by key. Only the keys of {@link #files} start with a slash. */
  static Map<String, String> of(SandstoreClient client, int level) throws IOException {
    Map<String, String> listing = files(client, "", level);
    if (level >= ACCOUNTS_LEVEL) {
      addAccounts(client, listing);
    }
    if (level >= SNAPSHOTS_LEVEL) {
      addSnapshotsAndQuotas(client, level, listing);
    }
    return listing;
  }

  /** Describes the trees in a directory, except those of a {@link Load}. The root is "". */
  static Map<String, String> files(SandstoreClient client, String root, int level)
      throws IOException {
    TreeListing trees = new TreeListing(client, root, level >= POSIX_LEVEL);
    for (DirectoryPage.Entry entry : client.readdir(root + "/")) {
      if (!entry.name().startsWith("load")) {
        trees.add("/" + entry.name());
      }
    }
    return new TreeMap<>(trees.descriptions());
  }

  private static void addAccounts(SandstoreClient client, Map<String, String> listing)
      throws IOException {
    AccountBook accounts = new AccountBook(client);
    for (Account group : accounts.list(Account.KindCase.GROUP)) {
      listing.put("group " + group.getName(), "gid=" + group.getGroup().getGid());
    }
    for (Account account : accounts.list(Account.KindCase.USER)) {
      Account.User user = account.getUser();
      listing.put(
          "user " + account.getName(),
          "%s %d:%d groups=%s"
              .formatted(user.getRole(), user.getUid(), user.getGid(), user.getGroupsList()));
      for (Account.Grant grant : user.getTreesList()) {
        listing.put(
            "grant " + account.getName() + " " + grant.getPath(),
            "directory=%d writes=%b".formatted(grant.getDirectory(), grant.getWrites()));
      }
    }
  }

  private static void addSnapshotsAndQuotas(
      SandstoreClient client, int level, Map<String, String> listing) throws IOException {
    for (Snapshots.Snapshot snapshot : new Snapshots(client).list("/data")) {
      String key = "snapshot " + snapshot.name();
      listing.put(key, "created=%s expires=%s".formatted(snapshot.created(), snapshot.expires()));
      files(client, Snapshots.path("/data", snapshot.name()), level)
          .forEach((path, description) -> listing.put(key + " " + path, description));
    }
    for (Quotas.Quota quota : new Quotas(client).list()) {
      listing.put(
          "quota " + (quota.isOfUser() ? "uid " + quota.uid() : quota.path()),
          "bytes=%d/%d files=%d/%d"
              .formatted(quota.bytes(), quota.bytesMax(), quota.files(), quota.filesMax()));
    }
  }
}
