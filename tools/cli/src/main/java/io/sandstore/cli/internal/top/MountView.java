package io.sandstore.cli.internal.top;

import io.sandstore.cli.internal.output.Table;
import io.sandstore.mount.internal.activity.Activity;
import io.sandstore.mount.internal.activity.Activity.Calls;
import io.sandstore.mount.internal.activity.Activity.Time;
import io.sandstore.mount.internal.activity.Caller;
import io.sandstore.text.Escapes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A mount's activity as text: what the busiest process waits for, and then the processes. */
final class MountView {

  private static final int PROCESSES_SHOWN = 6;
  private static final int CALLS_SHOWN = 3;
  private static final int STUCK_SHOWN = 3;
  private static final Duration STUCK = Duration.ofSeconds(1);

  /** A process that spends less of its time in calls is not held up by the mount. */
  private static final double BUSY_MIN = 0.25;

  private static final Comparator<Calls> LONGEST =
      Comparator.comparingLong((Calls calls) -> -calls.time().total()).thenComparing(Calls::name);

  private final Activity activity;
  private final Map<Caller, List<Calls>> byProcess;

  /** The sum of each process's calls, the busiest first. */
  private final List<Calls> totals;

  MountView(Activity activity) {
    this.activity = activity;
    this.byProcess =
        activity.calls().stream().sorted(LONGEST).collect(Collectors.groupingBy(Calls::caller));
    this.totals =
        byProcess.values().stream()
            .flatMap(calls -> calls.stream().reduce(Calls::plus).stream())
            .sorted(LONGEST)
            .toList();
  }

  List<String> lines() {
    List<String> lines = new ArrayList<>();
    activity.running().stream()
        .filter(call -> call.time().total() >= STUCK.toNanos())
        .sorted(LONGEST)
        .limit(STUCK_SHOWN)
        .forEach(call -> lines.add(stuck(call)));
    if (totals.isEmpty()) {
      return lines.isEmpty() ? List.of("No calls have reached the mount.") : lines;
    }
    if (lines.isEmpty()) {
      lines.add(verdict(totals.getFirst()));
    }
    lines.add("");
    lines.addAll(table().lines().stream().map(String::stripTrailing).toList());
    return lines;
  }

  private static String stuck(Calls call) {
    return "%s has been in %s for %d s%s."
        .formatted(
            name(call.caller()),
            call.name(),
            Duration.ofNanos(call.time().total()).toSeconds(),
            Cause.of(call.time()).clause);
  }

  private String verdict(Calls busiest) {
    if (busy(busiest) < BUSY_MIN) {
      return "No process spends much of its time in the mount.";
    }
    Calls worst = callsOf(busiest.caller()).findFirst().orElseThrow();
    return "%s spends %s of its time in %s%s."
        .formatted(
            name(busiest.caller()),
            Figures.percent(Math.min(1, busy(worst))),
            worst.name(),
            Cause.of(worst.time()).clause);
  }

  private Table table() {
    Table table =
        new Table()
            .fitted("PROCESS, CALL")
            .right("CALLS/S", 8)
            .right("COMMITS/S", 9)
            .right("CACHE HITS", 10)
            .right("MEAN MS", 8)
            .right("TIME", 6)
            .gap(2)
            .left("WAITS FOR");
    for (Calls total : totals.subList(0, Math.min(totals.size(), PROCESSES_SHOWN))) {
      addRow(table, name(total.caller()), total);
      callsOf(total.caller())
          .limit(CALLS_SHOWN)
          .forEach(calls -> addRow(table, "  " + calls.name(), calls));
    }
    if (totals.size() > PROCESSES_SHOWN) {
      table.note("and %d more".formatted(totals.size() - PROCESSES_SHOWN));
    }
    return table;
  }

  private void addRow(Table table, String label, Calls calls) {
    table.row(
        label,
        Figures.rate(calls.count(), activity.nanos()),
        Figures.rate(calls.commits(), activity.nanos()),
        calls.reads() == 0 ? "-" : Figures.percent((double) calls.hits() / calls.reads()),
        Figures.millis((double) calls.time().total() / calls.count()),
        Figures.percent(busy(calls)),
        Cause.of(calls.time()).label);
  }

  private Stream<Calls> callsOf(Caller caller) {
    return byProcess.getOrDefault(caller, List.of()).stream();
  }

  /** Exceeds 1 for a process with concurrent calls. */
  private double busy(Calls calls) {
    return (double) calls.time().total() / activity.nanos();
  }

  private static String name(Caller caller) {
    String program = Escapes.value(caller.program());
    return caller.pid() == 0 ? program : "%s (%d)".formatted(program, caller.pid());
  }

  private enum Cause {
    COMMIT("commits", ", waiting for commits"),
    DATA("data", ", waiting for data transfers"),
    QUERY("metadata", ", waiting for metadata that is not cached"),
    LOCAL("-", "");

    final String label;
    final String clause;

    Cause(String label, String clause) {
      this.label = label;
      this.clause = clause;
    }

    /** Returns the one that takes the most time. */
    static Cause of(Time time) {
      return Stream.of(values()).max(Comparator.comparingLong(c -> c.in(time))).orElseThrow();
    }

    private long in(Time time) {
      return switch (this) {
        case COMMIT -> time.commit();
        case DATA -> time.data();
        case QUERY -> time.query();
        case LOCAL -> time.local();
      };
    }
  }
}
