package io.sandstore.namespace.internal.state;

import io.sandstore.host.Subject;
import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Semantics;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.GetAccounts;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAccount;
import java.security.MessageDigest;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Users, groups, tokens and keys (decision 50). */
public final class Accounts {

  /** Of all kinds together. */
  public static final int ACCOUNTS_MAX = 10_000;

  private static final int BYTES_MAX = 8 << 10;
  private static final int TREES_MAX = 32;
  private static final int GROUPS_MAX = 64;
  private static final int SECRET_BYTES = 32;
  private static final int PAGE = 100;

  /** Numbers that the cluster chooses lie above it, and above those that machines give. */
  private static final int CHOSEN_ABOVE = 1_000_000;

  /** The sequence skips at most this many IDs to pass one that an account has given up. */
  private static final int SKIPPED_MAX = 100_000;

  /** Files do not advance the sequence beyond this, so that it cannot overflow. */
  private static final int OWNERS_END = 1 << 30;

  /** By kind and name. */
  public final FrozenMap<String, Account> all = new FrozenMap<>(Weights::account);

  /** How many numbers were chosen. None is twice: files of one who went are not the next one's. */
  public int chosen;

  /** The uids of revoked users, except those that {@link #chosen} covers. */
  public final Set<Integer> revokedUids = new TreeSet<>();

  /** An upper bound of all uids and gids, which only saves a scan. Not part of the state. */
  private int highestId;

  /** Refuses what no state can take. */
  public static void check(SetAccount op) {
    Account account = op.getAccount();
    require(account.getKindCase() != KindCase.KIND_NOT_SET, Reason.ACCOUNT_TYPE_MISSING);
    require(account.getSerializedSize() <= BYTES_MAX, Reason.ACCOUNT_TOO_LARGE, BYTES_MAX);
    require(Subject.isName(account.getName()), Reason.ACCOUNT_NAME_INVALID);
    if (op.getRevoke()) {
      return;
    }
    boolean owned = account.hasToken() || account.hasKey();
    require(owned != account.getOwner().isEmpty(), Reason.ACCOUNT_OWNER_INVALID);
    require(account.getGroup().getGid() != -1, Reason.ACCOUNT_GID_RESERVED);
    require(
        !account.hasToken() || account.getToken().getHash().size() == SECRET_BYTES,
        Reason.ACCOUNT_HASH_INVALID);
    if (account.hasUser()) {
      check(account.getUser());
    }
  }

  private static void check(Account.User user) {
    Role role = Role.of(user.getRole()).orElse(Role.NODE);
    require(role != Role.NODE && role != Role.GUEST, Reason.ACCOUNT_ROLE_INVALID);
    require(user.getUid() != -1 && user.getGid() != -1, Reason.ACCOUNT_ID_RESERVED);
    require(user.getCapabilityKey().size() == SECRET_BYTES, Reason.ACCOUNT_KEY_INVALID);
    require(user.getGroupsCount() <= GROUPS_MAX, Reason.TOO_MANY_GROUPS, GROUPS_MAX);
    require(user.getTreesCount() <= TREES_MAX, Reason.TOO_MANY_GRANTS, TREES_MAX);
    require(role.isConfined() || user.getTreesCount() == 0, Reason.GRANT_TO_WRONG_ROLE);
    boolean writes = user.getTreesList().stream().anyMatch(Account.Grant::getWrites);
    require(role == Role.USER || !writes, Reason.GRANT_WRITE_TO_READER);
  }

  private static void require(boolean holds, Reason otherwise, Object... arguments) {
    if (!holds) {
      throw new Refused(Errno.EINVAL, otherwise, arguments);
    }
  }

  private static String key(KindCase kind, String name) {
    return kind.name().toLowerCase(Locale.ROOT) + " " + name;
  }

  private static String key(Account account) {
    return key(account.getKindCase(), account.getName());
  }

  public Optional<Account> find(KindCase kind, String name) {
    return Optional.ofNullable(all.get(key(kind, name)));
  }

  private Account known(KindCase kind, String name) {
    return find(kind, name)
        .orElseThrow(() -> new Refused(Errno.ENOENT, Reason.NO_SUCH_ACCOUNT, key(kind, name)));
  }

  /** The numbers of a user's groups. */
  public List<Integer> groups(Account.User user) {
    return user.getGroupsList().stream()
        .map(name -> known(KindCase.GROUP, name).getGroup().getGid())
        .toList();
  }

  public void keep(Account account) {
    all.put(key(account), account);
    for (int id : ids(account)) {
      highestId = Math.max(highestId, id);
    }
  }

  public Outcome set(SetAccount op, FeatureLevel level) {
    boolean skipUsed = Semantics.of(level).skipsUsedIds();
    Optional<Account> former = find(op.getAccount().getKindCase(), op.getAccount().getName());
    if (op.getRevoke()) {
      revoke(known(op.getAccount().getKindCase(), op.getAccount().getName()));
    } else {
      add(op.getAccount(), skipUsed);
    }
    if (skipUsed) {
      former.ifPresent(this::advancePast);
    }
    int uid = former.map(account -> account.getUser().getUid()).orElse(0);
    if (op.getRevoke()
        && uid != 0
        && !wasGivenOut(uid)
        && Semantics.of(level).remembersRevokedUsers()) {
      revokedUids.add(uid);
    }
    return Outcome.getDefaultInstance();
  }

  /** For a uid that no account has, returns true if it is a revoked user's. */
  public boolean wasGivenOut(int uid) {
    return (uid > CHOSEN_ABOVE && uid - CHOSEN_ABOVE <= chosen) || revokedUids.contains(uid);
  }

  private void add(Account account, boolean skipUsed) {
    Optional<Account> former = find(account.getKindCase(), account.getName());
    if (former.isEmpty() && all.live.size() >= ACCOUNTS_MAX) {
      throw new Refused(Errno.ENOSPC, Reason.TOO_MANY_ACCOUNTS, ACCOUNTS_MAX);
    }
    account.getUser().getGroupsList().forEach(name -> known(KindCase.GROUP, name));
    if (!account.getOwner().isEmpty()) {
      known(KindCase.USER, account.getOwner());
    }
    Account.Builder whole = account.toBuilder();
    Account before = former.orElse(account);
    if (account.hasGroup()) {
      whole
          .getGroupBuilder()
          .setGid(number(account.getGroup().getGid(), before.getGroup().getGid(), skipUsed));
    } else if (account.hasUser()) {
      Account.User was = before.getUser();
      Account.User.Builder user = whole.getUserBuilder();
      user.setUid(number(user.getUid(), was.getUid(), skipUsed));
      user.setGid(
          number(user.getGid(), was.getGid() == 0 ? user.getUid() : was.getGid(), skipUsed));
      user.setCapabilityKey(was.getCapabilityKey()); // what it is writing now goes on
    }
    keep(whole.build());
  }

  private int number(int given, int otherwise, boolean skipUsed) {
    if (given != 0 || otherwise != 0) {
      return given != 0 ? given : otherwise;
    }
    Set<Integer> used = skipUsed && highestId > CHOSEN_ABOVE + chosen ? usedIdsAhead() : Set.of();
    do {
      chosen++;
    } while (used.contains(CHOSEN_ABOVE + chosen));
    return CHOSEN_ABOVE + chosen;
  }

  /** Returns the explicitly given IDs that the sequence has not reached yet. */
  private Set<Integer> usedIdsAhead() {
    Set<Integer> used = new HashSet<>();
    for (Account account : all.live.values()) {
      for (int id : ids(account)) {
        if (id > CHOSEN_ABOVE + chosen) {
          used.add(id);
        }
      }
    }
    return used;
  }

  /** Keeps the IDs of a revoked or replaced account, which may still own files, from reuse. */
  private void advancePast(Account former) {
    for (int id : ids(former)) {
      advancePast(id);
    }
  }

  /** Keeps the uid or gid of a file from being assigned to a new account. */
  void noteOwner(int id) {
    if (id < OWNERS_END) {
      advancePast(id);
    }
  }

  private void advancePast(int id) {
    if (id > CHOSEN_ABOVE + chosen && id - CHOSEN_ABOVE - chosen <= SKIPPED_MAX) {
      chosen = id - CHOSEN_ABOVE;
    }
  }

  private static int[] ids(Account account) {
    Account.User user = account.getUser();
    return new int[] {user.getUid(), user.getGid(), account.getGroup().getGid()};
  }

  private void revoke(Account gone) {
    all.remove(key(gone));
    for (Account other : List.copyOf(all.live.values())) {
      List<String> groups = other.getUser().getGroupsList();
      if (gone.hasUser() && other.getOwner().equals(gone.getName())) {
        all.remove(key(other));
      } else if (gone.hasGroup() && groups.contains(gone.getName())) {
        List<String> left = groups.stream().filter(name -> !name.equals(gone.getName())).toList();
        Account.Builder member = other.toBuilder();
        member.getUserBuilder().clearGroups().addAllGroups(left);
        keep(member.build());
      }
    }
  }

  public Answer answer(GetAccounts op) {
    KindCase kind = op.getLike().getKindCase();
    Answer.Builder answer = Answer.newBuilder();
    if (op.getFollowing()) {
      all.live.tailMap(key(kind, op.getLike().getName()), false).values().stream()
          .takeWhile(account -> account.getKindCase() == kind)
          .limit(PAGE)
          .forEach(answer::addAccounts);
      answer.setMore(answer.getAccountsCount() == PAGE);
    } else {
      Optional<Account> found = find(kind, op.getLike().getName());
      found.ifPresent(answer::addAccounts);
      found.flatMap(one -> find(KindCase.USER, one.getOwner())).ifPresent(answer::addAccounts);
    }
    if (!op.getSecrets()) {
      answer.getAccountsBuilderList().forEach(account -> clearSecrets(account, op.getLike()));
    }
    return answer.build();
  }

  /** A token's hash stays if the query had it, which is how a gateway verifies a token. */
  private static void clearSecrets(Account.Builder account, Account shown) {
    if (account.hasUser()) {
      account.getUserBuilder().clearCapabilityKey();
    } else if (account.hasToken()
        && !MessageDigest.isEqual(
            shown.getToken().getHash().toByteArray(), account.getToken().getHash().toByteArray())) {
      account.getTokenBuilder().clearHash();
    }
  }
}
