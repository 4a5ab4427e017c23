package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.DirectoryPaths;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.ScheduleTable;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.wire.Answer;
import io.sandstore.wire.ListSchedules;
import io.sandstore.wire.ScheduleRecord;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/** Lists snapshot schedules. */
final class ScheduleQuery {
  private static final int PAGE = 100;
  private static final int DEPTH_MAX = Tree.PATH_BYTES_MAX / 2;

  /** Bounds the search for caches below a directory, which serves only a warning. */
  private static final int MARKS_CHECKED_MAX = 1024;

  private ScheduleQuery() {}

  static Answer answer(NamespaceState state, ListSchedules op, Access caller) {
    List<ScheduleRecord> page =
        state
            .schedules
            .records
            .live
            .tailMap(ScheduleTable.Key.of(op.getAfter()), false)
            .values()
            .stream()
            .filter(selection(state, op, caller))
            .limit(PAGE)
            .toList();
    Set<Long> aboveCaches = page.isEmpty() ? Set.of() : aboveCaches(state);
    Answer.Builder answer = Answer.newBuilder().setMore(page.size() == PAGE);
    DirectoryPaths paths = new DirectoryPaths(state.tree, caller);
    for (ScheduleRecord schedule : page) {
      boolean overCache =
          aboveCaches.contains(schedule.getDirectory())
              || state.tree.scopes(schedule.getDirectory(), DEPTH_MAX).stream()
                  .anyMatch(id -> isCache(state, id));
      answer.addSchedules(
          schedule.toBuilder()
              .clearCredentials()
              .setOverCache(overCache)
              .setPath(paths.of(schedule.getDirectory(), schedule.getPath())));
    }
    return answer.build();
  }

  private static Predicate<ScheduleRecord> selection(
      NamespaceState state, ListSchedules op, Access caller) {
    if (!op.hasDirectory()) {
      return each -> caller.isRoot() || each.getCreator() == Callers.ids(caller).uid();
    }
    long directory = BoundedWalk.directory(state, op.getDirectory(), caller).id();
    Set<Long> ancestors = new HashSet<>(state.tree.scopes(directory, DEPTH_MAX));
    return each -> ancestors.contains(each.getDirectory());
  }

  private static Set<Long> aboveCaches(NamespaceState state) {
    Set<Long> directories = new HashSet<>();
    state.xattrs.marked.stream()
        .limit(MARKS_CHECKED_MAX)
        .filter(id -> isCache(state, id))
        .forEach(id -> directories.addAll(state.tree.scopes(id, DEPTH_MAX)));
    return directories;
  }

  private static boolean isCache(NamespaceState state, long inode) {
    return state.xattrs.cacheMark(inode).filter(CacheMark::evictable).isPresent();
  }
}
