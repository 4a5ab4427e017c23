package io.sandstore.host.jvm;

import com.sun.management.OperatingSystemMXBean;
import io.sandstore.host.Memory;
import java.lang.foreign.Arena;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * The heap. How full the JVM says it is depends on when it last collected, and just after a start
 * mostly on garbage; the state's own measure does not: what was accepted is accepted again.
 */
final class JvmMemory implements Memory {

  /**
   * What the state may take. The rest is for what is young (32 MiB), the cached end of the log and
   * what waits to be applied (20 MiB), the program (25 MiB), and room without which collections
   * would follow one another.
   */
  private static final double STATE_SHARE = 0.7;

  /** The program, its connections and the requests in flight need this much of any heap. */
  private static final long WORKING_BYTES = 22L << 20;

  private static final int PAGE_BYTES = 4096;
  private static final int LARGE_HEAP_MB = 768;

  private final long stateBytesMax;
  private final long heapBytes;

  /**
   * @param compressedReferences as the state's size estimates assume. Without them, from 32 GiB of
   *     heap and with ZGC, objects are up to half as large again.
   */
  JvmMemory(long heapBytes, boolean compressedReferences) {
    this.heapBytes = heapBytes;
    long share =
        Math.clamp(heapBytes - WORKING_BYTES, heapBytes / 4, (long) (STATE_SHARE * heapBytes));
    this.stateBytesMax = compressedReferences ? share : share * 2 / 3;
  }

  static JvmMemory ofProcess() {
    return new JvmMemory(
        Runtime.getRuntime().maxMemory(), System.getProperty("java.vm.compressedOopsMode") != null);
  }

  /** Returns a warning if the heap was enlarged without a launcher that selects the collector. */
  static Optional<String> collectorWarning() {
    long heapMb = Runtime.getRuntime().maxMemory() >> 20;
    boolean pausesLong =
        heapMb >= LARGE_HEAP_MB
            && ManagementFactory.getGarbageCollectorMXBeans().stream()
                .anyMatch(collector -> collector.getName().equals("MarkSweepCompact"));
    return pausesLong
        ? Optional.of(
            "pauses of the serial collector can cause elections with a heap of "
                + heapMb
                + " MiB: add -XX:-UseSerialGC -XX:+UseG1GC to _JAVA_OPTIONS")
        : Optional.empty();
  }

  @Override
  public boolean hasRoom(long stateBytes) {
    return stateBytes < stateBytesMax;
  }

  @Override
  public long stateBytesMax() {
    return stateBytesMax;
  }

  @Override
  public long spareBytes() {
    return ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
        ? Math.max(0, system.getTotalMemorySize() - heapBytes)
        : Long.MAX_VALUE;
  }

  /**
   * Outside the heap, of an automatic arena: it goes with the last buffer that shows it, never
   * before.
   */
  @Override
  public ByteBuffer allocate(int bytes) {
    return Arena.ofAuto().allocate(bytes, PAGE_BYTES).asByteBuffer();
  }
}
