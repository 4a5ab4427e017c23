package io.sandstore.cli.internal.file;

import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Units;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Locale;
import java.util.Optional;

/** The uid and gid of a user that is given by name, or as {@code UID[:GID]}. */
public record UserIds(int uid, int gid) {
  public static UserIds parse(SandstoreClient client, String text) throws IOException {
    if (text.matches("\\d+(:\\d+)?")) {
      String[] ids = text.split(":", -1);
      return new UserIds(id(ids[0]), id(ids[ids.length - 1]));
    }
    Account.User user = account(client, Account.KindCase.USER, text).getUser();
    return new UserIds(user.getUid(), user.getGid());
  }

  /** Returns the gid of a group that is given by name or number. */
  static int parseGroup(SandstoreClient client, String text) throws IOException {
    return text.matches("\\d+")
        ? id(text)
        : account(client, Account.KindCase.GROUP, text).getGroup().getGid();
  }

  private static Account account(SandstoreClient client, Account.KindCase kind, String name)
      throws IOException {
    String noun = kind.name().toLowerCase(Locale.ROOT);
    Optional<Account> account;
    try {
      account = new AccountBook(client).find(kind, name);
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES) {
        throw e;
      }
      throw new PosixException(
          Errno.EACCES,
          "cannot look up the %s %s: %s; give its number instead"
              .formatted(noun, name, e.getMessage()));
    }
    String missing = "no such %s: %s; see 'sandstore %s list'".formatted(noun, name, noun);
    return account.orElseThrow(() -> new PosixException(Errno.ENOENT, missing));
  }

  private static int id(String text) {
    return (int) Units.COUNT.parse("a uid or gid", text, 0, 0xFFFF_FFFEL);
  }
}
