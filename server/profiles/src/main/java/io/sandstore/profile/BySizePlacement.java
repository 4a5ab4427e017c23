package io.sandstore.profile;

import io.sandstore.component.PlacementPolicy;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * {@code placement = by-size}: small blocks go to fast disks and large ones to slow disks. Disks of
 * any other class rank between the two. Thread-safe.
 */
public final class BySizePlacement implements PlacementPolicy {

  private static final int SMALL_KB_MAX = 4096;

  /** The rank of a disk that is neither fast nor slow, and of a node whose disks are unknown. */
  private static final int NEUTRAL = 1;

  /** Provides the policy. */
  public static final class Provider implements PlacementPolicy.Provider {
    @Override
    public String name() {
      return "by-size";
    }

    @Override
    public String description() {
      return "small blocks go to fast disks, and large blocks to slow disks";
    }

    @Override
    public List<Option> options() {
      return List.of(
          new Option("small-kb", "1024", "blocks below this many KiB are small"),
          new Option("fast", "ssd,nvme", "the classes of fast disks"),
          new Option("slow", "hdd", "the classes of slow disks"));
    }

    @Override
    public void check(Map<String, String> options) {
      var _ = open(options);
    }

    @Override
    public PlacementPolicy open(Map<String, String> options) {
      return new BySizePlacement(options);
    }
  }

  private final int smallBytes;
  private final Set<String> fast;
  private final Set<String> slow;

  private BySizePlacement(Map<String, String> options) {
    String small = options.getOrDefault("small-kb", "");
    if (!small.matches("[1-9][0-9]{0,3}") || Integer.parseInt(small) > SMALL_KB_MAX) {
      throw new IllegalArgumentException(
          "small-kb must be a number from 1 to %d, not '%s'".formatted(SMALL_KB_MAX, small));
    }
    this.smallBytes = Integer.parseInt(small) << 10;
    this.fast = classes("fast", options);
    this.slow = classes("slow", options);
    if (fast.stream().anyMatch(slow::contains)) {
      throw new IllegalArgumentException(
          "a class cannot be both fast (%s) and slow (%s)"
              .formatted(options.get("fast"), options.get("slow")));
    }
  }

  private static Set<String> classes(String option, Map<String, String> options) {
    String value = options.getOrDefault(option, "");
    Set<String> classes =
        Stream.of(value.split(",", -1)).map(String::strip).collect(Collectors.toUnmodifiableSet());
    if (!classes.stream().allMatch(each -> each.matches("[a-z0-9-]+"))) {
      throw new IllegalArgumentException(
          "%s must list classes of disks in lower case, such as ssd,nvme, not '%s'"
              .formatted(option, value));
    }
    return classes;
  }

  @Override
  public List<Node> rankNodes(Block block, List<Node> nodes) {
    return nodes.stream().sorted(Comparator.comparingInt(node -> rank(block, node))).toList();
  }

  @Override
  public List<Disk> rankDisks(Block block, List<Disk> disks) {
    return disks.stream()
        .sorted(
            Comparator.<Disk>comparingInt(disk -> rank(block, disk)).thenComparingInt(Disk::load))
        .toList();
  }

  @Override
  public boolean isStable() {
    return true;
  }

  private int rank(Block block, Node node) {
    return node.disks().stream().mapToInt(disk -> rank(block, disk)).min().orElse(NEUTRAL);
  }

  private int rank(Block block, Disk disk) {
    boolean small = block.bytes() < smallBytes;
    if ((small ? fast : slow).contains(disk.diskClass())) {
      return NEUTRAL - 1;
    }
    return (small ? slow : fast).contains(disk.diskClass()) ? NEUTRAL + 1 : NEUTRAL;
  }
}
