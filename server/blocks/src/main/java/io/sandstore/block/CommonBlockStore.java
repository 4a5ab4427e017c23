package io.sandstore.block;

import io.sandstore.host.ChunkSums;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** What does not depend on where blocks are kept. */
abstract class CommonBlockStore implements BlockStore {

  /** The reason for storing a block, which decides how much of the reserve it may use. */
  enum Purpose {
    NEW,
    COPY,
    COMPACTED
  }

  final Host host;
  private final Set<Long> inProgress = ConcurrentHashMap.newKeySet();
  private volatile Runnable onRestored = () -> {};
  private volatile Consumer<List<Long>> onRelease = ids -> {};
  private volatile Reclaimer reclaimer = () -> false;

  CommonBlockStore(Host host) {
    this.host = host;
  }

  @Override
  public final void listen(Consumer<List<Long>> release, Runnable restored) {
    onRelease = release;
    onRestored = restored;
  }

  @Override
  public void whenFull(Reclaimer garbage) {
    reclaimer = garbage;
  }

  @Override
  public final void release(List<Long> blocks) {
    onRelease.accept(blocks);
  }

  @Override
  public final void restored() {
    onRestored.run();
  }

  @Override
  public final ChunkSums sums(Optional<ChunkSums> given, ByteBuffer data) {
    return given
        .filter(sums -> areOurs(sums, data))
        .orElseGet(() -> ChunkSums.of(data, host.telemetry()));
  }

  private static boolean areOurs(ChunkSums sums, ByteBuffer data) {
    return sums.chunkBytes() == CHUNK_BYTES && sums.fit(data.remaining());
  }

  @Override
  public final void put(long id, ByteBuffer data, ChunkSums sums) throws IOException {
    put(id, data, sums, Purpose.NEW);
  }

  @Override
  public final void copy(long id, ByteBuffer data, ChunkSums sums) throws IOException {
    put(id, data, sums, Purpose.COPY);
  }

  @Override
  public final void putCompacted(long id, ByteBuffer data, ChunkSums sums) throws IOException {
    put(id, data, sums, Purpose.COMPACTED);
  }

  private void put(long id, ByteBuffer data, ChunkSums sums, Purpose purpose) throws IOException {
    if (!areOurs(sums, data)) {
      throw new IllegalArgumentException("the checksums do not match the block's chunks");
    }
    if (!inProgress.add(id)) {
      throw new PosixException(Errno.EAGAIN, "block " + id + " is already being stored");
    }
    try {
      if (isWhole(id)) {
        makeDurable(id); // the same request came twice: what was acknowledged stays as it is
      } else {
        storeOrReclaim(id, data, sums, purpose);
      }
    } catch (NoRoomException e) {
      throw new PosixException(Errno.ENOSPC, "no space left on this node: " + e.getMessage());
    } finally {
      inProgress.remove(id);
    }
  }

  /** Tries once more after the garbage has run out, because another thread may have deleted it. */
  private void storeOrReclaim(long id, ByteBuffer data, ChunkSums sums, Purpose purpose)
      throws IOException {
    for (boolean hasGarbage = true; ; hasGarbage = reclaim(data.remaining())) {
      try {
        store(id, data.duplicate(), sums, purpose);
        return;
      } catch (NoRoomException e) {
        if (!hasGarbage) {
          throw e;
        }
      }
    }
  }

  /** Deletes garbage until a block should fit. Returns false if the garbage ran out first. */
  private boolean reclaim(int bytes) throws IOException {
    while (reclaimer.deleteSome()) {
      if (hasRoom(bytes)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Keeps a block durably, in place of a damaged one if there is one. One at a time for each id.
   *
   * @throws NoRoomException if there is no room
   */
  abstract void store(long id, ByteBuffer data, ChunkSums sums, Purpose purpose) throws IOException;

  /** True if the block is where it stays, and every byte of it is as it was written. */
  abstract boolean isWhole(long id) throws IOException;
}
