package io.sandstore.host.jvm;

import java.nio.file.Path;
import java.util.Optional;

/** Locates the files that this user's mounts and workspaces keep on the local disk. */
public final class StateDirectory {

  private StateDirectory() {}

  /**
   * Returns a path in {@code $XDG_STATE_HOME/sandstore}, by default below {@code ~/.local/state}.
   */
  public static Path resolve(String name) {
    Path home = variable("HOME").orElse(Path.of(System.getProperty("user.home")).toAbsolutePath());
    return variable("XDG_STATE_HOME")
        .orElse(home.resolve(".local/state"))
        .resolve("sandstore", name);
  }

  private static Optional<Path> variable(String name) {
    return Optional.ofNullable(System.getenv(name)).map(Path::of).filter(Path::isAbsolute);
  }
}
