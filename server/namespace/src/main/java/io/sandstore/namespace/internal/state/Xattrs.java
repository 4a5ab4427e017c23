package io.sandstore.namespace.internal.state;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Tables;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SetXattr;
import io.sandstore.wire.Xattr;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Extended attributes: bytes under a name. Those that a kernel would act upon (access control
 * lists, capabilities, labels) are kept like the others and mean nothing here.
 */
public final class Xattrs {

  /** Of one value, in bytes. */
  public static final int VALUE_BYTES_MAX = 64 << 10;

  public static final int NAME_BYTES_MAX = 255;

  /** Of all names and values of one file: as much as one attribute can take. */
  public static final int TOTAL_BYTES_MAX = VALUE_BYTES_MAX + NAME_BYTES_MAX;

  /** Privileges that a program gets; they are gone when it changes. */
  public static final String CAPABILITY = "security.capability";

  /**
   * Says something of a file's bytes, and goes when these change. From feature level {@code
   * FeatureLevel.OBJECTS} on.
   */
  public static final String SUMS = Keys.SUMS;

  private static final String ACCESS_LIST = "system.posix_acl_access";
  private static final String DEFAULT_LIST = "system.posix_acl_default";

  public final Table<Keys.Xattr, ByteString> values;
  private final Tree tree;

  /** Files and directories that have a mark of a cache. */
  public final Set<Long> marked = new HashSet<>();

  Xattrs(Tables tables, Tree tree) {
    this.values = tables.xattrs();
    this.tree = tree;
  }

  /** A name of 1 to 255 bytes without NUL. */
  public static void checkName(String name) {
    if (name.indexOf('\0') >= 0) {
      throw new Refused(Errno.EINVAL, Reason.NUL_IN_NAME);
    }
    int bytes = bytes(name);
    if (bytes == 0 || bytes > NAME_BYTES_MAX) {
      throw new Refused(Errno.ERANGE, Reason.XATTR_NAME_LENGTH, bytes);
    }
  }

  /** Of a name and its value. */
  public static int bytes(Xattr xattr) {
    return bytes(xattr.getName()) + xattr.getValue().size();
  }

  private static int bytes(String name) {
    return name.getBytes(StandardCharsets.UTF_8).length;
  }

  /**
   * The file as it is afterwards.
   *
   * @param hasCaches it means something that a file is marked as one, so that its owner decides
   * @param hasSidecars an owner may set the attributes of the macOS mount also on a read-only file
   */
  public Inode set(SetXattr op, long nowMs, Access caller, boolean hasCaches, boolean hasSidecars) {
    Inode inode = tree.find(op.getInode(), op.getLocation(), !op.getNoFollow(), caller);
    inode.requireWritable();
    if (!hasSidecars || !isOwnSidecar(inode, op.getName(), caller)) {
      permit(inode, op.getName(), true, caller);
    }
    if (hasCaches && op.getName().equals(Keys.CACHE_MARK)) {
      caller.requireOwner(inode, "");
    }
    Keys.Xattr key = new Keys.Xattr(inode.id(), op.getName());
    @Nullable ByteString old = values.get(key);
    if (old == null && (op.getReplace() || op.getRemove())) {
      throw missing(op.getName());
    }
    if (old != null && op.getCreate() && !op.getRemove()) {
      throw new Refused(Errno.EEXIST, Reason.EXISTS, op.getName());
    }
    if (op.getRemove()) {
      drop(key);
    } else {
      put(inode, key, op.getValue());
    }
    Inode changed = inode.withLinks(inode.links(), nowMs);
    tree.inodes.put(inode.id(), changed);
    return changed;
  }

  private static boolean isOwnSidecar(Inode inode, String name, Access caller) {
    return name.startsWith("user.macos.")
        && (inode.isRegular() || inode.isDirectory())
        && caller.owns(inode)
        && caller.may(inode, Access.READ);
  }

  private void put(Inode inode, Keys.Xattr key, ByteString value) {
    if (key.name().equals(DEFAULT_LIST) && !inode.isDirectory()) {
      throw new Refused(Errno.EACCES, Reason.XATTR_NEEDS_DIRECTORY, DEFAULT_LIST);
    }
    long others =
        of(inode.id()).entrySet().stream()
            .filter(entry -> !entry.getKey().equals(key))
            .mapToLong(entry -> bytes(entry.getKey().name()) + entry.getValue().size())
            .sum();
    if (others + bytes(key.name()) + value.size() > TOTAL_BYTES_MAX) {
      throw new Refused(Errno.ENOSPC, Reason.XATTRS_TOO_LARGE, TOTAL_BYTES_MAX);
    }
    keep(key, value);
  }

  /** Notes beside it that a file has a mark of a cache. */
  public void keep(Keys.Xattr key, ByteString value) {
    values.put(key, value);
    if (key.name().equals(Keys.CACHE_MARK)) {
      marked.add(key.inode());
    }
  }

  /** Returns the inode's own cache mark, if it has one. */
  public Optional<CacheMark> cacheMark(long inode) {
    return marked.contains(inode)
        ? Optional.ofNullable(values.get(new Keys.Xattr(inode, Keys.CACHE_MARK))).map(CacheMark::of)
        : Optional.empty();
  }

  /** Sets the inode's cache mark to {@code off} if it allows eviction. */
  public void disableCacheMark(long inode) {
    if (cacheMark(inode).filter(CacheMark::evictable).isPresent()) {
      keep(new Keys.Xattr(inode, Keys.CACHE_MARK), ByteString.copyFromUtf8("off"));
    }
  }

  public void drop(Keys.Xattr key) {
    values.remove(key);
    if (key.name().equals(Keys.CACHE_MARK)) {
      marked.remove(key.inode());
    }
  }

  public void clear() {
    values.clear();
    marked.clear();
  }

  /** Which names a kind of file may have, and who may use them, as on Linux. */
  private static void permit(Inode inode, String name, boolean write, Access caller) {
    if (name.startsWith("user.") && !inode.isRegular() && !inode.isDirectory()) {
      throw new Refused(write ? Errno.EPERM : Errno.ENODATA, Reason.XATTR_ON_SPECIAL_FILE);
    }
    caller.requireXattr(inode, name, write);
    boolean list = name.equals(ACCESS_LIST) || name.equals(DEFAULT_LIST);
    boolean prefixed =
        name.startsWith("user.") || name.startsWith("trusted.") || name.startsWith("security.");
    if (list ? inode.isSymlink() : !prefixed) {
      throw new Refused(Errno.EOPNOTSUPP, Reason.UNKNOWN_XATTR_PREFIX, name);
    }
    if (prefixed && name.endsWith(".") && name.indexOf('.') == name.length() - 1) {
      throw new Refused(Errno.EINVAL, Reason.XATTR_NAME_MISSING);
    }
  }

  private static Refused missing(String name) {
    return new Refused(Errno.ENODATA, Reason.NO_SUCH_XATTR, name);
  }

  public ByteString get(Inode inode, String name, Access caller) {
    checkName(name);
    permit(inode, name, false, caller);
    @Nullable ByteString value = values.get(new Keys.Xattr(inode.id(), name));
    if (value == null) {
      throw missing(name);
    }
    return value;
  }

  /** Those among some names that a caller may have, with their values. */
  public List<Xattr> among(Inode inode, List<String> names, Access caller) {
    List<Xattr> found = new ArrayList<>();
    for (String name :
        names.isEmpty() || !caller.may(inode, Access.READ) ? List.<String>of() : names) {
      @Nullable ByteString value =
          name.startsWith("user.") ? values.get(new Keys.Xattr(inode.id(), name)) : null;
      if (value != null) {
        found.add(Xattr.newBuilder().setName(name).setValue(value).build());
      }
    }
    return found;
  }

  public Map<String, ByteString> matching(long inode, BiPredicate<String, ByteString> filter) {
    Map<String, ByteString> found = new TreeMap<>();
    of(inode)
        .forEach(
            (key, value) -> {
              if (filter.test(key.name(), value)) {
                found.put(key.name(), value);
              }
            });
    return found;
  }

  public boolean hasAny(long inode) {
    return !of(inode).isEmpty();
  }

  /** In the order of their bytes, without those that this caller may not know of. */
  public List<String> names(long inode, Access caller) {
    return of(inode).keySet().stream()
        .map(Keys.Xattr::name)
        .filter(name -> caller.isRoot() || !name.startsWith(Access.TRUSTED))
        .toList();
  }

  public void copyAll(long from, long to) {
    List.copyOf(of(from).entrySet())
        .forEach(entry -> keep(new Keys.Xattr(to, entry.getKey().name()), entry.getValue()));
  }

  public void removeAll(long inode) {
    List.copyOf(of(inode).keySet()).forEach(this::drop);
  }

  public Map<Keys.Xattr, ByteString> of(long inode) {
    Keys.Xattr end = new Keys.Xattr(inode + 1, "");
    var first = values.first(new Keys.Xattr(inode, ""), end);
    return first == null ? Collections.emptyMap() : values.range(first.getKey(), end);
  }
}
