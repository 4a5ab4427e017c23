package io.sandstore.experiment.internal.runner;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.util.Arrays;
import java.util.stream.Stream;

/**
 * CPU time of a machine, from /proc/stat. Both values are 0 on a system without that file.
 *
 * @param all ticks of all processors, busy or idle
 * @param steal ticks that the hypervisor gave to other guests
 */
public record CpuTicks(long all, long steal) {

  /** The fields after this one are included in earlier fields. */
  private static final int STEAL_FIELD = 7;

  public static CpuTicks now(Shell shell) throws IOException {
    long[] present =
        Stream.of(shell.ask("head", "-1", "/proc/stat").split("\\D+"))
            .filter(word -> !word.isEmpty())
            .mapToLong(Long::parseLong)
            .toArray();
    long[] fields = Arrays.copyOf(present, STEAL_FIELD + 1);
    return new CpuTicks(Arrays.stream(fields).sum(), fields[STEAL_FIELD]);
  }

  public CpuTicks since(CpuTicks before) {
    return new CpuTicks(all - before.all, steal - before.steal);
  }

  public double stealPercent() {
    return 100.0 * steal / Math.max(1, all);
  }
}
