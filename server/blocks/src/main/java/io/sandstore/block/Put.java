package io.sandstore.block;

import io.sandstore.block.SegmentFormat.Entry;
import io.sandstore.block.SegmentSpace.Found;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A block to write into a segment, and the outcome of that write. */
final class Put {

  final long id;
  final int length;
  final List<Integer> crcs;
  final boolean encoded;

  /** Fills a buffer with the block's data. */
  final Consumer<ByteBuffer> source;

  /** The data, if it is in native memory, from where it can be written without a copy. */
  final Optional<ByteBuffer> nativeData;

  private final Consumer<Place> index;
  private boolean done;
  private @Nullable IOException failure;

  /** Writes a new block from memory. */
  Put(SegmentSpace space, long id, Payload payload) {
    ByteBuffer data = payload.data();
    this.id = id;
    this.length = data.remaining();
    this.crcs = payload.sums().crcs();
    this.encoded = payload.encoded();
    this.source = into -> into.put(data.duplicate());
    this.nativeData = Optional.of(data).filter(ByteBuffer::isDirect).map(ByteBuffer::slice);
    this.index = place -> space.put(id, place);
  }

  /** Moves a block out of another segment. It keeps its checksums, so corruption stays visible. */
  Put(SegmentSpace space, Found from, Entry entry) {
    this.id = entry.id();
    this.length = entry.length();
    this.crcs = entry.crcs();
    this.encoded = entry.encoded();
    this.source = into -> Segment.readInto(from.segment().file, entry.data(), into);
    this.nativeData = Optional.empty();
    this.index = place -> space.move(entry.id(), from.place(), place);
  }

  /** Records the block's new place, where it is durable if that was requested. */
  void written(Place place) {
    index.accept(place);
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
