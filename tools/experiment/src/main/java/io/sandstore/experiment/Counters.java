package io.sandstore.experiment;

import io.sandstore.experiment.internal.runner.CpuTicks;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.stream.Stream;

/**
 * What a device, its machine and the nodes have done since they began.
 *
 * @param writtenBytes to the device
 * @param flushes of the device's cache
 * @param processor time of the nodes
 * @param ticks CPU time of the machine
 */
record Counters(long writtenBytes, long flushes, Duration processor, CpuTicks ticks) {

  /** /sys/block/NAME/stat: Documentation/admin-guide/iostats.rst; a sector is 512 bytes there. */
  private static final int SECTORS_WRITTEN = 6;

  private static final int FLUSHES = 15;

  static Counters now(Disk disk, Nodes nodes) throws IOException {
    Duration processor = nodes.processorTime();
    long[] device = numbers(disk.statistics(), FLUSHES + 1);
    return new Counters(
        512 * device[SECTORS_WRITTEN], device[FLUSHES], processor, CpuTicks.now(disk.shell()));
  }

  /** The first numbers of a line; 0 for those that this system does not have. */
  private static long[] numbers(String line, int count) {
    long[] all =
        Stream.of(line.split("\\D+"))
            .filter(word -> !word.isEmpty())
            .mapToLong(Long::parseLong)
            .toArray();
    return Arrays.copyOf(all, count);
  }

  Counters since(Counters before) {
    return new Counters(
        writtenBytes - before.writtenBytes,
        flushes - before.flushes,
        processor.minus(before.processor),
        ticks.since(before.ticks));
  }

  double stolenPercent() {
    return ticks.stealPercent();
  }
}
