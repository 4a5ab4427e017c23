package io.sandstore.compare;

import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** The workloads of {@link CompareMounts}, in the order in which they run. */
enum Workload implements Comparison.Metric {
  TAR_X("files/s"),
  STAT("calls/s"),
  SMALL_WRITE("files/s"),
  SMALL_READ("files/s"),
  SMALL_REREAD("files/s"),
  LARGE_WRITE("MiB/s"),
  LARGE_READ("MiB/s"),
  LARGE_REREAD("MiB/s"),
  REMOVE("files/s"),
  GIT_CLONE("files/s"),
  NPM_INSTALL("files/s"),
  MAPPED_READ("MiB/s");

  private final String unit;

  Workload(String unit) {
    this.unit = unit;
  }

  @Override
  public String unit() {
    return unit;
  }

  /** Returns the selected workloads and those that create or first read their files. */
  static Set<Workload> withPrerequisites(Set<Workload> selected) {
    Set<Workload> all = EnumSet.copyOf(selected);
    selected.forEach(workload -> all.addAll(workload.prerequisites()));
    return all;
  }

  private List<Workload> prerequisites() {
    return switch (this) {
      case STAT -> List.of(TAR_X);
      case SMALL_READ -> List.of(SMALL_WRITE);
      case SMALL_REREAD -> List.of(SMALL_WRITE, SMALL_READ);
      case LARGE_READ -> List.of(LARGE_WRITE);
      case LARGE_REREAD -> List.of(LARGE_WRITE, LARGE_READ);
      case REMOVE -> List.of(TAR_X, SMALL_WRITE);
      case TAR_X, SMALL_WRITE, LARGE_WRITE, GIT_CLONE, NPM_INSTALL, MAPPED_READ -> List.of();
    };
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
