package io.sandstore.client;

import com.google.protobuf.ByteString;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Token;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.GetAccounts;
import io.sandstore.wire.Query;
import io.sandstore.wire.SetAccount;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A cluster's users, groups, tokens and keys: 10,000 in all (ENOSPC). For admins (EACCES), from
 * feature level 9 on (EPROTO). What is added replaces that of its kind and name. Thread-safe.
 */
public final class AccountBook {

  /** As whom a user counts where the cluster is too old to know any. */
  private static final Identity NOBODY = Identity.of(65534, 65534);

  private final SandstoreClient client;
  private final SecureRandom random = new SecureRandom();

  public AccountBook(SandstoreClient client) {
    this.client = client;
  }

  /**
   * @throws PosixException ENOENT if one of its groups is not there
   */
  public void addUser(String name, Account.User.Builder user) throws IOException {
    byte[] key = new byte[32];
    random.nextBytes(key);
    add(like(KindCase.USER, name).setUser(user.setCapabilityKey(ByteString.copyFrom(key))));
  }

  /** A role in the directory that has this path now, for {@link #addUser}. */
  public Account.Grant tree(String path, boolean writes) throws IOException {
    FileStat top = client.stat(path);
    if (!top.isDirectory()) {
      throw new PosixException(Errno.ENOTDIR, path + " is not a directory");
    }
    return Account.Grant.newBuilder()
        .setDirectory(top.inode())
        .setWrites(writes)
        .setPath(path)
        .build();
  }

  /**
   * @param gid 0: the one it has, or one of the cluster's choice
   */
  public void addGroup(String name, int gid) throws IOException {
    add(like(KindCase.GROUP, name).setGroup(Account.Group.newBuilder().setGid(gid)));
  }

  /** A new token of a user. Nobody can tell it again. */
  public Token addToken(String user, Instant until) throws IOException {
    Token token = Token.create(random);
    Account.Builder account = like(KindCase.TOKEN, token.name()).setOwner(user);
    account
        .getTokenBuilder()
        .setHash(ByteString.copyFrom(token.hash()))
        .setUntilMs(until.toEpochMilli());
    add(account);
    return token;
  }

  /**
   * @param under the gateways' own key, of whose secret this one's is computed
   */
  public void addKey(String name, String user, String under) throws IOException {
    add(like(KindCase.KEY, name).setOwner(user).setKey(Account.Key.newBuilder().setUnder(under)));
  }

  private void add(Account.Builder account) throws IOException {
    client
        .metadata()
        .mutate(Command.newBuilder().setSetAccount(SetAccount.newBuilder().setAccount(account)));
  }

  /**
   * Half a second after it no node takes it any more. A user's tokens and keys go with it.
   *
   * @throws PosixException ENOENT
   */
  public void revoke(KindCase kind, String name) throws IOException {
    SetAccount.Builder op = SetAccount.newBuilder().setAccount(like(kind, name)).setRevoke(true);
    client.metadata().mutate(Command.newBuilder().setSetAccount(op));
  }

  public Optional<Account> find(KindCase kind, String name) throws IOException {
    return ask(kind, name, false).getAccountsList().stream().findFirst();
  }

  /**
   * Returns the user of a token, unless it is invalid, expired or revoked. Nodes of release 0.5.0
   * confirm none.
   */
  public Optional<String> userOf(Token token) throws IOException {
    ByteString hash = ByteString.copyFrom(token.hash());
    Account.Builder shown = like(KindCase.TOKEN, token.name());
    shown.getTokenBuilder().setHash(hash);
    Query.Builder query =
        Query.newBuilder().setGetAccounts(GetAccounts.newBuilder().setLike(shown));
    return client.metadata().query(query).getAccountsList().stream()
        .filter(account -> account.getToken().getHash().equals(hash))
        .filter(account -> account.getToken().getUntilMs() >= client.host.clock().millis())
        .map(Account::getOwner)
        .findFirst();
  }

  /** All of a kind, by their names, without secrets. */
  public List<Account> list(KindCase kind) throws IOException {
    List<Account> all = new ArrayList<>();
    Answer page;
    do {
      page = ask(kind, all.isEmpty() ? "" : all.getLast().getName(), true);
      all.addAll(page.getAccountsList());
    } while (page.getMore());
    return all;
  }

  /**
   * The client on behalf of a user, as {@link SandstoreClient#as} is of a number.
   *
   * @param scratch number of a directory in which its role counts, whatever its trees; 0: none
   */
  public SandstoreClient as(String user, long scratch) {
    Credentials named = NOBODY.credentials().toBuilder().setUser(user).setScratch(scratch).build();
    return new SandstoreClient(client, NOBODY, named);
  }

  private Answer ask(KindCase kind, String name, boolean following) throws IOException {
    GetAccounts.Builder op = GetAccounts.newBuilder().setLike(like(kind, name));
    return client.metadata().query(Query.newBuilder().setGetAccounts(op.setFollowing(following)));
  }

  private static Account.Builder like(KindCase kind, String name) {
    Account.Builder account = Account.newBuilder().setName(name);
    return switch (kind) {
      case USER -> account.setUser(Account.User.getDefaultInstance());
      case GROUP -> account.setGroup(Account.Group.getDefaultInstance());
      case TOKEN -> account.setToken(Account.Token.getDefaultInstance());
      case KEY -> account.setKey(Account.Key.getDefaultInstance());
      case KIND_NOT_SET -> account;
    };
  }
}
