package io.sandstore.client;

import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.NewModes;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Gives users and groups a directory or bucket, with what is in it and what is added later. It only
 * sets modes, groups and grants, and repeating an interrupted call completes it. For admins
 * (EACCES). Thread-safe, but calls for one user or directory must not overlap.
 *
 * <p>A directory has one group. To share it with users, it gets the group {@code share.INODE}, and
 * they become members. If that group may write, a grant limits the members who may only read.
 * Entries that exclude other users by their own mode stay private.
 */
public final class Sharing {

  private static final String GROUP_PREFIX = "share.";
  private static final int SET_GID = 02000;
  private static final int GROUP = 070;
  private static final int GROUP_READS = 050;
  private static final int GROUP_WRITES = 020;

  private final SandstoreClient client;
  private final AccountBook book;

  public Sharing(SandstoreClient client) {
    this.client = client;
    this.book = new AccountBook(client);
  }

  /** Returns true for the name of a group that this class manages. */
  public static boolean isShareGroup(String name) {
    return name.matches("share\\.\\d+");
  }

  /** Returns the name of the group of the users that a directory is shared with. */
  public static String groupOf(long directory) {
    return GROUP_PREFIX + directory;
  }

  /**
   * Lets a user read a directory, or also change it. Replaces what an earlier call gave that user.
   *
   * @throws PosixException ENOENT without the user; EINVAL if its role does not allow it; EEXIST if
   *     other permissions are in the way, with a message that names the choices
   */
  public void withUser(String path, String name, boolean writes) throws IOException {
    Account.User.Builder user = account(KindCase.USER, name).getUser().toBuilder();
    FileStat top = directory(path);
    if (user.getRole().equals("admin")) {
      return;
    }
    if (!user.getRole().equals("user") && (writes || !user.getRole().equals("reader"))) {
      throw new PosixException(
          Errno.EINVAL,
          "cannot share %s: %s has the role %s, which may not %s files"
              .formatted(path, name, user.getRole(), writes ? "change" : "read"));
    }
    Passages way = Passages.to(client, path, identity(user));
    if (top.uid() != user.getUid()) {
      String group = groupOf(top.inode());
      Optional<Account> existing = book.find(KindCase.GROUP, group);
      requireShareable(path, top, existing);
      if (existing.isEmpty()) {
        book.addGroup(group, 0);
      }
      int gid = account(KindCase.GROUP, group).getGroup().getGid();
      boolean hadWriters = top.gid() == gid && (top.mode() & GROUP_WRITES) != 0;
      if (writes && !hadWriters) {
        for (Account reader :
            members(group).stream().filter(m -> !m.getName().equals(name)).toList()) {
          book.addUser(reader.getName(), grant(reader.getUser().toBuilder(), path, false, true));
        }
      }
      if (!user.getGroupsList().contains(group)) {
        user.addGroups(group);
      }
      book.addUser(name, grant(user, path, writes, hadWriters && !writes));
      way.open();
      give(path, gid, writes || hadWriters);
    } else {
      book.addUser(name, grant(user, path, writes, false));
      way.open();
    }
  }

  /**
   * Lets a group's members read a directory, or also change it. Their roles and trees still apply.
   *
   * @throws PosixException ENOENT without the group; EEXIST as {@link #withUser}
   */
  public void withGroup(String path, String name, boolean writes) throws IOException {
    Account group = account(KindCase.GROUP, name);
    int gid = group.getGroup().getGid();
    requireShareable(path, directory(path), Optional.of(group));
    Passages.to(client, path, Identity.of(Passages.STRANGER, gid)).open();
    give(path, gid, writes);
  }

  /**
   * Ends what {@link #withUser} gave.
   *
   * @throws PosixException ENOENT if the directory is not shared with the user
   */
  public void endForUser(String path, String name) throws IOException {
    Account.User user = account(KindCase.USER, name).getUser();
    String group = groupOf(directory(path).inode());
    if (!user.getGroupsList().contains(group)) {
      throw notShared(path, name);
    }
    List<String> others = user.getGroupsList().stream().filter(g -> !g.equals(group)).toList();
    book.addUser(name, user.toBuilder().clearGroups().addAllGroups(others));
  }

  /**
   * Ends what {@link #withGroup} gave.
   *
   * @throws PosixException ENOENT if the directory is not shared with the group
   */
  public void endForGroup(String path, String name) throws IOException {
    int gid = account(KindCase.GROUP, name).getGroup().getGid();
    FileStat top = directory(path);
    if (top.gid() != gid || (top.mode() & GROUP) == 0) {
      throw notShared(path, name);
    }
    give(path, gid, false);
    setattr(top, AttributeChange.NONE.withMode(top.mode() & ~(GROUP | SET_GID)));
  }

  /**
   * Makes a user's grant usable. A directory that only admins can enter is shared with the user,
   * and the way to one that it owns is opened.
   *
   * @return false if the directory is another user's and keeps this one out
   * @throws PosixException EEXIST as {@link #withUser}
   */
  public boolean admit(String path, String name, boolean writes) throws IOException {
    Identity user = identity(account(KindCase.USER, name).getUser());
    FileStat top = client.stat(path);
    Passages way = Passages.to(client, path, user);
    boolean enters = Passages.maySearch(user, top);
    if (top.uid() == user.uid() || (enters && way.isOpen())) {
      way.open();
    } else if (top.uid() == 0 || book.list(KindCase.USER).stream().noneMatch(a -> owns(a, top))) {
      withUser(path, name, writes);
    } else {
      return false;
    }
    return true;
  }

  /**
   * Replaces the grants of an account that is about to be stored. Those that keep the user from
   * writing a directory that is shared with it for reading stay.
   *
   * @param grants none lifts the confinement
   */
  public void replaceGrants(Account.User.Builder user, List<Account.Grant> grants)
      throws IOException {
    List<Account.Grant> limits =
        user.getTreesList().stream()
            .filter(g -> !g.getWrites() && user.getGroupsList().contains(groupOf(g.getDirectory())))
            .filter(g -> grants.stream().noneMatch(n -> n.getDirectory() == g.getDirectory()))
            .toList();
    user.clearTrees().addAllTrees(grants);
    if (user.getRole().equals("user") && !limits.isEmpty()) {
      if (grants.isEmpty()) {
        user.addTrees(book.tree("/", true));
      }
      user.addAllTrees(limits);
    }
  }

  private static boolean owns(Account account, FileStat entry) {
    return account.getUser().getUid() == entry.uid();
  }

  /**
   * Sets a confined user's grant on a directory.
   *
   * @param limits whether a user without grants needs it too, and so one for everything else
   */
  private Account.User.Builder grant(
      Account.User.Builder user, String path, boolean writes, boolean limits) throws IOException {
    if (user.getTreesCount() == 0) {
      if (!limits || !user.getRole().equals("user")) {
        return user;
      }
      user.addTrees(book.tree("/", true));
    }
    Account.Grant added = book.tree(path, writes);
    List<Account.Grant> others =
        user.getTreesList().stream().filter(g -> g.getDirectory() != added.getDirectory()).toList();
    return user.clearTrees().addAllTrees(others).addTrees(added);
  }

  private void requireShareable(String path, FileStat top, Optional<Account> group)
      throws IOException {
    if (NewModes.isPassage(top.mode())) {
      throw new PosixException(
          Errno.EEXIST,
          ("cannot share %s: users pass through it (mode %o), so its entries are private;"
                  + " share those, or run 'sandstore chmod 700' on it first")
              .formatted(path, top.mode()));
    }
    if (group.filter(g -> g.getGroup().getGid() == top.gid()).isPresent() || !favorsGroup(top)) {
      return;
    }
    Optional<String> present =
        book.list(KindCase.GROUP).stream()
            .filter(g -> g.getGroup().getGid() == top.gid())
            .map(Account::getName)
            .findFirst();
    if (present.isEmpty() || !isShareGroup(present.get()) || !members(present.get()).isEmpty()) {
      throw new PosixException(
          Errno.EEXIST,
          ("cannot share %s: it is shared with the group %s, and a directory has one group;"
                  + " add users to that group, or first run 'sandstore chmod g=' on it")
              .formatted(path, present.orElse(Integer.toUnsignedString(top.gid()))));
    }
  }

  /** A group with the number of the entry's owner is that user's own. */
  private static boolean favorsGroup(FileStat entry) {
    return entry.gid() != entry.uid() && (entry.mode() >> 3 & ~entry.mode() & 7) != 0;
  }

  /** Opens the top last, so that it never admits the group to more than it is to have. */
  private void give(String path, int gid, boolean writes) throws IOException {
    FileStat top = client.stat(path);
    TreeWalk walk = new TreeWalk(client.parts(), path, top);
    boolean changesEntries = writes || (top.gid() == gid && (top.mode() & GROUP_WRITES) != 0);
    for (TreeEntry entry; changesEntries && (entry = walk.next()) != null; ) {
      FileStat stat = entry.stat();
      if (entry.depth() == 0 || !(stat.isDirectory() || stat.isFile())) {
        continue;
      }
      if (stat.gid() != gid && ((stat.mode() & 04) == 0 || favorsGroup(stat))) {
        walk.skip();
      } else if (!writes) {
        if (stat.gid() == gid && (stat.mode() & GROUP_WRITES) != 0) {
          setattr(stat, AttributeChange.NONE.withMode(stat.mode() & ~GROUP_WRITES));
        }
      } else if ((stat.mode() & 044) == 0) {
        walk.skip();
      } else if (stat.isDirectory() || stat.links() == 1) {
        int mode = stat.mode() | (stat.mode() & 0700) >> 3;
        change(stat, gid, stat.isDirectory() ? mode | SET_GID : mode & 0777);
      }
    }
    int rights = writes ? SET_GID | GROUP : GROUP_READS;
    change(top, gid, (top.mode() & ~(GROUP | SET_GID)) | rights);
  }

  private void change(FileStat entry, int gid, int mode) throws IOException {
    if (entry.gid() != gid || entry.mode() != mode) {
      setattr(entry, AttributeChange.NONE.withGid(gid).withMode(mode));
    }
  }

  private void setattr(FileStat entry, AttributeChange change) throws IOException {
    Attempts.run(() -> client.inode(entry.inode()).setattr(change), Errno.ESTALE);
  }

  private List<Account> members(String group) throws IOException {
    return book.list(KindCase.USER).stream()
        .filter(account -> account.getUser().getGroupsList().contains(group))
        .toList();
  }

  private Identity identity(Account.UserOrBuilder user) throws IOException {
    List<Integer> groups =
        book.list(KindCase.GROUP).stream()
            .filter(group -> user.getGroupsList().contains(group.getName()))
            .map(group -> group.getGroup().getGid())
            .toList();
    return new Identity(user.getUid(), user.getGid(), groups, 0);
  }

  private FileStat directory(String path) throws IOException {
    FileStat top = client.stat(path);
    if (!top.isDirectory()) {
      throw new PosixException(Errno.ENOTDIR, "cannot share " + path + ": it is not a directory");
    }
    if (top.inode() == client.stat("/").inode()) {
      throw new PosixException(Errno.EINVAL, "cannot share /: name a directory below it");
    }
    return top;
  }

  private Account account(KindCase kind, String name) throws IOException {
    String noun = kind == KindCase.USER ? "user" : "group";
    return book.find(kind, name)
        .orElseThrow(
            () ->
                new PosixException(
                    Errno.ENOENT,
                    "there is no %s %s; see 'sandstore %s list'".formatted(noun, name, noun)));
  }

  private static PosixException notShared(String path, String name) {
    return new PosixException(Errno.ENOENT, "%s is not shared with %s".formatted(path, name));
  }
}
