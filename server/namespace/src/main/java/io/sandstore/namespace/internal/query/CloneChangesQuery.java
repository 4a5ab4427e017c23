package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.snapshot.CloneChanges;
import io.sandstore.namespace.internal.snapshot.CloneComparison;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.wire.Answer;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ListCloneChanges;
import io.sandstore.wire.TreeRecord;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Computes one page of {@link CloneChanges}, within the bounds of a {@link DiffQuery}. */
final class CloneChangesQuery {
  private static final int PATHS_MAX = 64;

  private final NamespaceState state;
  private final Access caller;
  private final CloneComparison comparison;
  private final AttributeDiff attributes;
  private final boolean hasSource;
  private final boolean baseHasData;

  private CloneChangesQuery(
      NamespaceState state, Access caller, TreeRecord clone, @Nullable Inode source) {
    this.state = state;
    this.caller = caller;
    this.comparison = new CloneComparison(state, clone);
    this.hasSource = source != null;
    Moment start = Objects.requireNonNull(state.history.moments.of(clone.getStart()));
    this.baseHasData = start.keepsData();
    Inode before = source == null ? state.tree.inode(start.root()) : source;
    this.attributes = new AttributeDiff(state, caller, before, state.tree.inode(clone.getRoot()));
  }

  static Answer answer(NamespaceState state, ListCloneChanges op, Access caller) {
    Tree.checkPath(op.getAfter());
    TreeRecord clone =
        state.copies.get(BoundedWalk.directory(state, op.getWorkspace(), caller).id());
    if (clone == null || !clone.getName().isEmpty()) {
      throw new Refused(Errno.EINVAL, Reason.NOT_CLONE, op.getWorkspace().getPath());
    }
    Inode source = op.hasSource() ? BoundedWalk.directory(state, op.getSource(), caller) : null;
    if (source != null && source.id() != clone.getSource()) {
      throw new Refused(Errno.EINVAL, Reason.PROMOTE_WRONG_SOURCE, op.getSource().getPath());
    }
    if (op.getPathsCount() > 0) {
      return new CloneChangesQuery(state, caller, clone, source).lookUp(op, clone, source);
    }
    CloneChanges changes = new CloneChanges(state, caller, clone, source, op.getSourceChanges());
    if (!op.getAfter().isEmpty()) {
      changes.seek(op.getAfter());
      if (op.getPastEntries()) {
        changes.skipEntries();
      }
    }
    return new CloneChangesQuery(state, caller, clone, source).page(changes);
  }

  private Answer lookUp(ListCloneChanges op, TreeRecord clone, @Nullable Inode source) {
    if (op.getPathsCount() > PATHS_MAX) {
      throw new Refused(Errno.E2BIG, Reason.TOO_MANY_ENTRIES, PATHS_MAX);
    }
    Answer.Builder answer = Answer.newBuilder();
    for (String path : op.getPathsList()) {
      Tree.checkPath(path);
      CloneChanges.Found found = new CloneChanges(state, caller, clone, source, false).at(path);
      answer.addCloneChanges(
          found == null ? CloneChange.newBuilder().setPath(path).build() : describe(found));
    }
    return answer.build();
  }

  private Answer page(CloneChanges changes) {
    Answer.Builder answer = Answer.newBuilder();
    int visits = 0;
    int bytes = 0;
    while (!changes.isDone()) {
      String previous = changes.position();
      CloneChanges.Found found = changes.step();
      if (changes.position().equals(previous)) {
        continue; // It has left a directory. A page must end at a name, or it would not advance.
      }
      visits++;
      if (found != null) {
        CloneChange change = describe(found);
        answer.addCloneChanges(change);
        bytes += change.getSerializedSize();
        visits += DiffQuery.repeatedWork(state, found.files().ours());
        visits += DiffQuery.repeatedWork(state, found.files().theirs());
      }
      if (visits + attributes.work() / DiffQuery.LINKS_PER_VISIT >= DiffQuery.VISITS_MAX
          || bytes > DiffQuery.BYTES_MAX) {
        return answer.setMore(true).setTarget(changes.position()).build();
      }
    }
    return answer.build();
  }

  private CloneChange describe(CloneChanges.Found found) {
    Inode base = found.files().base();
    Inode ours = found.files().ours();
    Inode theirs = found.files().theirs();
    CloneChange.Builder change =
        CloneChange.newBuilder()
            .setPath(found.path())
            .setOursChanged(found.oursChanged())
            .setTheirsChanged(hasSource && found.theirsChanged())
            .setLanding(found.landing())
            .setInNewDirectory(found.isInNewDirectory());
    if (base != null) {
      change.setBase(file(base)).setBaseReadable(baseHasData && base.isRegular() && mayOpen(base));
    }
    if (ours != null) {
      change
          .setOurs(file(ours).setIdentity(CloneComparison.identity(state, caller, ours)))
          .setOursReattributed(
              base == null || !comparison.haveSameOwnerAndXattrs(base, ours, true));
    }
    if (theirs != null) {
      change
          .setTheirs(file(theirs).setIdentity(CloneComparison.identity(state, caller, theirs)))
          .setTheirsReattributed(
              base == null
                  || !comparison.hasRecordedOwner(base, theirs)
                  || !comparison.haveSameOwnerAndXattrs(base, theirs, false));
    }
    if (ours != null && found.oursChanged()) {
      compare(found, ours, change);
    }
    return change.build();
  }

  private void compare(CloneChanges.Found found, Inode ours, CloneChange.Builder change) {
    Inode before = hasSource ? found.files().theirs() : found.files().base();
    Inode directory = hasSource ? found.directory().theirs() : found.directory().base();
    if (before == null || directory == null) {
      change.addAllAttributes(attributes.ofAdded(ours));
      return;
    }
    boolean readable = BoundedWalk.mayRead(caller, before) && BoundedWalk.mayRead(caller, ours);
    // A base without data has no extents to compare.
    boolean sameContents =
        readable
            && ((hasSource || baseHasData || !ours.isRegular())
                ? comparison.haveSameContents(ours, before)
                : state.history.original(before.id()) == ours.id()
                    && before.size() == ours.size()
                    && before.overwrites() == ours.overwrites());
    long parent = Objects.requireNonNull(found.directory().ours()).id();
    BoundedWalk.Entry entry = new BoundedWalk.Entry(new Keys.Dentry(parent, found.name()), ours);
    change
        .setSameContents(sameContents)
        .setSameAttributes(readable && comparison.haveSameOwnerAndXattrs(ours, before, !hasSource))
        .addAllAttributes(attributes.of(directory, before, entry, sameContents));
  }

  private boolean mayOpen(Inode base) {
    return caller.may(base, Access.READ)
        && (!(caller instanceof Confined user) || user.reaches(base));
  }

  private static CloneChange.File.Builder file(Inode inode) {
    return CloneChange.File.newBuilder()
        .setAttributes(inode.attributes())
        .setTarget(inode.target());
  }
}
