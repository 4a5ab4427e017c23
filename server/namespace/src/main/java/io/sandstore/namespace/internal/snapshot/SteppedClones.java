package io.sandstore.namespace.internal.snapshot;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.Arrivals;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.effect.OwnerRuns;
import io.sandstore.namespace.internal.effect.TreeReaper;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Change;
import io.sandstore.wire.CloneProgress;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.ContinueClone;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.TreeRecord;
import io.sandstore.wire.UnnamedTree;

/**
 * Starts, completes and abandons the clones that take several commands (decision 73). Such a clone
 * is copied from a snapshot into a tree without a name. Its top directory is an orphan that each
 * {@link CloneStep} renews, so the reaper deletes the clone of a client that has gone.
 */
public record SteppedClones(NamespaceState state, Names names) {

  /** The most heap that one step takes. */
  public static final long STEP_HEAP_BYTES = CloneStep.HEAP_BYTES_MAX;

  /** Each unfinished clone holds a snapshot, which counts toward no quota. */
  private static final int PER_USER_MAX = 64;

  /**
   * Creates the top directory, and returns its inode number as the outcome's value.
   *
   * @param origin the source, source path and source version of the clone's record
   */
  Outcome start(CloneTree op, Inode source, Inode parent, TreeRecord origin, long heapBytesMax) {
    Tree tree = state.tree;
    long nowMs = state.time.dateMs();
    BoundedWalk.requireRead(state.caller, source, op.getSource().getPath());
    CopyRules rules = CopyRules.ofClone(state.semantics(), op, state.caller);
    Inode draft = rules.owned(source, parent, null, nowMs).tagged(Inode.CLONED, parent.project());
    if (state.semantics().narrowsCopies() && op.hasTarget()) {
      draft = CloneModes.narrowed(tree, source, parent, draft);
      draft = CloneModes.opensToGroup(source, draft) ? draft.withMode(draft.mode() & ~077) : draft;
    }
    TreeRecord.Builder record =
        TreeRecord.newBuilder()
            .setSource(source.id())
            .mergeFrom(origin)
            .setCreatedMs(nowMs)
            .setCreator(Callers.ids(state.caller).uid())
            .setReowned(!rules.preserves())
            .setFiles(1);
    long heapBytes =
        state.copyWeight(source) + 2 * Weights.message(0L, record.build()) + CloneBases.HEAP_BYTES;
    if (heapBytes > heapBytesMax) {
      throw new Refused(Errno.E2BIG, Reason.TREE_TOO_LARGE, heapBytesMax);
    }
    requireFewUnfinished(record.getCreator());
    state.requireQuota(null, draft);
    CloneBases bases = new CloneBases(state);
    bases.requireRoom(parent);

    long snapshot =
        source.has(Inode.READ_ONLY) ? 0 : new SnapshotCommands(state, names).takeHidden(source);
    if (origin.getSourceVersion().isEmpty()) {
      record.setBase(bases.takeBase(source));
    }
    Inode top = draft.copied(tree.nextInode, 0, Inode.ROOT);
    tree.add(top);
    tree.directories++;
    rules
        .xattrs(state.xattrs, source)
        .forEach(
            (name, value) -> {
              if (CopyRules.isKeptOnTopOfClone(name)) {
                state.xattrs.keep(new Keys.Xattr(top.id(), name), value);
              }
            });
    if (!rules.preserves() && state.semantics().recordsOwners()) {
      OwnerRuns owners = new OwnerRuns(ByteString.EMPTY);
      owners.add(top.id(), source, true);
      record.setOwners(owners.toBytes());
    }
    long original = snapshot == 0 ? source.id() : snapshot;
    CloneProgress.Builder progress =
        CloneProgress.newBuilder()
            .setRecord(record.setRoot(top.id()))
            .setRequest(op.toBuilder().clearSource().clearTarget())
            .setParent(parent.id())
            .setSnapshot(snapshot)
            .setTop(original)
            .setDirectory(original)
            .setLinks(source.links());
    store(
        UnnamedTree.newBuilder()
            .setRoot(top.id())
            .setDirectory(top.id())
            .setClone(progress)
            .build());
    return Outcomes.value(top.id());
  }

  private void requireFewUnfinished(int uid) {
    long unfinished =
        state.tree.unnamed.records.live.values().stream()
            .filter(each -> each.hasClone() && each.getClone().getRecord().getCreator() == uid)
            .count();
    if (unfinished >= PER_USER_MAX && !state.caller.isRoot()) {
      throw new Refused(Errno.EMLINK, Reason.TOO_MANY_CLONES, PER_USER_MAX);
    }
  }

  private void store(UnnamedTree clone) {
    state.tree.unnamed.records.put(clone.getRoot(), clone);
    state.orphans.put(clone.getRoot(), state.time.ageMs());
  }

  /** Applies the next command of a clone. Any error abandons the clone, if it is the caller's. */
  public Outcome proceed(ContinueClone op) {
    UnnamedTree clone = state.tree.unnamed.records.get(op.getRoot());
    if (clone == null
        || !clone.hasClone()
        || clone.getClone().getRecord().getCreator() != Callers.ids(state.caller).uid()) {
      throw new Refused(Errno.ESTALE, Reason.CLONE_ABANDONED);
    }
    if (op.getAbandon()) {
      TreeReaper.abandon(state, clone);
      return Outcome.getDefaultInstance();
    }
    try {
      if (op.hasTarget()) {
        return finish(clone.getClone(), op.getTarget());
      }
      if (isCopied(clone.getClone())) {
        return Outcomes.value(0); // Not renewed, or its snapshot could be held forever.
      }
      UnnamedTree next = new CloneStep(state, clone).run();
      store(next);
      return Outcomes.value(isCopied(next.getClone()) ? 0 : 1);
    } catch (Refused refused) {
      TreeReaper.abandon(state, clone);
      throw refused;
    }
  }

  private boolean isCopied(CloneProgress progress) {
    return progress.getDirectory() == 0
        && !state.tree.unnamed.hasCopiedFiles(progress.getRecord().getRoot());
  }

  private Outcome finish(CloneProgress progress, Location target) {
    if (!isCopied(progress) || progress.getSince() != 0) {
      throw new Refused(Errno.EINVAL, Reason.CLONE_INCOMPLETE);
    }
    Tree tree = state.tree;
    Tree.Place place = names.free(target, true);
    Inode parent = place.directory();
    state.caller.requireAdd(parent);
    Inode unnamed = tree.inode(progress.getRecord().getRoot());
    if (parent.id() != progress.getParent() || parent.project() != unnamed.project()) {
      throw new Refused(Errno.ESTALE, Reason.CLONE_TARGET_CHANGED);
    }
    state.history.requireNumbers(tree);

    long nowMs = state.time.dateMs();
    Inode top =
        Arrivals.record(
            state, unnamed.movedTo(parent.id(), nowMs).withLinks(progress.getLinks(), nowMs));
    state.history.deleteHidden(progress.getSnapshot());
    tree.unnamed.records.remove(top.id());
    state.orphans.remove(top.id());
    tree.inodes.put(top.id(), top);
    tree.link(place.key(), top.id());
    tree.touch(parent.id(), 1, nowMs);
    state.changes.added(place.key(), top, Change.Scope.TREE);
    state.copies.put(
        top.id(), new CloneBases(state).finish(progress.getRecord(), progress.getRequest()));
    return Outcomes.attributes(top);
  }
}
