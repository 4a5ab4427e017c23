package io.sandstore.block;

import io.sandstore.component.PlacementPolicy;
import io.sandstore.component.PlacementPolicy.Block;
import io.sandstore.component.PlacementPolicy.Disk;
import io.sandstore.component.PlacementPolicy.Node;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Ranks nodes and disks with a {@link PlacementPolicy}. A result has exactly the entries of the
 * argument, whatever the policy returns. Thread-safe.
 */
public final class Placer {
  public static final Placer DEFAULT = new Placer(PlacementPolicy.WEIGHTED);

  private final PlacementPolicy policy;

  /**
   * @param policy thread-safe, and neither throws nor blocks; see {@link GuardedPlacement}
   */
  public Placer(PlacementPolicy policy) {
    this.policy = policy;
  }

  /** Returns the disks in the order in which to try them for a block of this size. */
  List<Disk> rankDisks(long block, int bytes, List<Disk> disks) {
    if (disks.size() < 2) {
      return disks;
    }
    List<Disk> drawn =
        disks.stream().sorted(Comparator.comparingDouble(disk -> key(block, disk))).toList();
    return permutation(drawn, policy.rankDisks(new Block(block, bytes), drawn), Disk::name);
  }

  private static double key(long block, Disk disk) {
    // Not a member's seed, or the blocks that a node wins would favor the disk of the same name.
    double draw = Topology.draw(block, Placement.hash(disk.name().hashCode(), 0));
    return -StrictMath.log(1 - draw) / Math.max(1, disk.availableBytes());
  }

  /**
   * Returns the nodes, best first.
   *
   * @param drawn immutable, and in the order of {@link Topology#drawn}
   */
  List<Node> rankNodes(long block, int bytes, List<Node> drawn) {
    return drawn.isEmpty()
        ? drawn
        : permutation(drawn, policy.rankNodes(new Block(block, bytes), drawn), Node::name);
  }

  boolean isStable() {
    return policy.isStable();
  }

  /** Returns false if nodes need not query each other's disks. */
  boolean readsDisksOfNodes() {
    return this != DEFAULT;
  }

  void close() {
    if (policy instanceof GuardedPlacement guarded) {
      guarded.close();
    }
  }

  private static <T> List<T> permutation(
      List<T> given, List<? extends @Nullable T> ranked, Function<T, String> name) {
    if (ranked == given) {
      return given;
    }
    List<T> left = new ArrayList<>(given);
    List<T> order = new ArrayList<>(given.size());
    for (T entry : ranked) {
      for (int i = 0; entry != null && i < left.size(); i++) {
        if (name.apply(left.get(i)).equals(name.apply(entry))) {
          order.add(left.remove(i));
          break;
        }
      }
    }
    order.addAll(left);
    return order;
  }
}
