package io.sandstore.console;

import io.sandstore.client.AccountBook;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Sharing;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Gives users a directory or bucket, as {@code sandstore share} does. For admins. */
record ShareRoutes(SandstoreClient client) {
  record Member(String name, boolean writes) {}

  /**
   * @param directory its mode may admit further users
   */
  record Shares(FileInfo directory, List<Member> members) {}

  void addTo(Routes routes) {
    Sharing sharing = new Sharing(client);
    routes.get("shares/list", this::list);
    routes.change(
        "shares/set",
        call -> sharing.withUser(call.path(), call.text("user"), call.flag("writes")));
    routes.change("shares/end", call -> sharing.endForUser(call.path(), call.text("user")));
  }

  private Shares list(Call call) throws IOException {
    String path = call.path();
    FileStat directory = client.stat(path);
    AccountBook book = new AccountBook(client);
    List<Member> members = new ArrayList<>();
    for (String name : members(book.list(KindCase.USER), directory)) {
      members.add(new Member(name, mayChange(book, name, path)));
    }
    return new Shares(FileInfo.of(path, directory), members);
  }

  /** Returns the names of those among some users that a directory is shared with. */
  static List<String> members(List<Account> users, FileStat directory) {
    String group = Sharing.groupOf(directory.inode());
    return users.stream()
        .filter(user -> user.getUser().getGroupsList().contains(group))
        .map(Account::getName)
        .toList();
  }

  /** Asks the cluster, which combines the user's role, grants and groups with the modes. */
  static boolean mayChange(AccountBook book, String user, String directory) throws IOException {
    return Attempts.run(
        () -> book.as(user, 0).access(directory, SandstoreClient.WRITE),
        Errno.EACCES,
        Errno.EPERM,
        Errno.EROFS);
  }
}
