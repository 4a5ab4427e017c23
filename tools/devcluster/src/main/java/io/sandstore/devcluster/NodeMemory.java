package io.sandstore.devcluster;

import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.text.Units;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Derives the memory options of a node's JVM from its settings. */
public final class NodeMemory {

  /** The heap size. Launchers consume this variable; a running JVM cannot apply it. */
  public static final String HEAP = "SANDSTORE_HEAP";

  public static final String BLOCKS = "SANDSTORE_MEMORY_MB";
  public static final String BUFFERS = "SANDSTORE_BUFFERS";

  /** A node needs a third of this for itself. */
  private static final long HEAP_MIN_MB = 64;

  private static final long MAX_MB = (1 << 20) - 1;
  private static final long DEFAULT_BLOCKS_MB = 256;
  private static final long DEFAULT_BUFFERS = 6;

  /** One 4 MiB buffer in each of four pools. */
  private static final long MB_PER_BUFFER = 16;

  private static final long OTHER_DIRECT_MB = 48;

  /** From this size a heap gets G1 and extra buffers, as in {@code deploy/flows/memory.env}. */
  private static final long LARGE_HEAP_MB = 768;

  private static final long HEAP_MB_PER_BUFFER = 256;
  private static final Pattern HEAP_OPTION = Pattern.compile("-Xmx(\\d{1,15})([kmgtKMGT]?)");

  private NodeMemory() {}

  /**
   * Returns options that override the launcher's defaults.
   *
   * @throws IllegalArgumentException naming a setting that is invalid
   */
  public static List<String> options(Map<String, String> settings) {
    List<String> options = new ArrayList<>();
    String heap = settings.getOrDefault(HEAP, "");
    long mebibytes = 0;
    if (!heap.isBlank()) {
      mebibytes = heapMebibytes(HEAP, heap);
      options.add("-Xmx" + mebibytes + "m");
      if (mebibytes < 256) {
        // The state must fit into the old generation, or every collection is a full one.
        options.add("-Xmn" + mebibytes / 8 + "m");
      }
      if (isHeapOverridden()) {
        throw new IllegalArgumentException(
            "-Xmx in _JAVA_OPTIONS would override the heap size " + heap + ": remove one of them");
      }
    }
    long aboveLarge = overridingHeapMb(settings).orElse(mebibytes) - LARGE_HEAP_MB;
    long extra = Math.max(0, aboveLarge / HEAP_MB_PER_BUFFER);
    if (aboveLarge >= 0) {
      options.addAll(JvmOptions.of("jvm_large_heap"));
      options.add("-Dsandstore.extraBuffers=" + extra);
    }
    options.add(
        direct(settings.getOrDefault(BLOCKS, ""), settings.getOrDefault(BUFFERS, ""), extra));
    return options;
  }

  /** Returns the last heap size in {@code _JAVA_OPTIONS}, which overrides the command line. */
  private static Optional<Long> overridingHeapMb(Map<String, String> settings) {
    String inherited = System.getenv().getOrDefault("_JAVA_OPTIONS", "");
    return HEAP_OPTION
        .matcher(settings.getOrDefault("_JAVA_OPTIONS", inherited))
        .results()
        .reduce((_, last) -> last)
        .map(
            size -> {
              int shift = 10 * "bkmgt".indexOf(size.group(2).toLowerCase(Locale.ROOT));
              return (Long.parseLong(size.group(1)) << shift) >> 20;
            });
  }

  /** Returns true if the environment has a heap size that takes precedence over any option. */
  public static boolean isHeapOverridden() {
    return System.getenv().getOrDefault("_JAVA_OPTIONS", "").contains("-Xmx");
  }

  /** Parses a heap size, which {@code name} gave. */
  public static long heapMebibytes(String name, String size) {
    return Units.MEBIBYTES.parse(name, size, HEAP_MIN_MB, MAX_MB);
  }

  /** Returns the limit of memory outside the heap. An empty setting has its default. */
  static String direct(String blocks, String buffers, long extraBuffers) {
    long blocksMb =
        blocks.isBlank() ? DEFAULT_BLOCKS_MB : Units.MEBIBYTES.parse(BLOCKS, blocks, 1, MAX_MB);
    long count = buffers.isBlank() ? DEFAULT_BUFFERS : Units.COUNT.parse(BUFFERS, buffers, 2, 1024);
    long total =
        OTHER_DIRECT_MB
            + MB_PER_BUFFER * Math.max(DEFAULT_BUFFERS, count)
            + 4 * extraBuffers
            + blocksMb;
    return "-XX:MaxDirectMemorySize=" + total + "m";
  }
}
