package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.DirectoryPaths;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.util.HashMap;
import java.util.Map;

/** Lists the snapshots and clones in a tree without walking it. Linear in those of the cluster. */
final class SubtreeCopiesQuery {
  /** Each record has up to two paths. */
  private static final int PAGE = 50;

  private SubtreeCopiesQuery() {}

  static Answer answer(NamespaceState state, long top, long afterRoot, Access caller) {
    if (!caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_SUBTREE_COPIES);
    }
    DirectoryPaths paths = new DirectoryPaths(state.tree, caller);
    Map<Long, Boolean> inside = new HashMap<>();
    Answer.Builder page = Answer.newBuilder();
    for (TreeRecord copy : state.copies.live.tailMap(afterRoot, false).values()) {
      boolean isClone = copy.getName().isEmpty();
      if (!inside.computeIfAbsent(
          isClone ? copy.getRoot() : copy.getSource(),
          id -> state.tree.scopes(id, Integer.MAX_VALUE).contains(top))) {
        continue;
      }
      if (page.getCopiesCount() == PAGE) {
        return page.setMore(true).build();
      }
      page.addCopiesBuilder()
          .setRoot(copy.getRoot())
          .setSource(copy.getSource())
          .setSourcePath(paths.of(copy.getSource(), copy.getSourcePath()))
          .setName(copy.getName())
          .setPurpose(SnapshotPurposes.of(copy))
          .setClonePath(isClone ? paths.of(copy.getRoot(), "") : "");
    }
    return page.build();
  }
}
