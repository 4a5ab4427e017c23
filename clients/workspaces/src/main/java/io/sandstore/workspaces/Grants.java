package io.sandstore.workspaces;

import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Sharing;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Finds and replaces the grants whose directory has been removed. Such a grant stays in its
 * account, because a user without any is not confined, and because undelete can bring the directory
 * back.
 */
public final class Grants {

  private Grants() {}

  /** Returns the directories of these accounts' grants that no longer exist. */
  public static Set<Long> ended(SandstoreClient client, List<Account> accounts) throws IOException {
    Set<Long> ended = new HashSet<>();
    Set<Long> checked = new HashSet<>();
    OrderedTasks<Optional<Long>> checks =
        OrderedTasks.ofRequests(client.parts().host(), gone -> gone.ifPresent(ended::add));
    for (Account account : accounts) {
      for (Account.Grant grant : account.getUser().getTreesList()) {
        long directory = grant.getDirectory();
        if (checked.add(directory)) {
          checks.add(() -> exists(client, directory) ? Optional.empty() : Optional.of(directory));
        }
      }
    }
    checks.finish();
    return ended;
  }

  private static boolean exists(SandstoreClient client, long directory) throws IOException {
    return Attempts.get(() -> client.inode(directory).stat(), Errno.ESTALE, Errno.ENOENT)
        .filter(stat -> stat.links() > 0)
        .isPresent();
  }

  /**
   * Lets a confined user change a directory, and drops its ended grants. Others need no grant.
   *
   * @return a warning, as from {@link #admit}
   */
  public static Optional<String> add(SandstoreClient client, Account account, String directory)
      throws IOException {
    Account.User user = account.getUser();
    if (user.getTreesCount() > 0) {
      Set<Long> ended = ended(client, List.of(account));
      AccountBook book = new AccountBook(client);
      Account.User.Builder changed = user.toBuilder().clearTrees();
      user.getTreesList().stream()
          .filter(grant -> !ended.contains(grant.getDirectory()))
          .forEach(changed::addTrees);
      book.addUser(account.getName(), changed.addTrees(book.tree(directory, true)));
    }
    return admit(client, account.getName(), directory, true);
  }

  /** Lets a user reach a directory that it was granted. Returns a warning if it cannot. */
  public static Optional<String> admit(
      SandstoreClient client, String user, String directory, boolean writes) throws IOException {
    try {
      return new Sharing(client).admit(directory, user, writes)
          ? Optional.empty()
          : Optional.of(
              "%s is private to another user; to let %s in, run 'sandstore share'"
                  .formatted(directory, user));
    } catch (PosixException e) {
      if (e.errno() != Errno.EEXIST) {
        throw e;
      }
      return Optional.of("%s cannot enter %s yet: %s".formatted(user, directory, e.getMessage()));
    }
  }
}
