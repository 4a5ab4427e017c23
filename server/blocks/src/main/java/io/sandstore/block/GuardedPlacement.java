package io.sandstore.block;

import io.sandstore.component.PlacementPolicy;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.Mailbox;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls an outside policy on a thread of its own, so that one that hangs or spins takes only that
 * thread. The default policy stands in for a call that throws or is late. Thread-safe.
 */
public final class GuardedPlacement implements PlacementPolicy {
  private static final Logger log = LoggerFactory.getLogger(GuardedPlacement.class);
  private static final Duration CALL_LIMIT = Duration.ofSeconds(1);

  /** The policy is not called for this long after a late call has returned. */
  private static final Duration SUSPENDED = Duration.ofSeconds(10);

  private static final Duration IDLE = Duration.ofMinutes(1);

  /** One in this many rankings of nodes is repeated, to verify that the policy is stable. */
  private static final int VERIFIED = 8;

  private final Clock clock;
  private final PlacementPolicy policy;
  private final Mailbox<Runnable> calls;
  private final ThrottledWarning faults;

  /** Completes with the end of the suspension once the last late call has returned. */
  private volatile CompletableFuture<Deadline> resumes;

  private volatile boolean stable;
  private volatile boolean closed;
  private final AtomicLong rankings = new AtomicLong();

  public GuardedPlacement(Host host, PlacementPolicy policy) {
    this.clock = host.clock();
    this.policy = policy;
    this.calls = new Mailbox<>(clock, Integer.MAX_VALUE); // each caller waits for its call
    this.faults = new ThrottledWarning(clock);
    this.resumes = CompletableFuture.completedFuture(clock.deadline(Duration.ZERO));
    host.threads().startDedicated("placement policy", this::run);
    this.stable = call(chosen -> chosen == policy && chosen.isStable());
  }

  @Override
  public List<Node> rankNodes(Block block, List<Node> nodes) {
    return call(
        chosen -> {
          List<Node> ranked = checked(chosen.rankNodes(block, nodes), Node.class);
          if (stable && rankings.getAndIncrement() % VERIFIED == 0) {
            List<Node> others = nodes.stream().map(GuardedPlacement::withOppositeUse).toList();
            requireSame(ranked, checked(chosen.rankNodes(block, others), Node.class));
          }
          return ranked;
        });
  }

  private static Node withOppositeUse(Node node) {
    List<Disk> disks =
        node.disks().stream()
            .map(
                disk ->
                    new Disk(
                        disk.name(),
                        disk.diskClass(),
                        disk.totalBytes(),
                        Math.max(0, disk.totalBytes() - disk.availableBytes()),
                        Math.max(0, Short.MAX_VALUE - disk.load())))
            .toList();
    return new Node(node.name(), node.zone(), node.host(), node.weight(), disks);
  }

  /** Members would pass blocks back and forth for as long as they trust a false claim. */
  private void requireSame(List<Node> first, List<Node> second) {
    if (!first.stream().map(Node::name).toList().equals(second.stream().map(Node::name).toList())) {
      stable = false;
      log.warn(
          "the placement policy claims to be stable, but is not: blocks no longer move for balance");
    }
  }

  @Override
  public List<Disk> rankDisks(Block block, List<Disk> disks) {
    return call(chosen -> checked(chosen.rankDisks(block, disks), Disk.class));
  }

  /** Copies a result on the policy's thread, because the list is the policy's code too. */
  private static <T> List<T> checked(List<?> ranking, Class<T> type) {
    List<T> entries = new ArrayList<>();
    ranking.stream().filter(type::isInstance).forEach(entry -> entries.add(type.cast(entry)));
    return entries;
  }

  /** Blocks do not move for balance while the default policy stands in. */
  @Override
  public boolean isStable() {
    return stable && !isSuspended();
  }

  private boolean isSuspended() {
    CompletableFuture<Deadline> end = resumes;
    return closed || !end.isDone() || !end.join().passed();
  }

  private <T> T call(Function<PlacementPolicy, T> method) {
    if (!isSuspended()) {
      CompletableFuture<T> result = new CompletableFuture<>();
      calls.put(() -> complete(result, method));
      try {
        return clock.await(result, CALL_LIMIT);
      } catch (ExecutionException e) {
        var _ = faults.report("the placement policy failed; the default ranks this block", e);
      } catch (TimeoutException e) {
        resumes = result.handle((_, _) -> clock.deadline(SUSPENDED));
        var _ = faults.report("the placement policy took over 1 s; the default replaces it", e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    return method.apply(WEIGHTED);
  }

  private <T> void complete(CompletableFuture<T> result, Function<PlacementPolicy, T> method) {
    try {
      result.complete(method.apply(policy));
    } catch (Exception | LinkageError | AssertionError | StackOverflowError e) {
      result.completeExceptionally(e);
    }
    var _ = Thread.interrupted(); // A policy's interrupt must not end the thread.
  }

  private void run() {
    try {
      while (!closed) {
        calls.take(IDLE).forEach(Runnable::run);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  void close() {
    closed = true;
    calls.put(() -> {});
  }
}
