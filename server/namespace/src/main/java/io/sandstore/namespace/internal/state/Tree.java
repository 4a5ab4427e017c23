package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Tables;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Location;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Inodes, directory entries, and how a path leads to them. */
public final class Tree {

  public static final int NAME_BYTES_MAX = 255;
  public static final int PATH_BYTES_MAX = 4096;
  public static final String SNAPSHOTS = ".snapshots";
  private static final int SYMLINKS_MAX = 40;

  public final Table<Long, Inode> inodes;
  public Table<Keys.Dentry, Long> dentries;
  public long nextInode = Inode.ROOT + 1;
  public long directories = 1;
  public final UnnamedTrees unnamed;

  /** The most entries that one request may walk. The same on all members. */
  public int walkLimit = Limits.TREE_ENTRIES_MAX;

  /** What came with {@code FeatureLevel.POSIX} is in force. */
  private boolean posix;

  /**
   * Where a path leads: a place in a directory, and what is there.
   *
   * @param slash a slash at the end of the path asks for a directory
   */
  public record Place(Inode directory, String name, Optional<Inode> inode, boolean slash) {

    static Place base(Inode inode) {
      return new Place(inode, "", Optional.of(inode), false);
    }

    public Inode require() {
      return inode.orElseThrow(() -> new Refused(Errno.ENOENT, Reason.NO_SUCH_FILE, name));
    }

    public Refused notADirectory() {
      return new Refused(Errno.ENOTDIR, Reason.NAME_NOT_DIRECTORY, name);
    }

    /**
     * The root, or another directory named as the base itself, is in no place that could change.
     */
    public boolean isBase() {
      return name.isEmpty();
    }

    public Keys.Dentry key() {
      return new Keys.Dentry(directory.id(), name);
    }
  }

  public Tree(Tables tables) {
    this.inodes = tables.inodes();
    this.dentries = tables.dentries();
    this.unnamed = new UnnamedTrees(inodes);
  }

  void format() {
    inodes.put(
        Inode.ROOT,
        Inode.create(Inode.ROOT, new Inode.Draft(FileType.DIRECTORY, 0755, 0, 0), Inode.ROOT, 0));
  }

  /**
   * Whether paths are followed as Linux does, and names are in the order of their bytes. With the
   * order the map of names is another one; a snapshot that is being written goes on with the
   * former, which nobody changes any more.
   */
  void setPosix(boolean now) {
    if (posix != now) {
      posix = now;
      dentries = dentries.ordered(now ? Keys.Dentry.BY_BYTES : Comparator.naturalOrder());
    }
  }

  public void clear() {
    inodes.clear();
    dentries.clear();
    directories = 0;
  }

  /** True if a path has a slash at its end, and that means something at this feature level. */
  public boolean asksForDirectory(Location location) {
    return posix && location.getPath().endsWith("/");
  }

  /** What a path leads to, for those that change nothing about its name. */
  public Inode find(Location location, boolean follow, Access caller) {
    return look(location, follow, caller).require();
  }

  /** Where that is; refused if nothing is there. */
  public Place look(Location location, boolean follow, Access caller) {
    Place place = resolve(location, follow || asksForDirectory(location), caller);
    if (place.slash() && !place.require().isDirectory()) {
      throw place.notADirectory();
    }
    return place;
  }

  /** As {@link #look}, unless an inode number is given. An open file is its own base. */
  public Place look(long id, Location location, boolean follow, Access caller) {
    return id != 0 ? Place.base(open(id)) : look(location, follow, caller);
  }

  /** What an id names, or else what a path leads to. */
  public Inode find(long id, Location location, boolean follow, Access caller) {
    return id != 0 ? open(id) : find(location, follow, caller);
  }

  /**
   * Follows a path. ENOENT only for what is missing before its last component.
   *
   * @param caller who must be allowed to search every directory on the way
   */
  public Place resolve(Location location, boolean followLast, Access caller) {
    return resolve(location, followLast, Purpose.FIND, caller, name -> {});
  }

  /**
   * Likewise, for whoever wants to know on what that rests.
   *
   * @param looked told of each name that was looked up, there or not
   */
  public Place resolve(Location location, boolean followLast, Consumer<Keys.Dentry> looked) {
    return resolve(location, followLast, Purpose.FIND, Access.unchecked(), looked);
  }

  /**
   * Finds the place whose leases a request recalls, without checking permissions. It passes {@code
   * NAME/..} whether or not that directory exists: otherwise a user could learn this from a recall
   * of its own lease.
   */
  public Place resolveForLeases(
      Location location, boolean followLast, Consumer<Keys.Dentry> looked) {
    return resolve(location, followLast, Purpose.RECALL, Access.unchecked(), looked);
  }

  private enum Purpose {
    FIND,
    MAKE,
    RECALL
  }

  /** Where a file is to be made: a link is not followed behind which a directory is asked for. */
  public Place resolveToMake(Location location, boolean followLast, Access caller) {
    return resolve(location, followLast, Purpose.MAKE, caller, name -> {});
  }

  private Place resolve(
      Location location,
      boolean followLast,
      Purpose purpose,
      Access caller,
      Consumer<Keys.Dentry> looked) {
    String path = location.getPath();
    String[] components = checkedComponents(path);
    Inode at = directory(location.getBase() == 0 ? Inode.ROOT : location.getBase());
    caller.requireWayTo(at);
    ArrayDeque<String> rest = new ArrayDeque<>();
    for (String component : components) {
      if (!component.isEmpty()) {
        rest.addLast(component);
      }
    }
    boolean slash = asksForDirectory(location);
    int symlinks = 0;
    String atName = location.getBase() == 0 ? "/" : "";
    Place place = Place.base(at);
    while (!rest.isEmpty()) {
      caller.require(at, Access.EXECUTE, atName);
      String name = rest.pollFirst();
      Keys.Dentry key = new Keys.Dentry(at.id(), name);
      looked.accept(key);
      if (name.equals(".") || name.equals("..")) { // from a symbolic link only
        at = name.equals(".") ? at : directory(at.parent());
        atName = name;
        place = Place.base(at);
        continue;
      }
      if (posix) {
        checkLength(name); // that of a target was not looked at before
      }
      Long child = dentries.get(key);
      Optional<Inode> inode = Optional.ofNullable(child).map(this::inode);
      boolean last = rest.isEmpty();
      place = new Place(at, name, inode, last && slash);
      if (inode.isPresent()
          && inode.get().isSymlink()
          && (!last || (followLast && !(slash && purpose == Purpose.MAKE)))) {
        if (++symlinks > SYMLINKS_MAX) {
          throw new Refused(Errno.ELOOP, Reason.TOO_MANY_SYMLINKS, name);
        }
        String target = inode.get().target();
        prepend(target, rest);
        slash |= posix && last && target.endsWith("/");
        atName = target.startsWith("/") ? "/" : atName;
        at = target.startsWith("/") ? inode(Inode.ROOT) : at;
        place = Place.base(at);
      } else if (purpose == Purpose.RECALL
          && inode.filter(Inode::isDirectory).isEmpty()
          && skipToParent(rest)) {
        place = Place.base(at);
      } else if (!last) {
        at = place.require();
        atName = name;
        if (!at.isDirectory()) {
          throw place.notADirectory();
        }
      }
    }
    return place;
  }

  /** Removes the names up to the {@code ..} that leaves the directory before them, if one does. */
  private static boolean skipToParent(ArrayDeque<String> rest) {
    int depth = 1;
    int names = 0;
    for (Iterator<String> each = rest.iterator(); depth > 0 && each.hasNext(); names++) {
      String name = each.next();
      depth += name.equals("..") ? -1 : name.equals(".") ? 0 : 1;
    }
    for (int i = 0; depth == 0 && i < names; i++) {
      rest.removeFirst();
    }
    return depth == 0;
  }

  private void prepend(String target, ArrayDeque<String> rest) {
    String[] components = target.split("/", -1);
    for (int i = components.length - 1; i >= 0; i--) {
      boolean nothing = components[i].isEmpty() || (!posix && components[i].equals("."));
      if (!nothing) {
        rest.addFirst(components[i]);
      }
    }
  }

  /** Refuses what no path may contain. */
  public static void checkPath(String path) {
    var _ = checkedComponents(path);
  }

  private static String[] checkedComponents(String path) {
    if (path.length() > PATH_BYTES_MAX
        || path.getBytes(StandardCharsets.UTF_8).length > PATH_BYTES_MAX) {
      throw new Refused(Errno.ENAMETOOLONG, Reason.PATH_TOO_LONG, PATH_BYTES_MAX);
    }
    String[] components = path.split("/", -1);
    for (String component : components) {
      checkName(component);
    }
    return components;
  }

  private static void checkName(String name) {
    if (name.equals(".") || name.equals("..")) {
      throw new Refused(Errno.EINVAL, Reason.DOT_IN_PATH, name);
    }
    if (name.indexOf('\0') >= 0) {
      throw new Refused(Errno.EINVAL, Reason.NUL_IN_NAME);
    }
    checkLength(name);
  }

  private static void checkLength(String name) {
    boolean maybeLong = name.length() > NAME_BYTES_MAX / 3;
    if (maybeLong && name.getBytes(StandardCharsets.UTF_8).length > NAME_BYTES_MAX) {
      throw new Refused(Errno.ENAMETOOLONG, Reason.NAME_TOO_LONG, NAME_BYTES_MAX);
    }
  }

  private Inode directory(long id) {
    Inode inode = inodes.get(id);
    if (inode == null || inode.isGoing() || unnamed.includes(inode)) {
      throw new Refused(Errno.ESTALE, Reason.BASE_REMOVED, id);
    }
    if (!inode.isDirectory()) {
      throw new Refused(Errno.ENOTDIR, Reason.BASE_NOT_DIRECTORY, id);
    }
    return inode;
  }

  /** An inode that must be there, because something refers to it. */
  public Inode inode(long id) {
    Inode inode = inodes.get(id);
    if (inode == null) {
      throw new IllegalStateException("dangling reference to inode " + id);
    }
    return inode;
  }

  /** An inode that a client has open. */
  public Inode open(long id) {
    Inode inode = inodes.get(id);
    if (inode == null || unnamed.includes(inode) || unnamed.isBeingCloned(inode)) {
      throw new Refused(Errno.ESTALE, Reason.FILE_REMOVED);
    }
    return inode;
  }

  /** Stores and names an inode from {@link #draft}. */
  public Inode create(Place place, Inode inode, long nowMs) {
    if (inodes.get(place.directory().id()) == null) {
      throw new Refused(Errno.ENOENT, Reason.DIRECTORY_REMOVED);
    }
    add(inode);
    link(place.key(), inode.id());
    touch(place.directory().id(), inode.isDirectory() ? 1 : 0, nowMs);
    directories += inode.isDirectory() ? 1 : 0;
    return inode;
  }

  /** Returns the next inode as the caller would create it in a directory, without storing it. */
  public Inode draft(Inode directory, Inode.Draft draft, long nowMs, Access caller) {
    Inode.Draft owned = caller.toMake(draft, directory);
    boolean inherits = posix && directory.handsOnItsGroup();
    Inode.Draft draftHere = inherits ? owned.ofGroup(directory.gid()) : owned;
    return Inode.create(nextInode, draftHere, directory.id(), nowMs).inProject(directory.project());
  }

  /** Stores an inode from {@link #draft}. */
  public void add(Inode inode) {
    nextInode++;
    inodes.put(inode.id(), inode);
  }

  public Map<Keys.Dentry, Long> entries(long directory) {
    return dentries.range(Keys.Dentry.start(directory), Keys.Dentry.start(directory + 1));
  }

  /** Returns the entries that follow a name in its directory. */
  public Map<Keys.Dentry, Long> entriesAfter(Keys.Dentry name) {
    return dentries.range(name.successor(), Keys.Dentry.start(name.parent() + 1));
  }

  /** Returns the first of {@link #entriesAfter}. */
  public Map.@Nullable Entry<Keys.Dentry, Long> entryAfter(Keys.Dentry name) {
    return dentries.first(name.successor(), Keys.Dentry.start(name.parent() + 1));
  }

  /** Returns the inode that has a name in a directory. */
  public Optional<Inode> child(long directory, String name) {
    return Optional.ofNullable(dentries.get(new Keys.Dentry(directory, name))).map(this::inode);
  }

  /** Like {@link #child}, but null without a directory and for the directory of its snapshots. */
  public @Nullable Inode visibleChild(@Nullable Inode directory, String name) {
    Inode inode = directory == null ? null : child(directory.id(), name).orElse(null);
    return directory == null || inode == null || inode.isHiddenIn(directory) ? null : inode;
  }

  /** Returns the hidden directory with a directory's snapshots, if it has any. */
  public Optional<Inode> snapshotsOf(Inode directory) {
    return child(directory.id(), SNAPSHOTS).filter(inode -> inode.isHiddenIn(directory));
  }

  /** Names an inode that is there. Its own key is the value: with a million files that is 16 MB. */
  public void link(Keys.Dentry name, long inode) {
    dentries.put(name, inodes.sharedKey(inode));
  }

  public void touch(long directory, int linkChange, long nowMs) {
    inodes.put(directory, inode(directory).touched(linkChange, nowMs));
  }

  public boolean isEmpty(Inode directory) {
    return entryAfter(Keys.Dentry.start(directory.id())) == null;
  }

  /** Returns the directory whose lease covers an inode. It may have been removed. */
  public static long scope(Inode inode) {
    return inode.isDirectory() ? inode.id() : inode.parent();
  }

  /** Returns the scope of an inode and its ancestors, nearest first; empty if it does not exist. */
  public List<Long> scopes(long id, int limit) {
    List<Long> scopes = new ArrayList<>();
    Inode inode = inodes.get(id);
    for (long at = inode == null ? 0 : scope(inode); at != 0 && scopes.size() < limit; ) {
      scopes.add(at);
      Inode directory = inodes.get(at);
      at = directory == null || directory.parent() == at ? 0 : directory.parent();
    }
    return scopes;
  }

  /** True if {@code ancestor} is {@code directory} or above it. */
  public boolean isAbove(Inode ancestor, Inode directory) {
    @Nullable Inode at = directory;
    while (at.id() != ancestor.id()) {
      if (at.id() == Inode.ROOT) {
        return false;
      }
      at = inode(at.parent());
    }
    return true;
  }
}
