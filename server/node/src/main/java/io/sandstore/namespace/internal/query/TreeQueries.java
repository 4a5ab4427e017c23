package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.effect.QuotaCommands;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.effect.TreeVersion;
import io.sandstore.namespace.internal.effect.TreeWalk;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DescribeTree;
import io.sandstore.wire.ListSnapshots;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import io.sandstore.wire.TreeRecord;
import java.util.List;
import java.util.Optional;

/** Answers the queries about snapshots, clones and quotas. */
public final class TreeQueries {
  private static final int PAGE = 200;

  private TreeQueries() {}

  public static Answer answer(NamespaceState state, Query query, Access caller) {
    if (!state.level.includes(FeatureLevel.RELEASE_0_3)) {
      throw Refused.levelTooLow(state.level, FeatureLevel.RELEASE_0_3);
    }
    return switch (query.getOpCase()) {
      case LIST_SNAPSHOTS -> listSnapshots(state, query.getListSnapshots(), caller);
      case DESCRIBE_TREE -> describe(state, query.getDescribeTree(), caller);
      case DIFF_TREES -> DiffQuery.answer(state, query.getDiffTrees(), caller);
      case LIST_QUOTAS -> new QuotaCommands(state).list(query.getListQuotas(), caller);
      default -> throw new IllegalArgumentException("not a tree query: " + query.getOpCase());
    };
  }

  private static Answer listSnapshots(NamespaceState state, ListSnapshots op, Access caller) {
    Inode directory = readable(state, op.getDirectory(), caller);
    List<TreeRecord> page =
        new SnapshotDirectories(state)
            .of(directory, op.getAfter())
            .limit(PAGE)
            .map(TreeQueries::forClients)
            .toList();
    return Answer.newBuilder().addAllTrees(page).setMore(page.size() == PAGE).build();
  }

  private static Answer describe(NamespaceState state, DescribeTree op, Access caller) {
    Inode directory = readable(state, op.getDirectory(), caller);
    Answer.Builder answer = Answer.newBuilder();
    Optional.ofNullable(state.copies.get(directory.id()))
        .map(TreeQueries::forClients)
        .ifPresent(answer::addTrees);
    if (op.getVersion()) {
      answer.setValue(TreeVersion.of(state, directory, caller));
    }
    return answer.build();
  }

  private static TreeRecord forClients(TreeRecord record) {
    return record.toBuilder().clearBindings().build();
  }

  private static Inode readable(NamespaceState state, Location location, Access caller) {
    Inode directory = TreeWalk.directory(state, location, caller);
    TreeWalk.requireRead(caller, directory, location.getPath());
    return directory;
  }
}
