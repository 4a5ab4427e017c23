package io.sandstore.experiment;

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
 * @param ticks of all processors, busy or not
 * @param stolenTicks those that somebody else had
 */
record Counters(long writtenBytes, long flushes, Duration processor, long ticks, long stolenTicks) {

  /** /sys/block/NAME/stat: Documentation/admin-guide/iostats.rst; a sector is 512 bytes there. */
  private static final int SECTORS_WRITTEN = 6;

  private static final int FLUSHES = 15;

  /** /proc/stat; what follows it is counted in the fields before it, too. */
  private static final int STOLEN = 7;

  static Counters now(Disk disk, Nodes nodes) throws IOException {
    Duration processor = nodes.processorTime();
    long[] device = numbers(disk.statistics(), FLUSHES + 1);
    long[] machine = numbers(disk.shell().ask("head", "-1", "/proc/stat"), STOLEN + 1);
    return new Counters(
        512 * device[SECTORS_WRITTEN],
        device[FLUSHES],
        processor,
        Arrays.stream(machine).sum(),
        machine[STOLEN]);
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
        ticks - before.ticks,
        stolenTicks - before.stolenTicks);
  }

  double stolenPercent() {
    return 100.0 * stolenTicks / Math.max(1, ticks);
  }
}
