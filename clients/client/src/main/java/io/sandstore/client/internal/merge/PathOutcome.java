package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat;
import java.util.Optional;

/**
 * The result of a merge at one path. It never covers the entries of a directory, which have their
 * own outcomes.
 *
 * @param renamedFrom the path that this file has in the source, whose outcome removes it there
 */
public record PathOutcome(
    String path, Action action, PathVersions versions, Optional<String> renamedFrom) {

  /** The change to the source. */
  public sealed interface Action {}

  /** Leaves the path as it is in the source, where it may be absent. */
  public record KeepTheirs() implements Action {}

  /** Puts the workspace's file or directory of this path in the source. */
  public record TakeOurs() implements Action {}

  /** Removes the path, which the source has. */
  public record Remove() implements Action {}

  /**
   * Puts a new regular file or symbolic link at the path.
   *
   * @param like the file, of either side, whose type and extended attributes it gets; empty for a
   *     regular file without extended attributes
   * @param bytes the contents or the link's target
   */
  @SuppressWarnings("ArrayRecordComponent") // Large, and never compared.
  public record Write(Optional<FileStat> like, int mode, byte[] bytes) implements Action {}

  /**
   * An unresolved conflict.
   *
   * @param marked the merged text with conflict markers, if lines conflict
   */
  public record Conflict(String reason, Optional<byte[]> marked) implements Action {}
}
