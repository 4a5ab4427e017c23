package io.sandstore.namespace.internal.auth;

import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.UnnamedTrees;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.wire.Account;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A user of the cluster's own, whose program is not believed. Modes count as for anybody, its role
 * and its trees count besides, and that it has opened a file is not taken on trust: numbers of
 * files can be guessed. So a file named by its number is judged at each request, as NFS does it,
 * with the directories above it. Of one request; not thread-safe.
 */
public final class Confined implements Access {

  /** Directories above a file that are looked at: as many as a path can name. */
  private static final int DEPTH_MAX = Tree.PATH_BYTES_MAX / 2;

  private static final int READS = READ | EXECUTE;
  private static final int ALL = READS | WRITE;

  private final NamespaceState namespace;
  private final Checked modes;
  private final int ofRole;

  /** What is allowed at and below directories: those of its trees, and those that were judged. */
  private final Map<Long, Integer> granted = new HashMap<>();

  /** Directories that it has to search to get to its trees. */
  private final Set<Long> ways = new HashSet<>();

  /**
   * @throws Refused EACCES if there is no such user, or it has no business with files
   */
  public static Access of(NamespaceState namespace, Credentials credentials) {
    Account.User user =
        namespace
            .accounts
            .find(Account.KindCase.USER, credentials.getUser())
            .orElseThrow(() -> new Refused(Errno.EACCES, Reason.UNKNOWN_USER))
            .getUser();
    Role role = Role.of(user.getRole()).orElseThrow();
    if (role == Role.OPERATOR) {
      throw new Refused(Errno.EACCES, Reason.ACCESS_AS_OPERATOR);
    }
    return role == Role.ADMIN && !credentials.getItself()
        ? Access.unchecked()
        : new Confined(
            namespace, user, role == Role.READER ? READS : ALL, credentials.getScratch());
  }

  private Confined(NamespaceState namespace, Account.User user, int ofRole, long scratch) {
    this.namespace = namespace;
    this.modes = new Checked(user.getUid(), user.getGid(), namespace.accounts.groups(user));
    this.ofRole = ofRole;
    user.getTreesList().forEach(tree -> grant(tree.getDirectory(), tree.getWrites() ? ALL : READS));
    if (user.getTreesCount() > 0 && scratch != 0) {
      grant(scratch, ofRole);
    }
  }

  private void grant(long directory, int rights) {
    granted.put(directory, rights);
    upFrom(directory).forEach(way -> ways.add(way.id()));
  }

  Checked modes() {
    return modes;
  }

  int uid() {
    return modes.uid();
  }

  /** A directory and all above it; fewer if it is gone, too deep, or in what a backup copied. */
  private List<Inode> upFrom(long directory) {
    List<Inode> all = new ArrayList<>();
    Inode at = namespace.tree.inodes.get(directory);
    while (at != null && !isCopy(at) && all.size() < DEPTH_MAX) {
      all.add(at);
      at = at.id() == Inode.ROOT ? null : namespace.tree.inodes.get(at.parent());
    }
    return all;
  }

  private boolean isCopy(Inode inode) {
    return inode.isDirectory() && namespace.orphans.get(inode.id()) != null;
  }

  /** An open file that was removed, and its directory as well, is left to its owner. */
  private boolean isOwnStray(Inode inode) {
    return modes.owns(inode)
        && ((inode.links() == 0 && namespace.tree.inodes.get(inode.parent()) == null)
            || isInDeletedTree(inode));
  }

  private boolean isInDeletedTree(Inode file) {
    UnnamedTrees unnamed = namespace.tree.unnamed;
    return !unnamed.records.live.isEmpty()
        && !file.isDirectory()
        && namespace.linked.directories(file).stream()
            .allMatch(directory -> unnamed.deletedAround(directory).isPresent());
  }

  /** What role and trees allow, whatever modes say. */
  private boolean allows(Inode inode, int mask) {
    int rights = granted.isEmpty() || isOwnStray(inode) ? ofRole : ofTrees(inode);
    return (mask & ~rights & ~(ways.contains(inode.id()) ? EXECUTE : 0)) == 0;
  }

  private int ofTrees(Inode inode) {
    Integer rights = granted.get(inode.id());
    if (rights == null) {
      rights =
          namespace.linked.directories(inode).stream()
              .mapToInt(this::ofNearestTree)
              .reduce(0, (a, b) -> a | b);
      granted.put(inode.id(), rights); // a path is followed downwards
    }
    return rights;
  }

  private int ofNearestTree(long directory) {
    Integer known = granted.get(directory);
    return known != null
        ? known
        : upFrom(directory).stream()
            .map(Inode::id)
            .filter(granted::containsKey)
            .findFirst()
            .map(granted::get)
            .orElse(0);
  }

  @Override
  public void requireWayTo(Inode inode) {
    if (!reaches(inode)) {
      throw new Refused(Errno.EACCES, Reason.ACCESS_OUTSIDE_TREES);
    }
  }

  /** Returns true if this user may search every directory on some path to the inode. */
  public boolean reaches(Inode inode) {
    return inode.id() == Inode.ROOT
        || isOwnStray(inode)
        || (!isCopy(inode)
            && !isWithheldBase(inode)
            && namespace.linked.directories(inode).stream().anyMatch(this::getsInto));
  }

  /**
   * The base of a clone keeps files that were removed before the clone was handed to a user. It is
   * only for those who may promote the clone.
   */
  private boolean isWithheldBase(Inode inode) {
    Moment moment = namespace.history.moments.of(inode.id());
    TreeRecord clone =
        moment == null || !moment.keepsData() ? null : namespace.cloneStartedBy(moment);
    if (clone == null) {
      return false;
    }
    Inode source = namespace.tree.inodes.get(clone.getSource());
    return source == null || !getsInto(source.id()) || !(owns(source) || may(source, WRITE));
  }

  private boolean getsInto(long directory) {
    List<Inode> way = upFrom(directory).reversed();
    return !way.isEmpty()
        && way.getFirst().id() == Inode.ROOT
        && way.stream().allMatch(each -> may(each, EXECUTE));
  }

  /**
   * Refuses a file that it could not have opened so. An owner could: it may have made it without
   * the bits, or set them.
   *
   * @param id 0: it is named by a path instead, and judged on that
   */
  public void requireOpen(long id, int mask) {
    if (id != 0) {
      Inode inode = namespace.tree.open(id);
      requireWayTo(inode);
      if (!modes.owns(inode) || !allows(inode, mask)) {
        require(inode, mask, "");
      }
    }
  }

  /** Resolves an inode number, or else a path, with this user's rights. */
  public Inode find(long inode, Location location, boolean follow) {
    return namespace.tree.find(inode, location, follow, this);
  }

  /** Rejects an option that only a gateway may set on a user's behalf. */
  public void requireGateway(Credentials credentials) {
    if (credentials.getItself() && namespace.semantics().reservesGatewayOptions()) {
      throw notForUsers();
    }
  }

  /** Returns true if this user could have the file open. */
  public boolean mayHaveOpen(Inode inode) {
    return reaches(inode)
        && (may(inode, READ) || may(inode, WRITE) || (modes.owns(inode) && allows(inode, READ)));
  }

  /** Checks the files that a query names by inode number. */
  public void check(Query query) {
    switch (query.getOpCase()) {
      case LAYOUT -> requireOpen(query.getLayout().getInode(), READ);
      case LOOKUP -> requireOpen(query.getLookup().getInode(), 0);
      case ACCESS -> requireOpen(query.getAccess().getInode(), 0);
      case READ_LINK -> requireOpen(query.getReadLink().getInode(), 0);
      case GET_XATTR -> requireOpen(query.getGetXattr().getInode(), 0);
      case LIST_XATTRS -> requireOpen(query.getListXattrs().getInode(), 0);
      case GET_LOCK -> requireOpen(query.getGetLock().getInode(), 0);
      case LIST_SCHEDULES, GET_HELD_SPACE, GET_GRANTS -> {}
      case STAT_FS -> requireOpen(query.getStatFs().getInode(), 0);
      case READ_DIRECTORY, READ_TREE, LIST_CLONE_CHANGES -> {}
      case LOOKUP_RANGES, WATCH, CHECK_DELETION, LIST_SNAPSHOTS, DESCRIBE_TREE, DIFF_TREES -> {}
      default -> throw notForUsers();
    }
  }

  public static Refused notForUsers() {
    return new Refused(Errno.EACCES, Reason.ADMIN_ONLY);
  }

  @Override
  public boolean may(Inode inode, int mask) {
    return modes.may(inode, mask) && allows(inode, mask);
  }

  /** Checks only the mode and owner, for an inode that is no longer in any tree. */
  public boolean modeAllows(Inode inode, int mask) {
    return modes.may(inode, mask);
  }

  @Override
  public boolean owns(Inode inode) {
    return modes.owns(inode) && allows(inode, WRITE);
  }

  @Override
  public boolean isRoot() {
    return false;
  }

  @Override
  public boolean isIn(int group) {
    return modes.isIn(group);
  }

  @Override
  public int modeOfWritten(Inode inode) {
    return modes.modeOfWritten(inode);
  }

  @Override
  public Inode.Draft toMake(Inode.Draft draft, Inode directory) {
    requireAdd(directory);
    return modes.toMake(draft, directory);
  }
}
