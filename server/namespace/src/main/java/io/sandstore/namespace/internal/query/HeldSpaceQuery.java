package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.DirectoryPaths;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.wire.Answer;
import io.sandstore.wire.GetHeldSpace;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Finds what holds space besides live files. Visits every snapshot and clone. */
final class HeldSpaceQuery {
  private static final int LARGEST_MAX = 10;

  private HeldSpaceQuery() {}

  static Answer answer(NamespaceState state, GetHeldSpace op, Access caller) {
    Map<Long, Boolean> listable = new HashMap<>();
    List<TreeRecord> holders = new ArrayList<>();
    long total = 0;
    for (TreeRecord snapshot : state.copies.live.values()) {
      boolean isClone = snapshot.getName().isEmpty();
      long directory = isClone ? snapshot.getRoot() : snapshot.getSource();
      Moment moment = state.history.moments.of(isClone ? snapshot.getStart() : snapshot.getRoot());
      long bytes = moment == null ? 0 : moment.heldBytes();
      if (bytes > 0 && listable.computeIfAbsent(directory, id -> mayList(state, id, caller))) {
        total = Usage.saturate(total + bytes);
        holders.add(
            TreeRecord.newBuilder()
                .setSource(directory)
                .setSourcePath(isClone ? "" : snapshot.getSourcePath())
                .setName(snapshot.getName())
                .setHeldBytes(bytes)
                .build());
      }
    }
    holders.sort(Comparator.comparingLong(TreeRecord::getHeldBytes).reversed());
    DirectoryPaths paths = new DirectoryPaths(state.tree, caller);
    List<TreeRecord> largest =
        holders.stream()
            .limit(LARGEST_MAX)
            .map(
                each ->
                    each.toBuilder()
                        .setSourcePath(paths.of(each.getSource(), each.getSourcePath()))
                        .build())
            .toList();
    List<TreeRecord> visible = new ArrayList<>();
    if (op.getRanked() != 0) {
      for (TreeRecord copy : state.copies.live.values()) {
        long directory = copy.getName().isEmpty() ? copy.getRoot() : copy.getSource();
        if (listable.computeIfAbsent(directory, id -> mayList(state, id, caller))) {
          visible.add(copy);
        }
      }
    }
    return Answer.newBuilder()
        .setHeldSpace(
            HeldSpace.newBuilder()
                .setBytes(total)
                .setSnapshots(holders.size())
                .addAllHolders(new HolderListing(state, caller, paths).list(visible, op))
                .addAllLargest(largest))
        .build();
  }

  /** The answer has the directory's path, so the caller must also be able to reach it. */
  private static boolean mayList(NamespaceState state, long id, Access caller) {
    try {
      Inode at = state.tree.open(id);
      BoundedWalk.requireRead(caller, at, "");
      while (at.id() != Inode.ROOT) {
        at = state.tree.open(at.parent());
        caller.require(at, Access.EXECUTE, "");
      }
      return true;
    } catch (Refused denied) {
      return false;
    }
  }
}
