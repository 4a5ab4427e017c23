package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/**
 * The CPU time of a Linux machine and of the experiment's processes on it, in ticks of 10 ms.
 *
 * @param boot identifies the running kernel
 * @param all of all processors, busy or idle
 * @param user of the machine in user mode, with steal
 * @param system of the machine in kernel mode, without interrupts
 * @param kernel of the kernel's threads; empty in a container, which does not see them
 * @param ours by the root of each of our process trees, with the children that have exited
 */
record ProcessTable(
    String boot, long all, long user, long system, Optional<Long> kernel, Map<Long, Ticks> ours) {

  /** A pod's name is its host name. The substrate's pod only runs commands such as this one. */
  static final String READ =
      """
      cat /proc/sys/kernel/random/boot_id
      head -1 /proc/stat
      cd /proc
      [ -z "$1" ] || grep -Elsz '^HOSTNAME=sandstore-' [0-9]*/environ || true
      cat [0-9]*/stat 2>/dev/null || true
      """;

  private static final long KERNEL_THREAD = 0x200000;

  /** A tree that has used less than this can exit without distorting an interval. */
  private static final long NEGLIGIBLE = Duration.ofSeconds(1).toMillis() / 10;

  record Ticks(long user, long system) {
    static final Ticks NONE = new Ticks(0, 0);

    Ticks plus(Ticks other) {
      return new Ticks(user + other.user, system + other.system);
    }
  }

  private record Row(long parent, boolean kernel, Ticks ticks) {}

  /** Reads the machine on which this process and its descendants are ours. */
  static ProcessTable ofThisMachine() throws IOException {
    return parse(Shell.HERE.script(READ, ""), Set.of(ProcessHandle.current().pid()));
  }

  /** Reads a Kubernetes node, on which the pods of Sand Store are ours. */
  static ProcessTable ofNode(Shell node) throws IOException {
    String text = node.script(READ, "pods");
    return parse(
        text,
        text.lines()
            .filter(line -> line.matches("\\d+/environ"))
            .map(line -> Long.valueOf(line.substring(0, line.indexOf('/'))))
            .collect(Collectors.toSet()));
  }

  /** The fields are in proc_pid_stat(5). A command's name may contain anything. */
  static ProcessTable parse(String text, Set<Long> marked) throws IOException {
    List<String> lines = text.lines().toList();
    if (lines.size() < 2 || !lines.get(1).matches("cpu( +\\d+){8,}")) {
      throw new IOException("cannot parse the CPU times of the machine");
    }
    Map<Long, Row> rows = new HashMap<>();
    for (String line : lines) {
      if (line.matches("\\d+ \\(.*\\) \\S [-\\d ]{60,}")) {
        long[] fields = numbers(line.substring(line.lastIndexOf(')') + 4), 14);
        rows.put(
            Long.valueOf(line.substring(0, line.indexOf(' '))),
            new Row(
                fields[0],
                (fields[5] & KERNEL_THREAD) != 0,
                new Ticks(fields[10] + fields[12], fields[11] + fields[13])));
      }
    }
    Map<Long, Ticks> ours = new HashMap<>();
    rows.forEach(
        (id, row) ->
            root(id, rows, marked).ifPresent(root -> ours.merge(root, row.ticks, Ticks::plus)));
    long[] cpu = numbers(lines.get(1).substring("cpu".length()).strip(), 8);
    return new ProcessTable(
        lines.getFirst(),
        Arrays.stream(cpu).sum(),
        cpu[0] + cpu[1] + cpu[7],
        cpu[2],
        rows.values().stream().filter(Row::kernel).map(row -> row.ticks.system).reduce(Long::sum),
        ours);
  }

  private static long[] numbers(String text, int count) {
    return Arrays.stream(text.split(" +", -1)).limit(count).mapToLong(Long::parseLong).toArray();
  }

  /** Returns the highest marked process among this one and its ancestors. */
  private static Optional<Long> root(long id, Map<Long, Row> rows, Set<Long> marked) {
    Optional<Long> root = Optional.empty();
    long at = id;
    for (int depth = 0; depth < rows.size() && rows.containsKey(at); depth++) {
      root = marked.contains(at) ? Optional.of(at) : root;
      at = Objects.requireNonNull(rows.get(at)).parent;
    }
    return root;
  }

  /** Adds our processes that run on the same kernel, but outside the node's container. */
  ProcessTable with(ProcessTable workstation) {
    Map<Long, Ticks> both = new HashMap<>(ours);
    if (boot.equals(workstation.boot)) {
      workstation.ours.forEach((root, ticks) -> both.put(-root, ticks));
    }
    return new ProcessTable(boot, all, user, system, kernel, both);
  }

  /**
   * Returns the ticks of other programs since an earlier table; empty if one of our trees has
   * exited, whose last ticks are then unknown. The kernel's threads do our I/O. Where they are
   * hidden, only time in user mode counts.
   */
  Optional<Long> othersSince(ProcessTable before) {
    for (Map.Entry<Long, Ticks> tree : before.ours.entrySet()) {
      Ticks ticks = tree.getValue();
      if (!ours.containsKey(tree.getKey()) && ticks.user + ticks.system > NEGLIGIBLE) {
        return Optional.empty();
      }
    }
    long others = user - before.user - (sum(Ticks::user) - before.sum(Ticks::user));
    if (kernel.isPresent() && before.kernel.isPresent()) {
      others += system - before.system - (sum(Ticks::system) - before.sum(Ticks::system));
      others -= Math.max(0, kernel.get() - before.kernel.get());
    }
    return Optional.of(others);
  }

  private long sum(ToLongFunction<Ticks> mode) {
    return ours.values().stream().mapToLong(mode).sum();
  }
}
