package io.sandstore.replication;

import io.sandstore.wire.Configuration;
import java.io.IOException;
import java.util.List;

/** Where the namespace puts what is not its own: the bytes of small writes, and garbage. */
public interface BlockSink {

  /**
   * Takes a small block from the log, readable at once. It need not be durable: the log has it
   * until {@link #force} returned.
   */
  void stage(long block, byte[] data);

  /**
   * So many bytes could be staged now and stay readable, whatever else is written; each block
   * counts with some 2 KiB more than it has.
   */
  default long roomToStage() {
    return Long.MAX_VALUE;
  }

  /**
   * Writes what was staged to disk, now or later. The log has whatever stays staged, and no
   * snapshot takes its place before {@link #force} returned.
   */
  void writeStaged() throws IOException;

  /** These blocks are garbage. */
  void release(List<Long> blocks);

  /**
   * Makes all staged blocks durable.
   *
   * @throws io.sandstore.host.NoRoomException if there is no room for some of them
   */
  void force() throws IOException;

  /** The namespace came from a snapshot: what it says is here may not be. */
  void restored();

  /** Reports the members for the following commands. Must not block or read the catalog. */
  default void configure(Configuration members) {}

  /**
   * Reports that a command has changed the holders of blocks. Must not block or read the catalog.
   *
   * @param source the id of the member that no longer holds them, or 0
   * @param target the id of a member that holds them now
   */
  default void holdersChanged(long source, long target, List<Long> blocks) {}
}
