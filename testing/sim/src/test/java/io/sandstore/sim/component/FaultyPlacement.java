package io.sandstore.sim.component;

import io.sandstore.component.PlacementPolicy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;

/** Ranks the nodes by name, the last one first. */
public final class FaultyPlacement extends FaultProvider implements PlacementPolicy.Provider {

  /** The number in the name of the next node that opens a policy. */
  public static final AtomicInteger NEXT_NODE = new AtomicInteger();

  private static final PlacementPolicy.Node STRANGER =
      new PlacementPolicy.Node("stranger", "", "", 1, List.of());

  private record Policy(boolean isStable, UnaryOperator<List<Node>> order)
      implements PlacementPolicy {
    @Override
    public List<Node> rankNodes(Block block, List<Node> nodes) {
      return order.apply(nodes);
    }
  }

  @Override
  public PlacementPolicy open(Map<String, String> options) {
    int self = NEXT_NODE.getAndIncrement();
    Random random = new Random(self);
    return switch (options.get("fault")) {
      case "throws" -> new Policy(true, nodes -> List.of(nodes.get(-1)));
      case "hangs" -> new Policy(true, _ -> waitUntilInterrupted());
      case "repeats" -> new Policy(true, nodes -> Collections.nCopies(3, nodes.getFirst()));
      case "omits" -> new Policy(true, _ -> List.of());
      case "invents" -> new Policy(true, nodes -> Arrays.asList(STRANGER, null, nodes.getLast()));
      case "null" -> new Policy(true, _ -> null);
      case "shuffles" -> new Policy(true, nodes -> shuffled(nodes, random));
      case "declines" -> new Policy(false, nodes -> withLast("n-" + self, nodes));
      case "unstable" -> new Policy(false, FaultyPlacement::lastNameFirst);
      default -> new Policy(true, FaultyPlacement::lastNameFirst);
    };
  }

  private static List<PlacementPolicy.Node> lastNameFirst(List<PlacementPolicy.Node> nodes) {
    return nodes.stream()
        .sorted(Comparator.comparing(PlacementPolicy.Node::name).reversed())
        .toList();
  }

  private static List<PlacementPolicy.Node> withLast(
      String name, List<PlacementPolicy.Node> nodes) {
    return nodes.stream().sorted(Comparator.comparing(node -> node.name().equals(name))).toList();
  }

  private static <T> List<T> shuffled(List<T> entries, Random random) {
    List<T> copy = new ArrayList<>(entries);
    Collections.shuffle(copy, random);
    return copy;
  }

  private static List<PlacementPolicy.Node> waitUntilInterrupted() {
    try {
      return new CompletableFuture<List<PlacementPolicy.Node>>().get();
    } catch (InterruptedException | ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }
}
