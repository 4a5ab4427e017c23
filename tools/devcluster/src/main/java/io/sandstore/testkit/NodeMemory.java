package io.sandstore.testkit;

import io.sandstore.text.Units;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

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

  private NodeMemory() {}

  /**
   * Returns options that override the launcher's defaults.
   *
   * @throws IllegalArgumentException naming a setting that is invalid
   */
  public static List<String> options(Map<String, String> settings) {
    List<String> options = new ArrayList<>();
    String heap = settings.getOrDefault(HEAP, "");
    if (!heap.isBlank()) {
      long mebibytes = heapMebibytes(HEAP, heap);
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
    options.add(direct(settings.getOrDefault(BLOCKS, ""), settings.getOrDefault(BUFFERS, "")));
    return options;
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
  static String direct(String blocks, String buffers) {
    long blocksMb =
        blocks.isBlank() ? DEFAULT_BLOCKS_MB : Units.MEBIBYTES.parse(BLOCKS, blocks, 1, MAX_MB);
    long count = buffers.isBlank() ? DEFAULT_BUFFERS : Units.COUNT.parse(BUFFERS, buffers, 2, 1024);
    long total = OTHER_DIRECT_MB + MB_PER_BUFFER * Math.max(DEFAULT_BUFFERS, count) + blocksMb;
    return "-XX:MaxDirectMemorySize=" + total + "m";
  }
}
