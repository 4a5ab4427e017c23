package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Account;
import io.sandstore.wire.Answer;
import io.sandstore.wire.GetGrants;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Finds the grants that apply to a file. Linear in the number of accounts. */
final class GrantsQuery {
  private static final int PAGE = 100;
  private static final int DEPTH_MAX = Tree.PATH_BYTES_MAX / 2;

  private GrantsQuery() {}

  /**
   * @param self the caller's user name, or empty
   */
  static Answer answer(NamespaceState state, GetGrants op, Access caller, String self) {
    List<Map<Long, Integer>> ways = ways(state, state.tree.find(op.getLocation(), true, caller));
    Answer.Builder page = Answer.newBuilder();
    for (Account account : state.accounts.all.live.values()) {
      String name = account.getName();
      if (name.compareTo(op.getAfter()) > 0 && (caller.isRoot() || name.equals(self))) {
        effective(account.getUser(), ways)
            .ifPresent(grant -> page.addGrantsBuilder().setUser(name).setGrant(grant));
      }
      if (page.getGrantsCount() == PAGE) {
        return page.setMore(true).build();
      }
    }
    return page.build();
  }

  /** Returns the distance of each ancestor, for each directory that names the inode. */
  private static List<Map<Long, Integer>> ways(NamespaceState state, Inode inode) {
    List<Map<Long, Integer>> ways = new ArrayList<>();
    for (long start : inode.isDirectory() ? List.of(inode.id()) : state.linked.directories(inode)) {
      Map<Long, Integer> distances = new HashMap<>();
      state.tree.scopes(start, DEPTH_MAX).forEach(id -> distances.put(id, distances.size()));
      ways.add(distances);
    }
    return ways;
  }

  /** As in {@code Confined}: the nearest grant on each way counts, and of those the widest. */
  private static Optional<Account.Grant> effective(
      Account.User user, List<Map<Long, Integer>> ways) {
    return ways.stream()
        .flatMap(
            way ->
                user.getTreesList().stream()
                    .filter(grant -> way.containsKey(grant.getDirectory()))
                    .min(
                        Comparator.comparingInt(grant -> way.getOrDefault(grant.getDirectory(), 0)))
                    .stream())
        .max(Comparator.comparing(Account.Grant::getWrites));
  }
}
