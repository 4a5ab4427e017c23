package io.sandstore.cli.internal.local;

import io.sandstore.control.MemberView;
import io.sandstore.wire.NodeStatus;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Chooses the node that converts next, from one status of the cluster.
 *
 * @param profile the name of the target profile
 */
record ConversionOrder(MemberView view, String profile) {

  private static final long LAG_MAX = 1000;

  private List<String> members() {
    return view.names(_ -> true);
  }

  private boolean is(String name, Predicate<NodeStatus> test) {
    return view.node(name).filter(test).isPresent();
  }

  private boolean isStranded(String name) {
    return is(name, node -> node.getConversion().getStranded());
  }

  /** Returns a node that cannot catch up without converting, else a follower, else the primary. */
  Optional<String> next() {
    return members().stream()
        .filter(name -> is(name, node -> !node.getProfile().equals(profile)))
        .min(
            Comparator.comparing((String name) -> !isStranded(name))
                .thenComparing(name -> name.equals(view.source().getPrimary())));
  }

  /** Returns why the next node must not stop yet, or "". Without one, waits for all. */
  String obstacle() {
    String next = next().orElse("");
    for (String name : members()) {
      if (name.equals(next) || (isStranded(name) && isStranded(next))) {
        continue;
      }
      Optional<NodeStatus> node = view.node(name);
      if (node.isEmpty()) {
        return "waiting for " + name + " to respond";
      }
      if (!node.get().getReady()) {
        return "waiting for %s: %s"
            .formatted(name, String.join("; ", node.get().getNotReadyList()));
      }
      if (view.source().getBehindOrDefault(name, 0) > LAG_MAX) {
        return "waiting for " + name + " to catch up";
      }
    }
    return "";
  }

  /**
   * Returns which nodes may not restart with the new profile yet, or "".
   *
   * @param onlyResponding ignores members that are down, as one may be that has begun to convert
   */
  String unprepared(boolean onlyResponding) {
    if (members().stream().anyMatch(name -> is(name, node -> node.getProfile().equals(profile)))) {
      return ""; // An earlier run has waited for this, and may have left a node stopped.
    }
    List<String> names =
        members().stream()
            .filter(name -> !onlyResponding || view.node(name).isPresent())
            .filter(name -> !is(name, node -> !node.getConversion().getTargetProfile().isEmpty()))
            .toList();
    return names.isEmpty() ? "" : "waiting for a log snapshot on " + String.join(", ", names);
  }

  /** Returns how many block files have yet to move into segments, or "". */
  String blockFiles() {
    long files =
        view.responding().stream().mapToLong(node -> node.getConversion().getBlockFiles()).sum();
    return files == 0
        ? obstacle()
        : String.format(Locale.ROOT, "moving blocks into segments: %,d files left", files);
  }
}
