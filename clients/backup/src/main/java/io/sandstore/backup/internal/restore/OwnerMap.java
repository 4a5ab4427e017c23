package io.sandstore.backup.internal.restore;

import io.sandstore.client.Sharing;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Account;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Errno;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Translates the owners and groups of a backup into those of a cluster, by the names of their
 * accounts. An ID that the cluster has given to another account becomes root's. Not thread-safe.
 */
public final class OwnerMap {
  private static final int SET_USER_ID = 04000;
  private static final int SET_GROUP_ID = 02000;
  private static final String GROUP = "group ";

  /** The uids or the gids. An account is "user NAME" or "group NAME". */
  private final class Ids {
    final String kind;
    final Map<String, Integer> stored = new HashMap<>();
    final Map<String, Integer> current = new HashMap<>();
    final Map<Integer, Optional<Integer>> resolved = new TreeMap<>();

    Ids(String kind) {
      this.kind = kind;
    }

    /** Returns empty if the ID would give an entry to a stranger. */
    Optional<Integer> translate(int id) {
      return id == 0 ? Optional.of(0) : resolved.computeIfAbsent(id, this::resolve);
    }

    private Optional<Integer> resolve(int id) {
      Set<String> names = namesInBackup(id);
      List<Integer> now =
          names.stream().filter(current::containsKey).map(current::get).distinct().toList();
      if (now.contains(id)) {
        return Optional.of(id);
      } else if (now.size() == 1
          && (isGroup(names) || names.containsAll(holders(current, now.getFirst())))) {
        return Optional.of(now.getFirst());
      }
      boolean free =
          accountsKnown
              ? holders(current, id).isEmpty()
              : sameCluster || (names.isEmpty() && id <= AccountRestore.ASSIGNED_ABOVE);
      return free || (sameCluster && names.isEmpty()) ? Optional.of(id) : Optional.empty();
    }

    /** A gid without a group is known by the users that have it as their primary one. */
    private Set<String> namesInBackup(int id) {
      Set<String> names = holders(stored, id);
      if (isGroup(names)) {
        names.removeIf(name -> !name.startsWith(GROUP));
      }
      return names;
    }

    void report(RestoreLog log) {
      resolved.forEach(
          (id, result) -> {
            if (result.isEmpty()) {
              log.fail(kind + " " + Integer.toUnsignedString(id), conflict(id));
            }
          });
    }

    private PosixException conflict(int id) {
      String before = String.join(", ", namesInBackup(id));
      String holder = accountsKnown ? String.join(", ", holders(current, id)) : "another account";
      return new PosixException(
          Errno.EEXIST,
          "its entries were given to root, because here it %s to %s; %s, and restore again with --overwrite -p"
              .formatted(
                  accountsKnown ? "belongs" : "may belong",
                  holder,
                  before.isEmpty() || !accountsKnown
                      ? "if that is the right owner, pass --numeric-owners"
                      : "add " + before));
    }
  }

  private final boolean sameCluster;
  private final boolean accountsKnown;
  private final Ids uids = new Ids("uid");
  private final Ids gids = new Ids("gid");

  /**
   * @param accounts the users and groups that the cluster has after the restore, if they are known
   */
  public OwnerMap(BackupTree backup, String cluster, Optional<List<Account>> accounts) {
    this.sameCluster = backup.getClusterId().equals(cluster);
    this.accountsKnown = accounts.isPresent();
    List<Account> stored = backup.getAccounts().getAccountsList();
    stored.forEach(account -> index(account, "", uids.stored, gids.stored));
    for (Account account : accounts.orElse(List.of())) {
      // The name of a share's group has an inode number, which means another directory elsewhere.
      boolean unrelated =
          !sameCluster && Sharing.isShareGroup(account.getName()) && !stored.contains(account);
      index(account, unrelated ? " of this cluster" : "", uids.current, gids.current);
    }
  }

  private static void index(
      Account account, String suffix, Map<String, Integer> uids, Map<String, Integer> gids) {
    String label = AccountRestore.label(account) + suffix;
    if (account.hasUser()) {
      uids.put(label, account.getUser().getUid());
      gids.put(label, account.getUser().getGid());
    } else if (account.hasGroup()) {
      gids.put(label, account.getGroup().getGid());
    }
  }

  private static Set<String> holders(Map<String, Integer> ids, int id) {
    return ids.entrySet().stream()
        .filter(entry -> entry.getValue() == id)
        .map(Map.Entry::getKey)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static boolean isGroup(Set<String> names) {
    return names.stream().anyMatch(name -> name.startsWith(GROUP));
  }

  void translate(Attributes.Builder entry) {
    Optional<Integer> uid = uids.translate(entry.getUid());
    Optional<Integer> gid = gids.translate(entry.getGid());
    int mode = uid.isPresent() ? entry.getMode() : entry.getMode() & ~SET_USER_ID;
    entry
        .setUid(uid.orElse(0))
        .setGid(gid.orElse(0))
        .setMode(gid.isPresent() ? mode : ModeLimit.forAnyGroup(mode) & ~SET_GROUP_ID);
  }

  /** Returns true if the cluster lacks a user or group of the backup. */
  public boolean lacksAccounts() {
    return !gids.current.keySet().containsAll(gids.stored.keySet());
  }

  /** Records a failure for each ID whose entries went to root. */
  void report(RestoreLog log) {
    uids.report(log);
    gids.report(log);
  }
}
