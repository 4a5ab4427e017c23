package io.sandstore.sim;

import static io.sandstore.sim.BrokenRule.require;

import io.sandstore.component.PlacementPolicy;
import io.sandstore.component.PlacementPolicy.Block;
import io.sandstore.component.PlacementPolicy.Disk;
import io.sandstore.component.PlacementPolicy.Node;
import io.sandstore.host.Frame;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Checks the rules of {@link PlacementPolicy}. */
final class PlacementContract {

  private static final int BLOCKS = 5000;

  /** 100 microseconds for each call. */
  private static final Duration TIME_MAX = Duration.ofSeconds(1);

  private static final List<String> CLASSES = List.of("", "ssd", "nvme", "hdd", "other");
  private static final List<Integer> EDGES = List.of(1, 4096, 1 << 20, Frame.PAYLOAD_BYTES_MAX);

  private record Case(Block block, List<Node> nodes, List<Disk> disks) {}

  private final PlacementPolicy.Provider provider;
  private final Map<String, String> options;
  private final Random random;

  PlacementContract(PlacementPolicy.Provider provider, Map<String, String> options, long seed) {
    this.provider = provider;
    this.options = options;
    this.random = new Random(seed);
  }

  void check() {
    List<Case> cases = IntStream.range(0, BLOCKS).mapToObj(this::anyCase).toList();
    BrokenRule.check("RanksEveryBlock", () -> ranks(provider.open(options), cases));
    BrokenRule.check("Stable", () -> staysStable(cases));
  }

  private void ranks(PlacementPolicy policy, List<Case> cases) {
    long spent = 0;
    for (Case one : cases) {
      long started = System.nanoTime();
      List<Node> nodes = policy.rankNodes(one.block, one.nodes);
      List<Disk> disks = policy.rankDisks(one.block, one.disks);
      spent += System.nanoTime() - started;
      requireEachOnce("rankNodes", one.nodes, nodes, Node::name);
      requireEachOnce("rankDisks", one.disks, disks, Disk::name);
      require(
          spent < TIME_MAX.toNanos(),
          "Fast",
          "took over %d s to rank the nodes and disks for %d blocks",
          TIME_MAX.toSeconds(),
          BLOCKS);
    }
  }

  private static <T> void requireEachOnce(
      String method, List<T> given, @Nullable List<T> ranked, Function<T, String> name) {
    if (ranked == null || ranked.size() != given.size() || !ranked.containsAll(given)) {
      throw new BrokenRule(
          "EachOnce",
          "%s was given %s and returned %s"
              .formatted(method, names(given, name), ranked == null ? null : names(ranked, name)));
    }
  }

  private static <T> List<String> names(List<T> entries, Function<T, String> name) {
    return entries.stream().map(entry -> entry == null ? "null" : name.apply(entry)).toList();
  }

  /** Another instance gets the blocks in another order, with other loads and available space. */
  private void staysStable(List<Case> cases) {
    PlacementPolicy policy = provider.open(options);
    PlacementPolicy other = provider.open(options);
    if (!policy.isStable()) {
      return;
    }
    List<List<String>> first =
        cases.stream()
            .map(one -> names(policy.rankNodes(one.block, one.nodes), Node::name))
            .toList();
    for (int i = cases.size() - 1; i >= 0; i--) {
      Case one = cases.get(i);
      List<Node> later = one.nodes.stream().map(this::withOtherUse).toList();
      List<String> second = names(other.rankNodes(one.block, later), Node::name);
      require(
          second.equals(first.get(i)),
          "Stable",
          "isStable is true, but rankNodes returned %s for %s, and %s with other loads, available space and earlier calls",
          first.get(i),
          one.block,
          second);
    }
  }

  private Case anyCase(int index) {
    int bytes =
        index < EDGES.size()
            ? EDGES.get(index)
            : 1 + (random.nextInt(Frame.PAYLOAD_BYTES_MAX) >> random.nextInt(22));
    List<Node> nodes = new ArrayList<>();
    for (int i = random.nextInt(9); i >= 0; i--) {
      nodes.add(
          new Node(
              "sandstore-" + i,
              random.nextBoolean() ? "" : "zone-" + random.nextInt(3),
              random.nextBoolean() ? "" : "host-" + random.nextInt(5),
              1 + random.nextInt(1 << 20),
              anyDisks(random.nextInt(4))));
    }
    Collections.shuffle(nodes, random);
    long id = 1 + (random.nextLong() >>> (2 + random.nextInt(62)));
    return new Case(new Block(id, bytes), List.copyOf(nodes), anyDisks(2 + random.nextInt(4)));
  }

  private List<Disk> anyDisks(int count) {
    return IntStream.range(0, count)
        .mapToObj(
            i -> {
              String diskClass = CLASSES.get(random.nextInt(CLASSES.size()));
              return inAnyUse("disk-" + i, diskClass, 1L << random.nextInt(20, 50));
            })
        .toList();
  }

  private Disk inAnyUse(String name, String diskClass, long totalBytes) {
    long available = random.nextInt(4) == 0 ? 0 : random.nextLong(totalBytes);
    return new Disk(name, diskClass, totalBytes, available, random.nextInt(4) * random.nextInt(64));
  }

  private Node withOtherUse(Node node) {
    List<Disk> disks =
        node.disks().stream()
            .map(disk -> inAnyUse(disk.name(), disk.diskClass(), disk.totalBytes()))
            .toList();
    return new Node(node.name(), node.zone(), node.host(), node.weight(), disks);
  }
}
