package io.sandstore.sim;

import static io.sandstore.sim.BrokenRule.require;

import io.sandstore.component.BlockMedium;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Random;
import java.util.TreeSet;

/** Calls a medium with every kind of buffer that its contract allows. Thread-safe. */
record MediumCalls(BlockMedium medium, Random random) {

  /** Buffers do not start at position 0. */
  private static final int MARGIN = 7;

  private static final int PAGE_IDS = 1000;

  byte[] randomBytes(int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }

  private ByteBuffer buffer(int length) {
    int capacity = length + 3 * MARGIN;
    ByteBuffer whole =
        random.nextBoolean() ? ByteBuffer.allocate(capacity) : ByteBuffer.allocateDirect(capacity);
    return whole.position(MARGIN).slice().position(MARGIN).limit(MARGIN + length);
  }

  /** Writes a block, and then overwrites the buffer as a node would. */
  void write(long id, byte[] bytes) throws IOException {
    ByteBuffer buffer = buffer(bytes.length).put(MARGIN, bytes);
    medium.write(id, random.nextBoolean() ? buffer.duplicate() : buffer.asReadOnlyBuffer());
    buffer.put(MARGIN, new byte[bytes.length]);
  }

  /** Returns up to so many bytes from the offset; empty if the block does not exist. */
  Optional<byte[]> read(long id, int offset, int length) throws IOException {
    ByteBuffer buffer = buffer(length);
    int count = medium.read(id, offset, buffer);
    require(
        count >= -1 && buffer.position() == MARGIN + Math.max(0, count),
        "ReadsRanges",
        "read(%d, %d) returned %d, but advanced the buffer by %d",
        id,
        offset,
        count,
        buffer.position() - MARGIN);
    byte[] bytes = new byte[Math.max(0, count)];
    buffer.get(MARGIN, bytes);
    return count < 0 ? Optional.empty() : Optional.of(bytes);
  }

  void requireBlock(String rule, long id, byte[] expected) throws IOException {
    byte[] found =
        read(id, 0, expected.length + 1)
            .orElseThrow(() -> new BrokenRule(rule, "block " + id + " is missing"));
    require(
        Arrays.equals(found, expected),
        rule,
        "block %d of %d bytes differs at byte %d",
        id,
        expected.length,
        Arrays.mismatch(found, expected));
  }

  void requireAbsent(String rule, long id) throws IOException {
    require(read(id, 0, 1).isEmpty(), rule, "read of the absent block %d did not return -1", id);
  }

  NavigableSet<Long> listAll() throws IOException {
    NavigableSet<Long> ids = new TreeSet<>();
    long after = 0;
    for (long[] page; (page = medium.list(after, PAGE_IDS)).length > 0; ) {
      for (long id : page) {
        require(id > after, "ListsAll", "list returned %d after %d", id, after);
        ids.add(id);
        after = id;
      }
    }
    return ids;
  }
}
