package io.sandstore.replication;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Profiles that are no classes, but made of what somebody wrote. Found by the class path, as {@link
 * Profile}s are.
 */
public interface ProfileSource {

  /** Names of those that come with it; one of them may still be written so that it is refused. */
  List<String> names();

  /** Returns false if a custom profile may have this name of a built-in one. */
  default boolean reserves(String name) {
    return names().contains(name);
  }

  /**
   * One of {@link #names}.
   *
   * @throws IllegalArgumentException with a line that says why it is refused
   */
  Profile named(String name);

  /**
   * Returns the profile that a name derives from one of {@link #names}, such as {@code raft-r1}.
   *
   * @throws IllegalArgumentException if the name has that form but the result is invalid
   */
  default Optional<Profile> variant(String name) {
    return Optional.empty();
  }

  /**
   * One that is written in a file.
   *
   * @throws IllegalArgumentException with a line that says why it is refused, or cannot be read
   */
  Profile read(Path file);

  /**
   * One that is written in a line.
   *
   * @throws IllegalArgumentException with a line that says why it is refused
   */
  Profile of(String name, String parts);
}
