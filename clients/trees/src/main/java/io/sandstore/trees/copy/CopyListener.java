package io.sandstore.trees.copy;

/** Receives the progress of a copy, from several threads. */
public interface CopyListener {
  default void bytes(long count) {}

  /** Counts a file or link. In a cluster, it is durable by now. */
  default void file() {}

  /** Receives a message for the user. The paths in it are not escaped. */
  void notice(String message);
}
