package io.sandstore.s3.internal.store;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * The buckets as a user of the cluster sees them. All is done on its behalf, so that the cluster
 * decides and the gateway has no rules of its own.
 */
public final class UserStores {

  /** Beside the buckets, with a directory for each who uploads, by its number. */
  private static final String DIRECTORY = ".s3-users";

  private final ObjectStore own;
  private final AccountBook accounts;

  public UserStores(ObjectStore own) {
    this.own = own;
    this.accounts = new AccountBook(own.client());
  }

  /** Returns the view for all but uploads. The empty user stands for the gateway's own keys. */
  public ObjectStore of(String user) {
    return user.isEmpty() ? own : new ObjectStore(accounts.as(user, 0), own.root());
  }

  public Optional<Account.User> find(String user) throws IOException {
    return accounts.find(Account.KindCase.USER, user).map(Account::getUser);
  }

  public Account.User require(String user) throws IOException {
    return find(user).orElseThrow(() -> S3Error.INVALID_ACCESS_KEY.with("unknown access key"));
  }

  /** With a place of its own for what is no object yet. */
  public ObjectStore forUploads(String name) throws IOException {
    if (name.isEmpty()) {
      return own;
    }
    Account.User user = require(name);
    if (!user.getRole().equals("user")) {
      return of(name); // which may use the gateway's place, or none
    }
    FileStat all = directory(own.path(DIRECTORY), 0711);
    if (!all.isDirectory() || all.uid() != 0) {
      throw S3Error.ACCESS_DENIED.with(own.path(DIRECTORY) + " must be a directory owned by root");
    }
    String scratch = own.path(DIRECTORY) + "/" + Integer.toUnsignedString(user.getUid());
    FileStat its = directory(scratch, 0700);
    if (its.uid() != user.getUid()) {
      own.client().lsetattr(scratch, AttributeChange.NONE.withOwner(user.getUid(), user.getGid()));
    }
    return new ObjectStore(accounts.as(name, its.inode()), own.root(), scratch);
  }

  /** Those who may have left an upload. */
  public List<String> uploaders() throws IOException {
    if (own.files().find(own.path(DIRECTORY)).isEmpty()) {
      return List.of();
    }
    return accounts.list(Account.KindCase.KEY).stream().map(Account::getOwner).distinct().toList();
  }

  /** Made if nothing has its name. A link is not followed. */
  private FileStat directory(String path, int mode) throws IOException {
    Optional<FileStat> found = own.directories().lstat(path);
    if (found.isPresent()) {
      return found.get();
    }
    own.mkdirIfMissing(path, mode);
    return own.client().lstat(path);
  }
}
