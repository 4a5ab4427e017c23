package io.sandstore.client.internal.cache;

import io.sandstore.client.DirectoryPage;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.FileType;
import io.sandstore.wire.GetXattr;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Query;
import io.sandstore.wire.Xattr;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Answers queries from a {@link CacheView} as the cluster would. Whatever the cluster would reject,
 * other than a missing name or extended attribute, is left to the cluster.
 */
public final class CachedQueries {

  private static final int NAME_BYTES_MAX = 255;

  private CachedQueries() {}

  /** Returns null if the answer is not cached. */
  public static @Nullable Answer answer(
      CacheView store, Query query, Optional<Credentials> caller, long nowNanos) {
    return switch (query.getOpCase()) {
      case LOOKUP -> lookup(store, query.getLookup(), caller);
      case ACCESS ->
          attributes(store, query.getAccess().getInode(), caller, query.getAccess().getMask());
      case LAYOUT -> {
        CachedInode inode = store.inode(query.getLayout().getInode());
        yield inode != null && CacheStore.isWholeLayout(query) && inode.hasLayout(nowNanos)
            ? inode.answer()
            : null;
      }
      case READ_LINK -> {
        Answer link = attributes(store, query.getReadLink().getInode(), caller, 0);
        yield link != null && link.getAttributes().getType() == FileType.SYMLINK ? link : null;
      }
      case GET_XATTR -> xattr(store, query.getGetXattr(), caller);
      case LIST_XATTRS -> {
        CachedInode inode = store.inode(query.getListXattrs().getInode());
        List<Xattr> all = inode == null ? null : inode.xattrs();
        yield all == null
            ? null
            : Answer.newBuilder().addAllNames(all.stream().map(Xattr::getName).toList()).build();
      }
      default -> null;
    };
  }

  /**
   * Returns a page of a directory, or null if a part is not cached.
   *
   * @param withAttributes false if the inode and the type of each entry suffice
   */
  public static @Nullable DirectoryPage page(
      CacheView store,
      long directory,
      Optional<Credentials> caller,
      String after,
      int limit,
      boolean withAttributes) {
    int mask = CacheView.READ | (withAttributes ? CacheView.EXECUTE : 0);
    CachedNames names =
        attributes(store, directory, caller, mask) == null
            ? null
            : store.listing(directory, after, limit);
    if (names == null) {
      return null;
    }
    Function<CachedNames.Target, @Nullable Attributes> cached =
        target -> {
          CachedInode inode = store.inode(target.inode());
          return inode == null ? null : inode.attributes();
        };
    return (withAttributes ? names.page(after, limit, cached) : names.page(after, limit))
        .orElse(null);
  }

  private static @Nullable Answer attributes(
      CacheView store, long id, Optional<Credentials> caller, int mask) {
    CachedInode inode = store.inode(id);
    return inode != null && store.allows(inode, caller, mask) ? inode.answer() : null;
  }

  private static @Nullable Answer lookup(CacheView store, Lookup op, Optional<Credentials> caller) {
    if (op.getXattrsCount() > 0 || op.getBelow() != 0) {
      return null;
    }
    if (op.getInode() != 0) {
      return attributes(store, op.getInode(), caller, op.getMask());
    }
    String name = op.getLocation().getPath();
    long directory = op.getLocation().getBase();
    boolean searchable = attributes(store, directory, caller, CacheView.EXECUTE) != null;
    CachedNames.Target target =
        searchable && isOneName(name) && op.getNoFollow() ? store.find(directory, name) : null;
    if (target == null) {
      return null;
    }
    return target.inode() == 0
        ? fault(Errno.ENOENT, "no such file: " + name)
        : attributes(store, target.inode(), caller, op.getMask());
  }

  private static @Nullable Answer xattr(
      CacheView store, GetXattr op, Optional<Credentials> caller) {
    CachedInode inode = store.inode(op.getInode());
    String name = op.getName();
    List<Xattr> all = inode == null ? null : inode.xattrs();
    if (inode == null || all == null || !isValid(name) || name.endsWith(".")) {
      return null;
    }
    boolean readable =
        name.startsWith("security.")
            || (name.startsWith("user.") && store.allows(inode, caller, CacheView.READ));
    if (!readable) {
      return null;
    }
    for (Xattr xattr : all) {
      if (xattr.getName().equals(name)) {
        return Answer.newBuilder().setValue(xattr.getValue()).build();
      }
    }
    return fault(Errno.ENODATA, "no attribute " + name);
  }

  public static boolean isOneName(String name) {
    return isValid(name) && name.indexOf('/') < 0 && !name.equals(".") && !name.equals("..");
  }

  private static boolean isValid(String name) {
    return !name.isEmpty()
        && name.indexOf('\0') < 0
        && name.getBytes(StandardCharsets.UTF_8).length <= NAME_BYTES_MAX;
  }

  private static Answer fault(Errno errno, String message) {
    return Answer.newBuilder()
        .setFault(Fault.newBuilder().setErrno(errno).setMessage(message))
        .build();
  }
}
