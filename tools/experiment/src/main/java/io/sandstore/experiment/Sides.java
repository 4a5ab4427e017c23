package io.sandstore.experiment;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Combines profiles, substrates and versions into the sides of an experiment. */
final class Sides {

  static final int VERSIONS_MAX = 4;

  private Sides() {}

  /** Resolves the names of {@code --versions}. A single one is compared with the working tree. */
  static List<Version> versions(List<String> names, Site site) throws IOException {
    if (names.size() > VERSIONS_MAX) {
      throw new IllegalArgumentException(
          "--versions takes up to %d versions, not %d".formatted(VERSIONS_MAX, names.size()));
    }
    List<Version> versions = new ArrayList<>();
    for (String name :
        names.size() == 1 ? List.of(names.getFirst(), Version.WORKING_TREE) : names) {
      Version version = site.version(name);
      if (versions.stream().anyMatch(other -> other.label().equals(version.label()))) {
        throw new IllegalArgumentException(
            "--versions has %s twice; to compare your changes with the last commit, use HEAD"
                .formatted(version.label()));
      }
      versions.add(version);
    }
    return versions;
  }

  /** The versions of one profile and substrate are adjacent, so they run back to back. */
  static List<Turn.Pair> of(
      List<String> profiles, List<Substrate> substrates, List<Version> versions) {
    List<String> labels =
        versions.isEmpty() ? List.of("") : versions.stream().map(Version::label).toList();
    List<Turn.Pair> sides = new ArrayList<>();
    for (Substrate substrate : substrates) {
      for (String profile : profiles) {
        labels.forEach(label -> sides.add(new Turn.Pair(profile, substrate.name(), label)));
      }
    }
    return sides;
  }

  /**
   * Returns true if exactly one of profile, swept value, substrate and version differs. Swept
   * values and versions are compared only with the first.
   */
  static boolean isComparable(Plan plan, Turn.Pair one, Turn.Pair other) {
    Sweep sweep = plan.sweep();
    boolean profile = !sweep.base(one.profile()).equals(sweep.base(other.profile()));
    boolean value = !sweep.value(one.profile()).equals(sweep.value(other.profile()));
    boolean substrate = !one.substrate().equals(other.substrate());
    boolean version = !one.version().equals(other.version());
    return Stream.of(profile, value, substrate, version).filter(differs -> differs).count() == 1
        && (!value || sweep.value(other.profile()).equals(sweep.values().getFirst()))
        && (!version || other.version().equals(plan.versions().getFirst().label()));
  }
}
