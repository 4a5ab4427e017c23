package io.sandstore.namespace;

import com.google.protobuf.ByteString;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Decides the owner, mode and extended attributes of copied files. Unless owners are preserved, a
 * copy loses whatever would act with its new owner's rights: set-id bits, capabilities and cache
 * marks.
 *
 * @param user the owner for {@link Owner#USER}
 */
record CopyRules(Owner owner, Access.Checked user) {
  enum Owner {
    /** Each copy keeps its owner. */
    PRESERVED,
    /** All copies belong to one user. */
    USER,
    /** A copy gets the owner of the file that it replaces, or else of its directory. */
    DESTINATION
  }

  static final CopyRules PRESERVE = new CopyRules(Owner.PRESERVED, Callers.ROOT);
  static final CopyRules ADOPT = new CopyRules(Owner.DESTINATION, Callers.ROOT);

  static CopyRules of(Access caller) {
    return caller.isRoot() ? PRESERVE : new CopyRules(Owner.USER, Callers.ids(caller));
  }

  boolean preserves() {
    return owner == Owner.PRESERVED;
  }

  /** Returns the source with the owner and mode that its copy gets. */
  Inode owned(Inode source, Inode directory, @Nullable Inode replaced, long ctimeMs) {
    if (owner == Owner.USER) {
      int ownGroup = user.isIn(source.gid()) ? source.gid() : user.gid();
      int gid = directory.handsOnItsGroup() ? directory.gid() : ownGroup;
      return source.withOwner(mode(source), user.uid(), gid, ctimeMs);
    }
    Inode like = preserves() ? source : Objects.requireNonNullElse(replaced, directory);
    return source.withOwner(mode(source), like.uid(), like.gid(), ctimeMs);
  }

  private int mode(Inode inode) {
    return preserves() || inode.isDirectory()
        ? inode.mode()
        : inode.mode() & ~(Access.SET_UID | Access.SET_GID);
  }

  /** Returns the extended attributes that are copied and compared. */
  Map<String, ByteString> xattrs(Xattrs all, Inode inode) {
    return all.matching(inode.id(), (name, value) -> preserves() || isPortable(name, value));
  }

  private static boolean isPortable(String name, ByteString value) {
    return name.equals(Keys.CACHE_MARK)
        ? !CacheMark.of(value).evictable()
        : name.startsWith("user.") || name.startsWith("system.");
  }

  boolean haveSameAttributes(Xattrs all, Inode source, Inode target) {
    return mode(source) == mode(target)
        && (!preserves() || (source.uid() == target.uid() && source.gid() == target.gid()))
        && xattrs(all, source).equals(xattrs(all, target));
  }
}
