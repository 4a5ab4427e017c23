package io.sandstore.block;

import io.sandstore.component.PlacementPolicy.Disk;
import io.sandstore.component.PlacementPolicy.Node;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Member;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Ranks the members for a block with the profile's policy. Thread-safe. */
final class NodeRanker {
  private final Placer placer;
  private final PeerDisks disks;
  private volatile @Nullable View view;

  /** The active members as a policy sees them. */
  private static final class View {
    final Topology topology;
    final Map<Long, List<Disk>> disks;
    final Node[] nodes = new Node[Configurations.SLOTS_MAX];
    final Map<String, Integer> slots = new HashMap<>();
    final boolean knowsAllDisks;

    View(Topology topology, Map<Long, List<Disk>> disks) {
      this.topology = topology;
      this.disks = disks;
      for (Member member : topology.members(topology.active)) {
        Node node =
            new Node(
                member.getName(),
                member.getZone(),
                member.getHost(),
                topology.weight(member),
                disks.getOrDefault(member.getId(), List.of()));
        nodes[member.getSlot()] = node;
        slots.put(node.name(), member.getSlot());
      }
      this.knowsAllDisks =
          topology.members(topology.active).stream().allMatch(m -> disks.containsKey(m.getId()));
    }
  }

  NodeRanker(Placer placer, PeerDisks disks) {
    this.placer = placer;
    this.disks = disks;
  }

  /** Returns the active members as the policy ranks them, and then the others. */
  Ranking rank(Topology topology, long block, int bytes) {
    View current = view(topology);
    int[] order = topology.drawn(block);
    List<Node> drawn = new ArrayList<>(order.length);
    for (int slot : order) {
      if ((topology.active & (1L << slot)) != 0) {
        drawn.add(current.nodes[slot]);
      }
    }
    int[] slots = new int[order.length];
    int count = 0;
    for (Node node : placer.rankNodes(block, bytes, Collections.unmodifiableList(drawn))) {
      slots[count++] = Objects.requireNonNull(current.slots.get(node.name()));
    }
    for (int slot : order) {
      if ((topology.active & (1L << slot)) == 0) {
        slots[count++] = slot;
      }
    }
    return new Ranking(slots, balances(current));
  }

  /** Returns the ranking on which all members agree, for work that the policy has left undone. */
  Ranking agreed(Topology topology, long block) {
    return new Ranking(topology.drawn(block), placer.isStable());
  }

  /** Returns true if the policy ever moves blocks for balance. */
  boolean isStable() {
    return placer.isStable();
  }

  /** A policy might rank a member wrongly before its disks are known. */
  private boolean balances(View current) {
    return placer.isStable() && (!placer.readsDisksOfNodes() || current.knowsAllDisks);
  }

  private View view(Topology topology) {
    Map<Long, List<Disk>> reported = placer.readsDisksOfNodes() ? disks.of(topology) : Map.of();
    View known = view;
    if (known == null || known.topology != topology || !known.disks.equals(reported)) {
      known = new View(topology, reported);
      view = known;
    }
    return known;
  }
}
