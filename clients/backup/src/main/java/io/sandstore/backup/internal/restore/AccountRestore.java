package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Adds the groups, users and S3 keys of a backup to a cluster, never with more access than before.
 */
public final class AccountRestore {

  /** A cluster assigns IDs in sequence, starting above this one. */
  static final int ASSIGNED_ABOVE = 1_000_000;

  /** Higher IDs are taken to be an administrator's choice, which the sequence will not reach. */
  private static final int ASSIGNED_MAX = ASSIGNED_ABOVE + 100_000;

  private static final String PROBE_GROUP = "sandstore-restore-probe";

  private record Directory(long inode, TreePath path) {}

  private final AccountBook book;
  private final boolean overwrite;
  private final RestoreLog log;
  private final List<Account> accounts;
  private final Map<String, Account> existing = new HashMap<>();
  private final Set<Long> granted = new HashSet<>();

  /** The restored directories that have a grant, by their inode in the backup. */
  private final Map<Long, Directory> directories = new HashMap<>();

  /** The accounts of the cluster that the backup does not have, by their {@link #id}. */
  private final Map<String, String> takenIds = new HashMap<>();

  /** The labels of the accounts that match the backup. */
  private final Set<String> restored = new HashSet<>();

  private int highestId;

  /** Reads the cluster's accounts, which fails unless the caller is an admin. */
  public AccountRestore(AccountBook book, Manifest manifest, boolean overwrite, RestoreLog log)
      throws IOException {
    this.book = book;
    this.overwrite = overwrite;
    this.log = log;
    this.accounts = manifest.tree().getAccounts().getAccountsList();
    for (KindCase kind : List.of(KindCase.GROUP, KindCase.USER, KindCase.KEY)) {
      book.list(kind).forEach(account -> existing.put(label(account), account));
    }
    for (Account account : accounts) {
      account.getUser().getTreesList().forEach(grant -> granted.add(grant.getDirectory()));
      addId(account.getUser().getUid());
      addId(account.getUser().getGid());
      addId(account.getGroup().getGid());
    }
    Set<String> inBackup = new HashSet<>();
    accounts.forEach(account -> inBackup.add(label(account) + " " + id(account)));
    existing.forEach(
        (label, account) -> {
          if (!inBackup.contains(label + " " + id(account))) {
            takenIds.put(id(account), label);
          }
        });
  }

  /** Returns the accounts that the cluster will have after {@link #run}. */
  public List<Account> outcome() {
    Map<String, Account> after = new HashMap<>(existing);
    for (Account stored : accounts) {
      if (!takenIds.containsKey(id(stored)) && (overwrite || !after.containsKey(label(stored)))) {
        after.put(label(stored), stored);
      }
    }
    return List.copyOf(after.values());
  }

  /** Records the owner and group of an entry. */
  public void found(Entry entry) {
    addId(entry.metadata().getAttributes().getUid());
    addId(entry.metadata().getAttributes().getGid());
  }

  private void addId(int id) {
    if (id <= ASSIGNED_MAX) {
      highestId = Math.max(highestId, id);
    }
  }

  /** Records where a directory of the backup was restored. */
  public void created(Entry directory, long inode, TreePath path) {
    if (granted.contains(directory.inode())) {
      directories.put(directory.inode(), new Directory(inode, path));
    }
  }

  /** Returns true, after {@link #run}, if a uid belongs to a user that is not the backup's. */
  public boolean isForeign(int uid) {
    return takenIds.containsKey("uid " + Integer.toUnsignedString(uid));
  }

  /** Returns, after {@link #run}, a client for the only user with a uid, if that was restored. */
  Optional<SandstoreClient> actingAs(int uid) {
    List<Account> users =
        accounts.stream().filter(each -> each.hasUser() && each.getUser().getUid() == uid).toList();
    return users.size() == 1 && restored.contains(label(users.getFirst()))
        ? Optional.of(book.as(users.getFirst().getName(), 0))
        : Optional.empty();
  }

  static String label(Account account) {
    return account.getKindCase().name().toLowerCase(Locale.ROOT) + " " + account.getName();
  }

  /** Returns "uid N" or "gid N", or the label of an account that has no ID. */
  private static String id(Account account) {
    if (account.hasUser()) {
      return "uid " + Integer.toUnsignedString(account.getUser().getUid());
    }
    return account.hasGroup()
        ? "gid " + Integer.toUnsignedString(account.getGroup().getGid())
        : label(account);
  }

  /** Restores the accounts and returns how many now match the backup. */
  public int run() throws IOException {
    skipUsedIds();
    for (Account stored : accounts) {
      try {
        String owner = takenIds.get(id(stored));
        if (owner != null) {
          throw new PosixException(Errno.EEXIST, id(stored) + " belongs to " + owner);
        }
        requireDependencies(stored);
        add(stored.hasUser() ? withRestoredGrants(stored) : stored);
        restored.add(label(stored));
      } catch (PosixException e) {
        log.failOrThrow(label(stored), e);
      }
    }
    return restored.size();
  }

  /** A key or membership must not attach to an unrelated account that has the same name. */
  private void requireDependencies(Account account) throws PosixException {
    List<String> needed =
        account.hasKey()
            ? List.of("user " + account.getOwner())
            : account.getUser().getGroupsList().stream().map(group -> "group " + group).toList();
    for (String label : needed) {
      if (!restored.contains(label)) {
        throw new PosixException(Errno.EEXIST, "needs " + label + ", which was not restored");
      }
    }
  }

  /**
   * Points a user's grants at the restored directories. A grant without a directory stays, with
   * inode 0: a user without any grant would have access to the whole cluster.
   */
  private Account withRestoredGrants(Account user) {
    Account current = existing.getOrDefault(label(user), Account.getDefaultInstance());
    Account.Builder mapped = user.toBuilder();
    for (Account.Grant.Builder grant : mapped.getUserBuilder().getTreesBuilderList()) {
      Directory directory = directories.get(grant.getDirectory());
      long inode;
      if (directory != null) {
        inode = directory.inode;
        grant.setPath(directory.path.toString());
      } else {
        inode =
            current.getUser().getTreesList().stream()
                .filter(g -> g.getPath().equals(grant.getPath()))
                .filter(g -> g.getWrites() == grant.getWrites())
                .mapToLong(Account.Grant::getDirectory)
                .findFirst()
                .orElse(0);
      }
      grant.setDirectory(inode);
      if (inode == 0) {
        log.warn(
            "%s: the grant on %s has no effect, because that directory was not restored"
                .formatted(label(user), grant.getPath()));
      }
    }
    return mapped.build();
  }

  private void add(Account account) throws IOException {
    Account current = existing.get(label(account));
    if (account.equals(current)) {
      return;
    }
    if (current != null && !overwrite) {
      throw new PosixException(
          Errno.EEXIST, "exists with other settings; use --overwrite to replace it");
    }
    switch (account.getKindCase()) {
      case GROUP -> book.addGroup(account.getName(), account.getGroup().getGid());
      case USER -> book.addUser(account.getName(), account.getUser().toBuilder());
      case KEY -> book.addKey(account.getName(), account.getOwner(), account.getKey().getUnder());
      case TOKEN, KIND_NOT_SET ->
          throw new PosixException(Errno.EOPNOTSUPP, "unsupported kind of account");
    }
  }

  /**
   * Advances the cluster's ID sequence past the IDs in the backup. Otherwise the next new user
   * would get the ID of a restored one, and own that user's files. The only way to advance the
   * sequence is to draw from it.
   */
  private void skipUsedIds() throws IOException {
    int drawn = ASSIGNED_ABOVE;
    while (drawn < highestId) {
      book.addGroup(PROBE_GROUP, 0);
      drawn = book.find(KindCase.GROUP, PROBE_GROUP).map(a -> a.getGroup().getGid()).orElse(drawn);
      book.revoke(KindCase.GROUP, PROBE_GROUP);
    }
  }
}
