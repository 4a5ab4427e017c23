package io.sandstore.block;

import io.sandstore.host.ChunkSums;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A block on its way into a segment, whose bytes lie in memory. */
final class Put implements SegmentWriter.Block {

  private final SegmentSpace space;
  private final long id;
  private final ByteBuffer data;
  private final ChunkSums sums;
  private boolean done;
  private @Nullable IOException failure;

  Put(SegmentSpace space, long id, ByteBuffer data, ChunkSums sums) {
    this.space = space;
    this.id = id;
    this.data = data;
    this.sums = sums;
  }

  @Override
  public long id() {
    return id;
  }

  @Override
  public int length() {
    return data.remaining();
  }

  @Override
  public List<Integer> crcs() {
    return sums.crcs();
  }

  @Override
  public void copyTo(ByteBuffer into) {
    into.put(data.duplicate());
  }

  @Override
  public void lies(Place place) {
    space.put(id, place);
    done = true;
  }

  /** It could not be written. */
  void failed(IOException why) {
    failure = why;
  }

  /**
   * Returns if it was written.
   *
   * @throws NoRoomException if there was no room
   */
  void requireDone() throws IOException {
    if (!done) {
      throw failure != null
          ? failure
          : new IOException("block " + id + " was not written: the writer failed");
    }
  }
}
