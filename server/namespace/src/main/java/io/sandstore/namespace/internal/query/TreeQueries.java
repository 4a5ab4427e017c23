package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.QuotaCommands;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.effect.TreeVersion;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.DirectoryPaths;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DescribeTree;
import io.sandstore.wire.ListSnapshots;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import io.sandstore.wire.TreeRecord;
import java.util.Optional;

/** Answers the queries about snapshots, clones and quotas. */
public final class TreeQueries {
  private static final int PAGE = 200;

  private TreeQueries() {}

  public static Answer answer(
      NamespaceState state, SnapshotSizes sizes, Query query, Access caller) {
    return switch (query.getOpCase()) {
      case LIST_SNAPSHOTS -> listSnapshots(state, sizes, query.getListSnapshots(), caller);
      case DESCRIBE_TREE -> describe(state, query.getDescribeTree(), caller);
      case DIFF_TREES -> DiffQuery.answer(state, query.getDiffTrees(), caller);
      case LIST_QUOTAS -> new QuotaCommands(state).list(query.getListQuotas(), caller);
      default -> throw new IllegalArgumentException("not a tree query: " + query.getOpCase());
    };
  }

  private static Answer listSnapshots(
      NamespaceState state, SnapshotSizes sizes, ListSnapshots op, Access caller) {
    Inode directory = readable(state, op.getDirectory(), caller);
    if (op.hasSubtreeAfter()) {
      return SubtreeCopiesQuery.answer(state, directory.id(), op.getSubtreeAfter(), caller);
    }
    Answer.Builder page = Answer.newBuilder();
    long walked = 0;
    for (TreeRecord snapshot :
        new SnapshotDirectories(state).of(directory, op.getAfter()).limit(PAGE).toList()) {
      if (walked >= state.tree.walkLimit) {
        return page.setMore(true).build();
      }
      TreeRecord.Builder shown = forClients(state, snapshot);
      if (SnapshotPurposes.isRelocated(snapshot)
          && !caller.may(state.tree.inode(snapshot.getRoot()), Access.EXECUTE)) {
        // Only the first name was an entry of this directory.
        shown.setRemovedPath(snapshot.getRemovedPath().split("/", 2)[0]);
      }
      walked += op.getWithoutSizes() || snapshot.getScheduled() ? 0 : sizes.fillIn(state, shown);
      page.addTrees(shown);
    }
    return page.setMore(page.getTreesCount() == PAGE).build();
  }

  private static Answer describe(NamespaceState state, DescribeTree op, Access caller) {
    Inode directory = readable(state, op.getDirectory(), caller);
    DirectoryPaths paths = new DirectoryPaths(state.tree, caller);
    Answer.Builder answer = Answer.newBuilder();
    Optional.ofNullable(state.copies.get(directory.id()))
        .map(record -> op.getWithoutSourceVersion() ? record : withSourceVersion(state, record))
        .map(record -> forClients(state, record))
        .map(record -> record.setSourcePath(paths.of(record.getSource(), record.getSourcePath())))
        .ifPresent(answer::addTrees);
    if (op.getVersion()) {
      answer.setValue(TreeVersion.toReview(state, directory, caller));
    }
    return answer.build();
  }

  /** A clone that was copied in steps has a snapshot of its source instead of that version. */
  private static TreeRecord withSourceVersion(NamespaceState state, TreeRecord record) {
    Inode base = state.tree.inodes.get(record.getBase());
    return base == null || record.getFiles() - 1 > state.tree.walkLimit
        ? record
        : record.toBuilder()
            .setSourceVersion(TreeVersion.of(state, base, Access.unchecked()))
            .build();
  }

  private static TreeRecord.Builder forClients(NamespaceState state, TreeRecord record) {
    TreeRecord.Builder shown =
        record.toBuilder()
            .clearBindings()
            .clearBase()
            .clearStart()
            .clearOwners()
            .clearMoveTargets();
    Moment moment = state.history.moments.of(record.getRoot());
    return moment == null
        ? shown
        : shown.setHeldBytes(moment.heldBytes()).setHeldFiles(moment.heldFiles());
  }

  private static Inode readable(NamespaceState state, Location location, Access caller) {
    Inode directory = BoundedWalk.directory(state, location, caller);
    BoundedWalk.requireRead(caller, directory, location.getPath());
    return directory;
  }
}
