package io.sandstore.chaos.mixed;

import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** A part of the product, or a fault, that a seed can draw. {@link Plan} lists all of them. */
interface Feature {

  /** Returns the mean number of file operations between two runs. */
  int period();

  /**
   * Uses the feature once. Call {@link World#work} while it is in effect, so that it meets the file
   * operations and the other features.
   */
  void run(World world) throws Exception;

  default String name() {
    return getClass()
        .getSimpleName()
        .replace("Feature", "")
        .replaceAll("(?<=.)(?=[A-Z])", "-")
        .toLowerCase(Locale.ROOT);
  }

  default boolean supports(String profile) {
    return true;
  }

  /** Returns false to postpone a run. A feature never runs inside itself. */
  default boolean isReady(World world) {
    return true;
  }

  /** Returns variables for the nodes, before they start in the seed's directory. */
  default Map<String, String> nodeEnvironment(Path directory) throws IOException {
    return Map.of();
  }

  /** Returns lines to add to the nodes' profile. */
  default List<String> profileLines() {
    return List.of();
  }

  /** Returns further options for the mounts and the gateway. */
  default List<String> serverOptions(Path directory) {
    return List.of();
  }

  /** Adds the attributes that this feature attaches to inodes to a tree read from the cluster. */
  default void observe(SandstoreClient admin, Tree actual) throws IOException {}

  /** Returns true if this feature is a valid reason for a change of a path to fail in this way. */
  default boolean explains(Tree model, String path, Errno errno) {
    return false;
  }

  /** Checks an invariant after a successful change. */
  default void check(Tree before, Tree after, Journal journal) {}
}
