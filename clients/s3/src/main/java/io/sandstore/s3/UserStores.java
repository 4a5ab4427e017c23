package io.sandstore.s3;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;

/**
 * The buckets as a user of the cluster sees them. All is done on its behalf, so that the cluster
 * decides and the gateway has no rules of its own.
 */
final class UserStores {

  /** Beside the buckets, with a directory for each who uploads, by its number. */
  private static final String DIRECTORY = ".s3-users";

  private final ObjectStore own;
  private final AccountBook accounts;

  UserStores(ObjectStore own) {
    this.own = own;
    this.accounts = new AccountBook(own.client());
  }

  /** For all but uploads. */
  ObjectStore of(String user) {
    return new ObjectStore(accounts.as(user, 0), own.root());
  }

  /** With a place of its own for what is no object yet. */
  ObjectStore forUploads(String name) throws IOException {
    Account.User user =
        accounts
            .find(Account.KindCase.USER, name)
            .orElseThrow(() -> S3Error.INVALID_ACCESS_KEY.with("unknown access key"))
            .getUser();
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
  List<String> uploaders() throws IOException {
    if (own.files().find(own.path(DIRECTORY)).isEmpty()) {
      return List.of();
    }
    return accounts.list(Account.KindCase.KEY).stream().map(Account::getOwner).distinct().toList();
  }

  /** Made if nothing has its name. A link is not followed. */
  private FileStat directory(String path, int mode) throws IOException {
    SandstoreClient client = own.client();
    try {
      return client.lstat(path);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
    own.mkdirIfMissing(path, mode);
    return client.lstat(path);
  }
}
