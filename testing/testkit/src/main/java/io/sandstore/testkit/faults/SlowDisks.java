package io.sandstore.testkit.faults;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Slows or stalls the disks of running nodes. It preloads a library, so it also affects RocksDB,
 * which bypasses {@code Disk}. Needs gcc.
 */
public final class SlowDisks {

  /** The time that a consumer SSD takes for an fsync. */
  public static final Duration CONSUMER_SSD = Duration.ofMillis(3);

  private static final long STALLED = -1;

  private final Path directory;
  private final Path library;
  private final Map<String, ControlWord> delays = new HashMap<>();

  /** Creates disks without a delay for the named nodes, with control files in a directory. */
  public SlowDisks(Path directory, List<String> nodes) throws IOException {
    this.directory = directory.toAbsolutePath();
    library = NativeCode.library("slow-disk", directory);
    for (String node : nodes) {
      delays.put(node, new ControlWord(directory.resolve(node)));
    }
  }

  /** Adds the variables that put a node on its disk. The node also needs {@code SANDSTORE_NAME}. */
  public void addTo(Map<String, String> environment) {
    environment.merge("LD_PRELOAD", library.toString(), (others, own) -> others + ":" + own);
    environment.put("SLOW_DISKS", directory.toString());
  }

  /** Adds a delay to each of a node's syncs from now on, and ends a stall. */
  public void delay(String node, Duration perSync) {
    control(node).set(perSync.toNanos() / 1000);
  }

  /** Blocks a node's syncs and positional writes until the next {@link #delay}. */
  public void stall(String node) {
    control(node).set(STALLED);
  }

  private ControlWord control(String node) {
    return Objects.requireNonNull(delays.get(node), () -> "no disk for the node " + node);
  }
}
