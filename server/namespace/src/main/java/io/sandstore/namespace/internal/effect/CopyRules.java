package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.Semantics;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Xattrs;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.TreeRecord;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides the owner, mode and extended attributes of copied files. Unless owners are preserved, a
 * copy loses whatever would act with its new owner's rights: set-id bits, capabilities and cache
 * marks.
 *
 * @param user the owner of the copies, unless owners are preserved or those of the destination
 * @param top for the top directory of a restore, whose configuration stays
 * @param cacheMarks copies that preserve owners also keep the marks that allow eviction
 */
public record CopyRules(Owner owner, Access.Checked user, boolean top, boolean cacheMarks) {
  public enum Owner {
    /** Each copy keeps its owner. */
    PRESERVED,
    /** All copies belong to one user. */
    USER,
    /** As USER, but a copy has the group of its source, or else gives no group more access. */
    RESTORER,
    /** As RESTORER, with the group of the replaced file. */
    PROMOTER,
    /**
     * A copy gets the owner of the file that it replaces, or else of its directory. From feature
     * level 12, {@link PromotedOwners} overrides that.
     */
    DESTINATION
  }

  public static final CopyRules PRESERVE = new CopyRules(Owner.PRESERVED, Callers.ROOT);
  public static final CopyRules ADOPT = new CopyRules(Owner.DESTINATION, Callers.ROOT);

  /** The gateway derives these attributes from the contents, the mode and the owner. */
  public static final Set<String> DERIVED = Set.of(Xattrs.SUMS, ObjectRules.IMPLICIT);

  /** Prefixes of attributes that configure a directory, such as the policy of a bucket. */
  private static final List<String> CONFIGURATION =
      List.of("trusted.s3.", "user.s3.origin", "user.sandstore.restore", CacheDirectories.BUCKETS);

  CopyRules(Owner owner, Access.Checked user) {
    this(owner, user, false, true);
  }

  static CopyRules of(Access caller) {
    return caller.isRoot() ? PRESERVE : new CopyRules(Owner.USER, Callers.ids(caller));
  }

  public static CopyRules ofClone(Semantics semantics, CloneTree op, Access caller) {
    return op.hasUid()
        ? new CopyRules(Owner.USER, new Access.Checked(op.getUid(), op.getGid(), List.of()))
        : of(caller).forClone(semantics);
  }

  /** A clone is no cache, and its promotion leaves the marks of the source as they are. */
  public CopyRules forClone(Semantics semantics) {
    return preserves() && semantics.narrowsCopies() ? new CopyRules(owner, user, top, false) : this;
  }

  /** Returns false for an attribute that configures the source, such as the policy of a bucket. */
  public static boolean isKeptOnTopOfClone(String xattr) {
    return xattr.startsWith("system.") || xattr.equals(Keys.CACHE_MARK);
  }

  public static CopyRules ofRestore(Semantics semantics, Access caller) {
    return replacing(semantics, caller, Owner.RESTORER);
  }

  public static CopyRules ofPromotion(Semantics semantics, Access caller, TreeRecord clone) {
    return caller.isRoot() && clone.getReowned()
        ? ADOPT
        : replacing(semantics, caller, Owner.PROMOTER).forClone(semantics);
  }

  private static CopyRules replacing(Semantics semantics, Access caller, Owner owner) {
    return caller.isRoot() || !semantics.distinguishesReplacements()
        ? of(caller)
        : new CopyRules(owner, Callers.ids(caller));
  }

  public CopyRules forTop() {
    return new CopyRules(owner, user, true, cacheMarks);
  }

  /** Limits the group and the others to what both may do, which is safe with any group. */
  public static int forAnyGroup(int mode) {
    int everyone = mode >> 3 & mode & 7;
    return (mode & ~077) | everyone << 3 | everyone;
  }

  public boolean preserves() {
    return owner == Owner.PRESERVED;
  }

  /** Returns the source with the owner and mode that its copy gets. */
  public Inode owned(Inode source, Inode directory, @Nullable Inode replaced, long ctimeMs) {
    if (preserves() || owner == Owner.DESTINATION) {
      Inode like = preserves() ? source : Objects.requireNonNullElse(replaced, directory);
      return source.withOwner(mode(source), like.uid(), like.gid(), ctimeMs);
    }
    int ownGroup = user.isIn(source.gid()) ? source.gid() : user.gid();
    int gid = directory.handsOnItsGroup() ? directory.gid() : ownGroup;
    Inode copy = source.withOwner(mode(source), user.uid(), gid, ctimeMs);
    if (owner == Owner.PROMOTER && replaced != null && replaced.type() == source.type()) {
      return inGroupOf(replaced, copy);
    }
    return owner == Owner.RESTORER ? inGroupOf(source, copy) : copy;
  }

  /** Returns an existing directory with the owner and mode that it gets from the source. */
  public Inode updated(Inode source, Inode target, long ctimeMs) {
    Inode like = preserves() ? source : target;
    Inode result = target.withOwner(source.mode(), like.uid(), like.gid(), ctimeMs);
    return owner == Owner.RESTORER ? inGroupOf(source, result) : result;
  }

  public Inode inGroupOf(Inode model, Inode copy) {
    return copy.gid() == model.gid() || mayUseGroupOf(model)
        ? copy.withOwner(copy.mode(), copy.uid(), model.gid(), copy.ctimeMs())
        : copy.withMode(forAnyGroup(copy.mode()));
  }

  private boolean mayUseGroupOf(Inode model) {
    return user.isIn(model.gid()) || user.owns(model);
  }

  public int mode(Inode inode) {
    return preserves() || inode.isDirectory()
        ? inode.mode()
        : inode.mode() & ~(Access.SET_UID | Access.SET_GID);
  }

  /** Returns the extended attributes that are copied and compared. */
  public Map<String, ByteString> xattrs(Xattrs all, Inode inode) {
    return all.matching(inode.id(), (name, value) -> copies(name, value));
  }

  public boolean copies(String name, ByteString value) {
    boolean preserved = preserves() && (cacheMarks || !name.equals(Keys.CACHE_MARK));
    return (preserved || isPortable(name, value))
        && !(top && CONFIGURATION.stream().anyMatch(name::startsWith));
  }

  private static boolean isPortable(String name, ByteString value) {
    return name.equals(Keys.CACHE_MARK)
        ? !CacheMark.of(value).evictable()
        : name.startsWith("user.") || name.startsWith("system.");
  }

  public boolean haveSameAttributes(Xattrs all, Inode source, Inode target) {
    boolean setsGroup =
        preserves() || (owner == Owner.RESTORER && user.owns(target) && mayUseGroupOf(source));
    return mode(source) == mode(target)
        && (!preserves() || source.uid() == target.uid())
        && (!setsGroup || source.gid() == target.gid())
        && xattrs(all, source).equals(xattrs(all, target));
  }
}
