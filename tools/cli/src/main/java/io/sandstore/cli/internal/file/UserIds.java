package io.sandstore.cli.internal.file;

import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Units;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;

/** The uid and gid of a user that is given by name, or as {@code UID[:GID]}. */
record UserIds(int uid, int gid) {
  static UserIds parse(SandstoreClient client, String text) throws IOException {
    if (text.matches("\\d+(:\\d+)?")) {
      String[] ids = text.split(":", -1);
      return new UserIds(id(ids[0]), id(ids[ids.length - 1]));
    }
    Account.User user =
        new AccountBook(client)
            .find(Account.KindCase.USER, text)
            .orElseThrow(() -> new PosixException(Errno.ENOENT, "no such user: " + text))
            .getUser();
    return new UserIds(user.getUid(), user.getGid());
  }

  private static int id(String text) {
    return (int) Units.COUNT.parse("a uid or gid", text, 0, 0xFFFF_FFFEL);
  }
}
