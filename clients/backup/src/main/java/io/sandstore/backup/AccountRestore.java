package io.sandstore.backup;

import io.sandstore.client.AccountBook;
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
import java.util.Set;
import java.util.function.LongUnaryOperator;
import java.util.stream.IntStream;

/**
 * Adds the groups, users and S3 keys of a backup to a cluster, never with more access than before.
 */
final class AccountRestore {

  /** A cluster assigns IDs in sequence, starting above this one. */
  private static final int ASSIGNED_ABOVE = 1_000_000;

  /** Higher IDs are taken to be an administrator's choice, which the sequence will not reach. */
  private static final int ASSIGNED_MAX = ASSIGNED_ABOVE + 100_000;

  private static final String PROBE_GROUP = "sandstore-restore-probe";

  private final AccountBook book;
  private final Manifest manifest;
  private final String target;
  private final boolean overwrite;
  private final RestoreLog log;
  private final List<Account> accounts;
  private final Map<String, Account> existing = new HashMap<>();

  /** Reads the cluster's accounts, which fails unless the caller is an admin. */
  AccountRestore(
      AccountBook book, Manifest manifest, String target, boolean overwrite, RestoreLog log)
      throws IOException {
    this.book = book;
    this.manifest = manifest;
    this.target = target;
    this.overwrite = overwrite;
    this.log = log;
    this.accounts = manifest.tree().getAccounts().getAccountsList();
    for (KindCase kind : List.of(KindCase.GROUP, KindCase.USER, KindCase.KEY)) {
      book.list(kind).forEach(account -> existing.put(label(account), account));
    }
  }

  private static String label(Account account) {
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

  /**
   * Restores the accounts and returns how many now match the backup.
   *
   * @param directories maps a directory of the backup to its restored inode, or to 0
   */
  int run(LongUnaryOperator directories) throws IOException {
    skipUsedIds();
    Set<String> inBackup = new HashSet<>();
    accounts.forEach(account -> inBackup.add(label(account) + " " + id(account)));
    Map<String, String> takenIds = new HashMap<>();
    existing.forEach(
        (label, account) -> {
          if (!inBackup.contains(label + " " + id(account))) {
            takenIds.put(id(account), label);
          }
        });
    Set<String> restored = new HashSet<>();
    for (Account stored : accounts) {
      try {
        String owner = takenIds.get(id(stored));
        if (owner != null) {
          throw new PosixException(Errno.EEXIST, id(stored) + " belongs to " + owner);
        }
        requireDependencies(stored, restored);
        add(stored.hasUser() ? withRestoredGrants(stored, directories) : stored);
        restored.add(label(stored));
      } catch (PosixException e) {
        log.failOrThrow(label(stored), e);
      }
    }
    return restored.size();
  }

  /** A key or membership must not attach to an unrelated account that has the same name. */
  private static void requireDependencies(Account account, Set<String> restored)
      throws PosixException {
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
  private Account withRestoredGrants(Account user, LongUnaryOperator directories) {
    Account current = existing.getOrDefault(label(user), Account.getDefaultInstance());
    Account.Builder mapped = user.toBuilder();
    for (Account.Grant.Builder grant : mapped.getUserBuilder().getTreesBuilderList()) {
      long inode = directories.applyAsLong(grant.getDirectory());
      if (inode != 0) {
        grant.setPath(Manifest.below(target, manifest.path(grant.getDirectory())));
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
    IntStream ofAccounts =
        accounts.stream()
            .flatMapToInt(
                a ->
                    IntStream.of(
                        a.getUser().getUid(), a.getUser().getGid(), a.getGroup().getGid()));
    IntStream ofFiles =
        manifest.tree().getEntriesList().stream()
            .map(entry -> entry.getEntry().getAttributes())
            .flatMapToInt(a -> IntStream.of(a.getUid(), a.getGid()));
    int highest =
        IntStream.concat(ofAccounts, ofFiles).filter(id -> id <= ASSIGNED_MAX).max().orElse(0);
    int drawn = ASSIGNED_ABOVE;
    while (drawn < highest) {
      book.addGroup(PROBE_GROUP, 0);
      drawn = book.find(KindCase.GROUP, PROBE_GROUP).map(a -> a.getGroup().getGid()).orElse(drawn);
      book.revoke(KindCase.GROUP, PROBE_GROUP);
    }
  }
}
