package io.sandstore.bench.internal.load;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Cumulative counters of the nodes' machine, their device and processes, and the load generator.
 * Those that the system does not provide are absent.
 */
record Counters(Map<String, Long> values) {

  static final Counters NONE = new Counters(Map.of());

  /**
   * Reads all counters and the machine's clock in one call, so that the latency of a remote shell
   * does not affect their ratios. The device's fields are in the kernel's iostats.rst.
   */
  private static final String READ =
      """
      [ -r /proc/stat ] || exit 0
      read -r uptime _ </proc/uptime
      echo "millis ${uptime%.*}${uptime#*.}0"
      read -r _ user nice system idle iowait irq softirq steal _ </proc/stat
      echo "cpu-all $((user + nice + system + idle + iowait + irq + softirq + steal))"
      echo "cpu-idle $((idle + iowait))"
      echo "cpu-steal $steal"
      if [ -f "/sys/class/block/$1/stat" ]; then
        read -r _ _ in _ _ _ out _ _ busy requests _ _ _ _ flushes _ <"/sys/class/block/$1/stat"
        echo "read-bytes $((in * 512))"
        echo "written-bytes $((out * 512))"
        echo "busy-millis $busy"
        echo "request-millis $requests"
        echo "flushes ${flushes:-0}"
      fi
      shift
      for process; do
        [ -e "/proc/$process" ] || { echo "node process $process has exited" >&2; exit 1; }
        read -r _ _ _ _ _ _ _ _ _ _ _ _ _ user system _ <"/proc/$process/stat"
        echo "node-cpu-millis $(((user + system) * 10))"
        for file in "/proc/$process/root/sys/fs/cgroup"/cpu.stat "/proc/$process/root/sys/fs/cgroup"/cpu/cpu.stat; do
          [ ! -r "$file" ] || while read -r name value; do
            [ "$name" != nr_throttled ] || echo "throttled-$process $value"
          done <"$file"
        done
      done
      """;

  /**
   * @throws IOException if the machine is unreachable, or a node has exited
   */
  static Counters read(Shell machine, Placement placement) throws IOException {
    List<String> arguments = new ArrayList<>(List.of(placement.device()));
    placement.processes().values().forEach(process -> arguments.add(process.toString()));
    Map<String, Long> values = new HashMap<>();
    for (String line : machine.script(READ, arguments.toArray(String[]::new)).lines().toList()) {
      if (!line.matches("\\S+ \\d{1,18}")) {
        throw new IOException("cannot parse the counter '" + line + "'");
      }
      String[] words = line.split(" ", 2);
      values.merge(words[0], Long.parseLong(words[1]), Long::sum);
    }
    Duration own = ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
    values.put("load-cpu-millis", own.toMillis());
    return new Counters(values);
  }

  /** Returns a counter, or 0 if it is absent. */
  long get(String name) {
    return values.getOrDefault(name, 0L);
  }

  Counters since(Counters before) {
    return add(before, -1);
  }

  Counters plus(Counters other) {
    return add(other, 1);
  }

  private Counters add(Counters other, int sign) {
    Map<String, Long> sum = new HashMap<>(values);
    other.values.forEach((name, value) -> sum.merge(name, sign * value, Long::sum));
    return new Counters(sum);
  }
}
