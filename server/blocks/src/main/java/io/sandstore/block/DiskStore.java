package io.sandstore.block;

import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import java.io.IOException;
import java.util.Map;

/** A store on one disk, which can be one of several in a {@link DiskSet}. Thread-safe. */
public interface DiskStore extends BlockStore {

  /** Opens the store on a disk. */
  @FunctionalInterface
  interface Opener {
    DiskStore open(Host host, Disk disk) throws IOException;
  }

  /** Starts to track the ids of the blocks in memory, for {@link #holds}. */
  void indexBlocks() throws IOException;

  /** Like {@link #has}, but without I/O once {@link #indexBlocks} has returned. */
  boolean holds(long id);

  /**
   * Returns a block's length before encoding.
   *
   * @throws io.sandstore.rpc.PosixException ENOENT if it is not here
   */
  int length(long id) throws IOException;

  /**
   * Writes blocks from the log without staging them. They are durable after {@link #force}.
   *
   * @throws io.sandstore.host.NoRoomException if there is no space for all
   */
  void writeSmall(Map<Long, byte[]> blocks) throws IOException;
}
