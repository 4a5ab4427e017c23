package io.sandstore.replication;

import com.google.protobuf.ByteString;
import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.WriteBlockReply;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;

/**
 * Keeps the bytes of files: immutable blocks, each with an id, on as many members as the profile
 * wants. Thread-safe.
 */
public interface BlockPlane extends Closeable {

  Duration DEFAULT_SCRUB_PERIOD = Duration.ofDays(7);

  /** What the namespace tells of blocks: bytes that came with commands, and garbage. */
  BlockSink sink();

  /** What the namespace's notes of where blocks are mean. */
  Whereabouts whereabouts();

  /** Connects it with what says where blocks should be. Once, before anything below. */
  void connect(Catalog catalog, Cluster cluster);

  /** As {@link #connect(Catalog, Cluster)}, with the node's budget for background work. */
  default void connect(Catalog catalog, Cluster cluster, BackgroundBudget budget) {
    connect(catalog, cluster);
  }

  /** Begins to keep what is here as the catalog says. */
  void start();

  /**
   * Stores a new block, durably where the profile promises it.
   *
   * @param data may be used until this returns and all copies ended
   * @param sums the client's, if it made some: {@code data} was checked by them
   * @throws io.sandstore.rpc.PosixException ENOSPC if too many members are full, EAGAIN if too many
   *     are away
   */
  WriteBlockReply write(ByteBuffer data, Optional<ChunkSums> sums, Deadline deadline)
      throws IOException, InterruptedException;

  /**
   * Like {@link #write}, but prefers the member that an earlier reply named as its {@code
   * next_holder}. A plane that names none need not implement this.
   */
  default WriteBlockReply writeTo(
      String holder, ByteBuffer data, Optional<ChunkSums> sums, Deadline deadline)
      throws IOException, InterruptedException {
    return write(data, sums, deadline);
  }

  /**
   * Stores a new block that replaces larger ones. Like {@link #write}, but should succeed when the
   * members are too full for file data, since it frees more space than it takes.
   */
  default WriteBlockReply writeCompacted(ByteBuffer data, Deadline deadline)
      throws IOException, InterruptedException {
    return write(data, Optional.empty(), deadline);
  }

  /**
   * Called before a command that refers to a new block is proposed: members may have come since it
   * was written, whose copies the profile counts on.
   *
   * @param length of the block, in bytes
   * @param where as {@link #write} said it
   * @return where the block is now
   * @throws io.sandstore.rpc.PosixException as {@link #write}
   */
  default long topUp(long block, int length, long where, Deadline deadline)
      throws IOException, InterruptedException {
    return where;
  }

  /**
   * The asked bytes as an answer, to be released by the caller.
   *
   * @throws io.sandstore.rpc.PosixException ENOENT if nobody has the block: the file changed since
   *     its layout was read
   */
  Reply read(ReadBlock request, Deadline deadline) throws IOException, InterruptedException;

  /**
   * Answers a request of this plane on another node.
   *
   * @param sums the sender's, if it made some: {@code payload} was checked by them
   * @throws io.sandstore.rpc.PosixException EPROTO if it is malformed
   */
  ByteString handle(ByteString request, ByteBuffer payload, Optional<ChunkSums> sums)
      throws IOException, InterruptedException;

  /** What is too little here to take a command that adds something; empty: nothing. */
  String lacks() throws IOException;

  /** Returns what {@link #lacks()} would after this many more bytes were written to the disk. */
  default String lacks(long moreBytes) throws IOException {
    return lacks();
  }

  /** Returns the heap usage of the index of local blocks, or 0 if it is not tracked. */
  default long indexBytes() {
    return 0;
  }

  /**
   * Room on this member.
   *
   * @param availableBytes for files
   */
  record Capacity(long totalBytes, long freeBytes, long availableBytes) {}

  Capacity capacity() throws IOException;

  /** Returns the sum over the members that take blocks. By default, all are assumed to be alike. */
  default Capacity pooledCapacity(int members) throws IOException, InterruptedException {
    Capacity own = capacity();
    return new Capacity(
        own.totalBytes * members, own.freeBytes * members, own.availableBytes * members);
  }

  /**
   * Estimates the bytes that must still move off this member, or onto it for balance. The sum over
   * all members is 0 when the cluster has settled.
   */
  default long bytesToMove() {
    return 0;
  }

  /** Returns the number of local blocks that are still in the format of the previous profile. */
  default long blocksToConvert() {
    return 0;
  }

  /** Returns the disks of a plane that can have several; empty for any other. */
  default Optional<BlockDisks> disks() {
    return Optional.empty();
  }

  /** Returns an id that is equal on members that share their capacity; empty if unknown. */
  default String diskId() {
    return "";
  }

  /**
   * Returns on how many of so many members each block should be stored: the profile's {@code
   * replicas}, or all members if there are fewer. A block that came with a command may have more.
   */
  default int replicas(int members) {
    return members;
  }

  /** Returns why this member cannot store replicas that it should hold; empty if it can. */
  default String degraded() {
    return "";
  }

  /** Returns how often the node verifies what it stores, including its metadata. */
  default Duration scrubPeriod() {
    return DEFAULT_SCRUB_PERIOD;
  }

  /** Returns a time within which every block here was written or verified; zero if unknown. */
  default Duration scrubAge() {
    return Duration.ZERO;
  }

  /**
   * How this member's blocks are.
   *
   * @param blocks here
   * @param corruptFound since the start
   * @param complete every block that should be here has been looked for since the start
   */
  record Health(long blocks, long corruptFound, long corruptRepaired, boolean complete) {}

  Health health();

  /** Returns true if this member found a corrupt block within this time. */
  default boolean foundCorruptionWithin(Duration time) {
    return false;
  }

  /** Returns the number of blocks that this member knows to be lost, but the catalog does not. */
  default long unrecordedLosses() {
    return 0;
  }

  /** Returns true if a file refers to this block and no member is known to have it intact. */
  default boolean isLost(long block) {
    return false;
  }

  /** True if this member has a block, whatever is in it. */
  boolean has(long block);

  /**
   * The asked bytes if they are here whole, to be released by the caller. Damage has no
   * consequences: this is for those who watch.
   */
  BufferPool.Lease peek(long block, int offset, int length) throws IOException;

  /**
   * Reads a block that this member should hold, and returns true if it is intact. Otherwise a plane
   * that repairs blocks starts to.
   *
   * @param length of the block, in bytes
   * @throws IOException if that cannot be decided now
   */
  default boolean verify(long block, int length) throws IOException {
    try {
      peek(block, 0, length).close();
      return true;
    } catch (PosixException e) {
      return false;
    }
  }

  /**
   * Reads everything: what is wrong with one of the blocks here, if anything is. Costs time in
   * proportion to them.
   */
  Optional<String> audit() throws IOException;

  /** Releases the store, after this plane and the log that writes to it have been closed. */
  default void closeStore() throws IOException {}
}
