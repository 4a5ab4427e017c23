package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.effect.TreeDeletion;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.DiscardClone;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.TreeRecord;

/** Creates and discards writable clones of directories (decision 59). */
public final class CloneCommands {
  private static final long AT_ONCE_BYTES_MAX = 1 << 20;

  private final NamespaceState state;
  private final Tree tree;
  private final Names names;

  public CloneCommands(NamespaceState state, Names names) {
    this.state = state;
    this.tree = state.tree;
    this.names = names;
  }

  public Outcome create(CloneTree op, long heapBytesMax) {
    Inode source = BoundedWalk.directory(state, op.getSource(), state.caller);
    Tree.Place place = names.free(op.getTarget(), true);
    state.caller.requireAdd(place.directory());
    if (tree.isAbove(source, place.directory())) {
      throw new Refused(Errno.EINVAL, Reason.CLONE_INTO_ITSELF);
    }
    if (op.hasUid() && !state.caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_CLONE_OWNER);
    }
    if (!op.getInSteps() || !state.semantics().handlesLargeTrees() || holdsSnapshots(source)) {
      return copy(op, source, place, heapBytesMax);
    }
    if (BoundedWalk.count(tree, source, BoundedWalk.AT_ONCE_ENTRIES_MAX)
        <= BoundedWalk.AT_ONCE_ENTRIES_MAX) {
      try {
        return copy(op, source, place, Math.min(heapBytesMax, AT_ONCE_BYTES_MAX));
      } catch (Refused refused) {
        // With less free heap than that, no step would be admitted either.
        if (refused.fault().getErrno() != Errno.E2BIG || heapBytesMax < AT_ONCE_BYTES_MAX) {
          throw refused;
        }
      }
    }
    return new SteppedClones(state, names)
        .start(op, source, place.directory(), origin(source, op.getSource()), heapBytesMax);
  }

  /** A {@code .snapshots} directory is read-only but changes, so it cannot be copied in steps. */
  private boolean holdsSnapshots(Inode directory) {
    Inode parent = tree.inodes.get(directory.parent());
    return parent != null && tree.snapshotsOf(parent).filter(directory::equals).isPresent();
  }

  private Outcome copy(CloneTree op, Inode source, Tree.Place place, long heapBytesMax) {
    CopyRules rules = CopyRules.ofClone(state.semantics(), op, state.caller);
    TreeSync sync = new TreeSync(state, names, rules, heapBytesMax, tree.nextInode);
    TreeRecord clone =
        sync.planCopy(source, place.directory(), place.name())
            .setReowned(!rules.preserves())
            .mergeFrom(origin(source, op.getSource()))
            .build();
    boolean tracked = state.semantics().tracksClones();
    CloneBases bases = new CloneBases(state);
    sync.reserve(Weights.message(0L, clone) + (tracked ? CloneBases.HEAP_BYTES : 0));
    sync.demand.require();
    if (tracked) {
      bases.requireRoom(place.directory());
    }
    sync.apply();
    if (state.semantics().narrowsCopies()) {
      Inode top = tree.inode(clone.getRoot());
      tree.inodes.put(top.id(), CloneModes.narrowed(tree, source, place.directory(), top));
      if (sync.opensToGroup()) {
        CloneModes.close(tree, top.id());
      }
    }
    state
        .xattrs
        .matching(clone.getRoot(), (name, _) -> !CopyRules.isKeptOnTopOfClone(name))
        .keySet()
        .forEach(name -> state.xattrs.drop(new Keys.Xattr(clone.getRoot(), name)));
    state.copies.put(clone.getRoot(), tracked ? bases.finish(clone, op) : clone);
    return Outcomes.attributes(tree.inode(clone.getRoot()));
  }

  /** The clone of a snapshot is promoted over the directory that the snapshot was taken of. */
  private TreeRecord origin(Inode source, Location location) {
    TreeRecord snapshot = source.has(Inode.READ_ONLY) ? state.copies.get(source.id()) : null;
    TreeRecord.Builder origin = TreeRecord.newBuilder();
    if (snapshot != null && SnapshotPurposes.isRelocated(snapshot)) {
      return origin
          .setSource(state.history.original(source.id()))
          .setSourcePath(snapshot.getSourcePath() + "/" + snapshot.getRemovedPath())
          .setSourceMs(snapshot.getCreatedMs())
          .build();
    }
    return snapshot == null
        ? origin.setSourcePath(location.getPath()).build()
        : origin
            .setSource(snapshot.getSource())
            .setSourcePath(snapshot.getSourcePath())
            .setSourceVersion(snapshot.getSourceVersion())
            .setSourceMs(state.semantics().tracksClones() ? snapshot.getCreatedMs() : 0)
            .build();
  }

  public TreeDeletion planDiscard(DiscardClone op) {
    Tree.Place place = tree.resolve(op.getWorkspace(), false, state.caller);
    var _ = cloneAt(place, op.getInode());
    return planDeletion(place, new QuotaDemand(state.quotas), op.getPurge());
  }

  /**
   * @param inode the expected top directory; 0: any
   */
  TreeRecord cloneAt(Tree.Place place, long inode) {
    if (inode != 0 && inode != place.require().id()) {
      throw new Refused(Errno.ESTALE, Reason.CLONE_REPLACED, place.name());
    }
    TreeRecord clone = state.copies.get(place.require().id());
    if (place.isBase() || clone == null || !clone.getName().isEmpty()) {
      throw new Refused(
          Errno.EINVAL, Reason.NOT_CLONE, place.isBase() ? "the directory" : place.name());
    }
    return clone;
  }

  TreeDeletion planDeletion(Tree.Place place, QuotaDemand demand, boolean purge) {
    TreeDeletion deletion =
        new TreeDeletion(state, names, demand, new BoundedWalk(tree, state.caller), true)
            .purging(purge);
    deletion.add(place.directory(), new BoundedWalk.Entry(place.key(), place.require()));
    return deletion;
  }
}
