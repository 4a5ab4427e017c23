package io.sandstore.checks;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the layers inside the large packages, which ARCHITECTURE.md lists. */
class PackagesTest {

  private static final int CYCLE_MAX = 10;

  /**
   * Released types cannot leave the root package, so a layer may use some of them. Dependencies are
   * therefore followed transitively: such a type must not lead to a higher layer either.
   */
  @ParameterizedTest
  @CsvSource({
    "clients/client, client, disk transport cache session commit writeback metadata io shard tree merge",
    "clients/trees, trees, write copy history check model",
    "clients/backup, backup, format write restore prune",
    "server/namespace, namespace, fault table state auth effect snapshot query command checkpoint check",
    "server/node, node, peer auth admission lease maintenance extent eviction membership disk request",
    "clients/s3, s3, protocol auth store bucket object multipart lifecycle origin hub extension event server",
    "tools/cli, cli, output connection transfer file serve top manifest admin workspace console bench local training"
  })
  void layersReachOnlyLowerLayersAndClassCyclesAreSmall(String module, String root, String order) {
    List<String> layers = List.of(order.split(" "));
    Map<String, Set<String>> reachable = reachable(dependencies(module, "io.sandstore." + root));
    assertThat(reachable.keySet().stream().map(PackagesTest::layer).filter(l -> !l.isEmpty()))
        .as("the packages below %s.internal", root)
        .hasSameElementsAs(layers);

    List<String> upward = new ArrayList<>();
    reachable.forEach(
        (type, targets) -> {
          int own = layers.indexOf(layer(type));
          targets.stream()
              .filter(target -> own >= 0 && layers.indexOf(layer(target)) > own)
              .forEach(target -> upward.add(type + " reaches " + target));
          assertThat(targets.stream().filter(target -> reachable.get(target).contains(type)))
              .as("the classes in a cycle with %s", type)
              .hasSizeLessThanOrEqualTo(CYCLE_MAX);
        });
    assertThat(upward).isEmpty();
  }

  /** Returns the name of a class's package below {@code internal} or {@code trees}, or "". */
  private static String layer(String type) {
    return type.replaceFirst(".*\\.(?:internal|trees)\\.(\\w+)\\..+|.*", "$1");
  }

  /** Returns the direct dependencies between the top-level classes in and below a package. */
  private static Map<String, Set<String>> dependencies(String module, String root) {
    Path classes = Path.of("../..", module, "target/classes", root.replace('.', '/'));
    Map<String, Set<String>> graph = new TreeMap<>();
    for (JavaClass type : OwnClasses.in(List.of(classes))) {
      Set<String> targets = graph.computeIfAbsent(topLevel(type), _ -> new TreeSet<>());
      type.getDirectDependenciesFromSelf()
          .forEach(dependency -> targets.add(topLevel(dependency.getTargetClass())));
    }
    graph.values().forEach(targets -> targets.retainAll(graph.keySet()));
    return graph;
  }

  private static String topLevel(JavaClass type) {
    return type.getBaseComponentType().getName().replaceFirst("\\$.*", "");
  }

  private static Map<String, Set<String>> reachable(Map<String, Set<String>> graph) {
    Map<String, Set<String>> closure = new TreeMap<>();
    for (String start : graph.keySet()) {
      Set<String> seen = new TreeSet<>();
      Deque<String> pending = new ArrayDeque<>(List.of(start));
      while (!pending.isEmpty()) {
        String next = pending.pop();
        if (seen.add(next)) {
          pending.addAll(graph.get(next));
        }
      }
      closure.put(start, seen);
    }
    return closure;
  }
}
