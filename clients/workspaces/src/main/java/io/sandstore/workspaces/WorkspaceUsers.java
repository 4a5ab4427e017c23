package io.sandstore.workspaces;

import io.sandstore.client.AccountBook;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import java.io.IOException;
import java.util.List;

/** The users that were created for a workspace. Each has a uid of its own, with a quota. */
public final class WorkspaceUsers {
  public static final String PREFIX = "workspace.";

  private WorkspaceUsers() {}

  /**
   * Call this before any user is revoked. If it is a workspace's, removes its quota, which nothing
   * could find later, unless that still limits another user.
   */
  public static void releaseQuota(SandstoreClient client, String name) throws IOException {
    if (!name.startsWith(PREFIX)) {
      return;
    }
    List<Account> all = new AccountBook(client).list(KindCase.USER);
    for (Account account : all) {
      int uid = account.getUser().getUid();
      if (account.getName().equals(name)
          && all.stream().filter(other -> other.getUser().getUid() == uid).count() == 1) {
        new Quotas(client).setForUser(uid, Quotas.UNLIMITED, Quotas.UNLIMITED);
      }
    }
  }
}
