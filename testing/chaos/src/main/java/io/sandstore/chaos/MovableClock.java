package io.sandstore.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** A preloaded library that shifts a process's wall clock by the seconds in a file. Needs gcc. */
public final class MovableClock {

  private MovableClock() {}

  /** Builds the library in a directory, and returns its path. */
  public static Path compile(Path directory) throws IOException {
    Path source = directory.resolve("clock.c");
    Path library = directory.resolve("clock.so");
    try (var in = MovableClock.class.getResourceAsStream("/clock.c")) {
      Files.write(source, Objects.requireNonNull(in).readAllBytes());
    }
    Shell.run(
        List.of(
            "gcc", "-shared", "-fPIC", "-O1", "-o", library.toString(), source.toString(), "-ldl"));
    return library;
  }

  /** Returns the variables that make a process follow the offset file. */
  public static Map<String, String> environment(Path library, Path offset) {
    return Map.of("LD_PRELOAD", library.toString(), "CHAOS_CLOCK", offset.toString());
  }
}
