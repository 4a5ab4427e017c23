package io.sandstore.cli.internal.admin;

import io.sandstore.client.SandstoreClient;
import io.sandstore.control.MemberView;
import io.sandstore.health.internal.Health;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Waits for the cluster to carry out membership changes, and prints what remains. */
public final class MembershipProgress {

  public static final int STALL_SECONDS = 300;

  private static final Duration POLL = Duration.ofSeconds(1);
  private static final long DOWN_AFTER_MS = 10_000;
  private static final Duration PRINT = Duration.ofSeconds(3);

  /** The nodes' estimates of the data to move lag behind a change. */
  private static final int BALANCED_POLLS = 3;

  private final SandstoreClient client;
  private final Duration stall;

  /**
   * @param stall a wait fails with EAGAIN after this long without progress
   */
  public MembershipProgress(SandstoreClient client, Duration stall) {
    this.client = client;
    this.stall = stall;
  }

  /** Returns the members as soon as one responds; fails with ETIMEDOUT after {@code limit}. */
  public MemberView current(Duration limit) throws IOException, InterruptedException {
    long start = System.nanoTime();
    while (true) {
      MemberView view = new MemberView(client.status());
      if (view.source().getMembersCount() > 0) {
        return view;
      }
      if (System.nanoTime() - start > limit.toNanos()) {
        throw new PosixException(
            Errno.ETIMEDOUT, "no member of the cluster responds: check --target and --certs");
      }
      Thread.sleep(POLL);
    }
  }

  void awaitJoined(List<String> names) throws IOException, InterruptedException {
    await(
        1,
        view -> {
          List<String> absent =
              names.stream()
                  .filter(name -> view.member(name).isEmpty() || !isReady(view, name))
                  .toList();
          return absent.isEmpty()
              ? ""
              : "waiting for " + String.join(", ", absent) + " to start and join";
        });
  }

  private static boolean isReady(MemberView view, String name) {
    return view.node(name).map(NodeStatus::getReady).orElse(false);
  }

  /** Waits until all members that are not being removed are ready. */
  public void awaitReady() throws IOException, InterruptedException {
    awaitJoined(current(stall).names(member -> !member.getLeaving()));
  }

  void awaitDrained(List<String> names) throws IOException, InterruptedException {
    warnOfLoss(await(1, view -> draining(view, names, MembershipProgress::isDrained)), names);
  }

  private static void warnOfLoss(MemberView view, List<String> names) {
    lossWarning(view, names).ifPresent(text -> System.err.println("sandstore: warning: " + text));
  }

  /** Returns why the disks of drained nodes must be kept: lost blocks are not moved off them. */
  public static Optional<String> lossWarning(MemberView view, List<String> names) {
    long lost = view.source().getLostBlocks();
    return lost == 0 || names.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "%d block(s) are lost, and %s may have the last readable copies: keep their data until 'sandstore fsck' finds no damaged file"
                .formatted(lost, String.join(", ", names)));
  }

  private static boolean isDrained(MemberStatus status) {
    return status.getMember().getDraining()
        && !status.getMember().getLeaving()
        && status.getBlocks() == 0
        && status.getWaitingFor().isEmpty();
  }

  void awaitRemoved(List<String> names) throws IOException, InterruptedException {
    warnOfLoss(await(1, view -> draining(view, names, status -> false)), names);
    System.out.println("removed " + String.join(", ", names));
  }

  private static String draining(
      MemberView view, List<String> names, Predicate<MemberStatus> done) {
    return names.stream()
        .flatMap(name -> view.member(name).stream())
        .filter(done.negate())
        .map(
            status ->
                "%s holds %s%s"
                    .formatted(
                        status.getMember().getName(),
                        Text.bytes(status.getBytes()),
                        status.getWaitingFor().isEmpty()
                            ? ""
                            : " (" + status.getWaitingFor() + ")"))
        .collect(Collectors.joining("; "));
  }

  void awaitVoters(int voters) throws IOException, InterruptedException {
    await(
        1,
        view -> {
          int actual = view.names(member -> !member.getLearner()).size();
          return actual == voters
              ? ""
              : "%d members vote, waiting for %d".formatted(actual, voters);
        });
  }

  /** Waits until no drain, repair or rebalancing is pending. */
  void awaitSettled() throws IOException, InterruptedException {
    await(
        1, view -> draining(view, view.names(Member::getDraining), MembershipProgress::isDrained));
    await(
        1,
        view -> {
          long blocks = Health.repairableBlocks(view.source());
          return blocks > 0
              ? "repairing: " + blocks + " blocks lack a replica"
              : view.responding().stream()
                  .filter(NodeStatus::getRestoring)
                  .map(
                      node ->
                          "%s is restoring the blocks of a disk, and has %d"
                              .formatted(node.getName(), node.getBlocks()))
                  .collect(Collectors.joining("; "));
        });
    awaitBalanced();
  }

  void awaitBalanced() throws IOException, InterruptedException {
    MemberView last = await(BALANCED_POLLS, MembershipProgress::rebalancing);
    MemberTable.lines(last).forEach(System.out::println);
  }

  private static String rebalancing(MemberView view) {
    if (view.bytesToMove() > 0) {
      return String.format(
          Locale.ROOT, "rebalancing: %,d MiB to move", Math.ceilDiv(view.bytesToMove(), 1 << 20));
    }
    // A busy node can miss a status request, and its pending moves are then unknown.
    return view.members().stream()
        .filter(status -> status.getSilentMs() < DOWN_AFTER_MS)
        .map(status -> status.getMember().getName())
        .filter(name -> view.node(name).isEmpty())
        .findFirst()
        .map(name -> "waiting for the status of " + name)
        .orElse("");
  }

  /** Prints what {@code pending} returns until that is empty, and returns the view of then. */
  public MemberView await(Function<MemberView, String> pending)
      throws IOException, InterruptedException {
    return await(1, pending);
  }

  /** Polls until {@code pending} returns "" this many times in a row. */
  private MemberView await(int polls, Function<MemberView, String> pending)
      throws IOException, InterruptedException {
    String printed = "";
    long printedAt = System.nanoTime();
    for (int done = 0; ; Thread.sleep(POLL)) {
      MemberView view = new MemberView(client.status());
      String line = view.hasPrimary() ? pending.apply(view) : "waiting for a primary";
      Duration since = Duration.ofNanos(System.nanoTime() - printedAt);
      done = line.isEmpty() ? done + 1 : 0;
      if (done == polls) {
        return view;
      }
      if (done > 0) {
        continue;
      }
      if (line.equals(printed) && since.compareTo(stall) > 0) {
        throw new PosixException(
            Errno.EAGAIN,
            "no progress for %d s: %s; see 'sandstore status', and run the same command to continue"
                .formatted(stall.toSeconds(), line));
      }
      if (printed.isEmpty() || (!line.equals(printed) && since.compareTo(PRINT) > 0)) {
        System.out.println(line);
        printed = line;
        printedAt = System.nanoTime();
      }
    }
  }
}
