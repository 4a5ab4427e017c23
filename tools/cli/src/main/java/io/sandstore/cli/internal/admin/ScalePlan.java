package io.sandstore.cli.internal.admin;

import io.sandstore.client.SandstoreClient;
import io.sandstore.control.MemberView;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The changes that leave a cluster with the numbered nodes NAME-0 to NAME-(N-1). It is derived from
 * the current members alone, so an interrupted run can be repeated or reversed.
 *
 * @param reinstated kept members whose removal has to be cancelled
 * @param voters 3 or 5; 0 leaves them unchanged
 */
public record ScalePlan(
    List<String> kept, List<String> reinstated, List<String> surplus, int voters) {

  static final int NODES_MAX = 32;

  /** Rejects sizes that no cluster can be scaled to. */
  public static void validate(int nodes, int nodesMax, @Nullable Integer voters) {
    if (nodes < 3 || nodes > nodesMax) {
      throw new IllegalArgumentException(
          "the number of nodes must be from 3 to %d, not %d".formatted(nodesMax, nodes));
    }
    if (voters != null && validVoters(voters) > nodes) {
      throw new IllegalArgumentException(
          "%d voters need at least as many nodes, not %d".formatted(voters, nodes));
    }
  }

  static int validVoters(int voters) {
    if (voters != 3 && voters != 5) {
      throw new IllegalArgumentException("the number of voters must be 3 or 5, not " + voters);
    }
    return voters;
  }

  static void requireResizable(MemberView view) throws PosixException {
    if (view.source().getVotersWanted() == 0) {
      throw new PosixException(
          Errno.EOPNOTSUPP,
          "the members are fixed with profile '%s': scaling needs a Raft profile and a running cluster"
              .formatted(view.source().getProfile()));
    }
  }

  public static ScalePlan of(MemberView view, int nodes, @Nullable Integer voters)
      throws PosixException {
    List<String> names =
        view.source().getMembersList().stream().map(Member::getName).sorted().toList();
    String stem = names.getFirst().replaceFirst("\\d+$", "");
    if (!stem.endsWith("-")
        || !names.stream().allMatch(name -> name.matches(Pattern.quote(stem) + "(0|[1-9]\\d*)"))) {
      throw new IllegalArgumentException(
          "scaling needs numbered names like sandstore-0, not %s: use 'sandstore node add' and 'sandstore node remove'"
              .formatted(names));
    }
    if (nodes != names.size() || voters != null) {
      validate(nodes, NODES_MAX, voters);
      requireResizable(view);
    }
    List<String> kept = IntStream.range(0, nodes).mapToObj(i -> stem + i).toList();
    return new ScalePlan(
        kept,
        view.names(member -> member.getLeaving() && kept.contains(member.getName())),
        names.stream().filter(name -> !kept.contains(name)).toList(),
        voters == null ? 0 : voters);
  }

  /** Removes the surplus members, after which their nodes may be stopped. */
  public void shrink(SandstoreClient client, MembershipProgress progress)
      throws IOException, InterruptedException {
    if (!reinstated.isEmpty()) {
      client.members().undrain(reinstated);
    }
    if (!surplus.isEmpty()) {
      client.members().remove(surplus);
      progress.awaitRemoved(surplus);
    }
  }

  /** Carries out the whole plan. The caller starts the new nodes. */
  public void apply(SandstoreClient client, MembershipProgress progress)
      throws IOException, InterruptedException {
    if (!reinstated.isEmpty()) {
      client.members().undrain(reinstated); // before the removal completes during the wait
    }
    progress.awaitJoined(kept);
    shrink(client, progress);
    if (voters != 0) {
      client.members().setVoters(voters);
      progress.awaitVoters(voters);
    }
    progress.awaitBalanced();
  }
}
