package io.sandstore.namespace.internal.snapshot;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.OwnerRuns;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.ChangeDigest;
import io.sandstore.wire.TreeRecord;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Compares the versions of one path by their metadata (decision 72). "Ours" is the clone, "theirs"
 * its source, and "base" the clone as it was created. A doubt counts as a change.
 */
public final class CloneComparison {
  private final NamespaceState state;
  private final TreeRecord clone;
  private final OwnerRuns owners;
  private final long copiedMs;

  public CloneComparison(NamespaceState state, TreeRecord clone) {
    this.state = state;
    this.clone = clone;
    this.owners = new OwnerRuns(clone.getOwners());
    this.copiedMs = clone.getSourceMs() == 0 ? clone.getCreatedMs() : clone.getSourceMs();
  }

  /**
   * Returns a hash of a file's contents and permissions, or no bytes for null. The file can never
   * have the same hash with other contents. Times and compaction do not affect it.
   */
  public static ByteString identity(NamespaceState state, Access caller, @Nullable Inode inode) {
    if (inode == null) {
      return ByteString.EMPTY;
    }
    ChangeDigest digest =
        new ChangeDigest()
            .add(inode.id())
            .add(inode.revivals())
            .add(inode.size())
            .add(inode.overwrites())
            .add(inode.mode())
            .add(inode.uid())
            .add(inode.gid());
    if (BoundedWalk.mayRead(caller, inode)) { // Otherwise it would confirm a guessed value.
      state.xattrs.of(inode.id()).forEach((key, value) -> digest.add(key.name()).add(value));
    }
    return digest.finish();
  }

  /** Returns true if a directory of the source has got its name since the clone was created. */
  boolean hasArrived(Inode theirs) {
    return theirs.arrivedMs() > copiedMs;
  }

  /** Returns true for a file that the clone has not changed. */
  boolean isOurOriginal(Inode base, Inode ours) {
    return !ours.isDirectory()
        && state.history.original(base.id()) == ours.id()
        && base.links() == ours.links()
        && base.overwrites() == ours.overwrites()
        && haveSameShape(base, ours)
        && haveSameAttributes(base, ours, true);
  }

  /** Any change or rename of a file sets its ctime. The rest tells apart those within 1 ms. */
  boolean wasCopiedFrom(Inode base, Inode theirs) {
    return base.type() == theirs.type()
        && hasRecordedOwner(base, theirs)
        && haveSameAttributes(base, theirs, false)
        && (base.isDirectory()
            ? !hasArrived(theirs)
            : (theirs.ctimeMs() <= copiedMs
                && theirs.id() < clone.getRoot()
                && base.overwrites() == theirs.overwrites()
                && haveSameShape(base, theirs)));
  }

  /** Returns false if the source's file is known to have had another owner when it was cloned. */
  public boolean hasRecordedOwner(Inode base, Inode theirs) {
    OwnerRuns.Owner owner = owners.find(state.history, clone, base.id());
    return owner == null || owner.equals(OwnerRuns.Owner.of(theirs));
  }

  boolean areEqualFiles(Inode ours, Inode theirs) {
    return haveSameContents(ours, theirs) && haveSameAttributes(ours, theirs, false);
  }

  public boolean haveSameContents(Inode ours, Inode theirs) {
    return !ours.isDirectory()
        && ours.hasShapeOf(theirs)
        && state.extents.areEqual(ours.id(), theirs.id());
  }

  private static boolean haveSameShape(Inode one, Inode other) {
    return one.hasShapeOf(other)
        && one.mtimeMs() == other.mtimeMs()
        && one.mtimeNs() == other.mtimeNs();
  }

  /**
   * @param inClone both are in the clone; otherwise what cloning drops is left out
   */
  boolean haveSameAttributes(Inode one, Inode other, boolean inClone) {
    boolean exact = inClone || !clone.getReowned();
    int ignored = exact || one.isDirectory() ? 0 : Access.SET_UID | Access.SET_GID;
    return ((one.mode() ^ other.mode()) & ~ignored) == 0
        && haveSameOwnerAndXattrs(one, other, inClone);
  }

  /** Like {@link #haveSameAttributes}, without the mode. */
  public boolean haveSameOwnerAndXattrs(Inode one, Inode other, boolean inClone) {
    boolean exact = inClone || !clone.getReowned();
    CopyRules across = exact ? CopyRules.PRESERVE.forClone(state.semantics()) : CopyRules.ADOPT;
    CopyRules rules = inClone ? CopyRules.PRESERVE : across;
    return (!exact || (one.uid() == other.uid() && one.gid() == other.gid()))
        && xattrs(one, rules).equals(xattrs(other, rules));
  }

  private Map<String, ByteString> xattrs(Inode inode, CopyRules rules) {
    Map<String, ByteString> found = rules.xattrs(state.xattrs, inode);
    found.keySet().removeAll(CopyRules.DERIVED);
    return found;
  }
}
