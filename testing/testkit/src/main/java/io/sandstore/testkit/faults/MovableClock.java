package io.sandstore.testkit.faults;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/** A preloaded library that shifts a process's wall clock by the seconds in a file. Needs gcc. */
public final class MovableClock {

  private MovableClock() {}

  /** Builds the library in a directory, and returns its path. */
  public static Path compile(Path directory) throws IOException {
    return NativeCode.library("clock", directory);
  }

  /** Returns the variables that make a process follow the offset file. */
  public static Map<String, String> environment(Path library, Path offset) {
    return Map.of("LD_PRELOAD", library.toString(), "CHAOS_CLOCK", offset.toString());
  }
}
