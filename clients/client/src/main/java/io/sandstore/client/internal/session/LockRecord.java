package io.sandstore.client.internal.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.wire.Command;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Stores, for each lock delegation, the command with which a successor process must return it.
 * Thread-safe.
 *
 * <p>A slot holds one byte that selects copy 1 or 2 (0: none), then the copies, each a length and a
 * {@link Command}. A write fills the unused copy first, so the process may be killed at any time.
 */
public final class LockRecord {

  /** The most delegations that a client holds. */
  public static final int SLOTS = 128;

  /** Fits the most locks of a delegation with the largest numbers. */
  private static final int COPY_BYTES = 2 << 10;

  private static final int HEADER_BYTES = 8;
  private static final int SLOT_BYTES = HEADER_BYTES + 2 * COPY_BYTES;

  public static final int BYTES = SLOTS * SLOT_BYTES;

  @GuardedBy("this")
  private @Nullable ByteBuffer memory;

  /**
   * @param memory zeros, or what a predecessor left; null to store nothing
   */
  public LockRecord(@Nullable ByteBuffer memory) {
    if (memory != null && memory.capacity() < BYTES) {
      throw new IllegalArgumentException(
          "the memory for lock delegations has %d bytes, but needs %d"
              .formatted(memory.capacity(), BYTES));
    }
    this.memory = memory;
  }

  public synchronized boolean hasMemory() {
    return memory != null;
  }

  public synchronized Optional<Command> read(int slot) {
    if (memory == null || memory.get(slot * SLOT_BYTES) == 0) {
      return Optional.empty();
    }
    int offset = offset(slot, memory.get(slot * SLOT_BYTES));
    try {
      return Optional.of(
          Command.parseFrom(memory.slice(offset + Integer.BYTES, memory.getInt(offset))));
    } catch (InvalidProtocolBufferException | IndexOutOfBoundsException e) {
      throw new IllegalArgumentException("the handover state has a corrupt lock delegation", e);
    }
  }

  /** Stores a serialized {@link Command}. */
  public synchronized void write(int slot, byte[] bytes) {
    if (memory == null) {
      return;
    }
    assert Integer.BYTES + bytes.length <= COPY_BYTES : bytes.length;
    byte copy = (byte) (memory.get(slot * SLOT_BYTES) == 1 ? 2 : 1);
    memory.putInt(offset(slot, copy), bytes.length).put(offset(slot, copy) + Integer.BYTES, bytes);
    select(memory, slot, copy);
  }

  public synchronized void clear(int slot) {
    if (memory != null) {
      select(memory, slot, (byte) 0);
    }
  }

  /** Returns an empty record in the same memory. This one stores nothing from now on. */
  synchronized LockRecord reset() {
    for (int slot = 0; slot < SLOTS; slot++) {
      clear(slot);
    }
    LockRecord next = new LockRecord(memory);
    memory = null;
    return next;
  }

  private static void select(ByteBuffer memory, int slot, byte copy) {
    VarHandle.storeStoreFence();
    memory.put(slot * SLOT_BYTES, copy);
    VarHandle.storeStoreFence();
  }

  private static int offset(int slot, int copy) {
    return slot * SLOT_BYTES + HEADER_BYTES + (copy - 1) * COPY_BYTES;
  }
}
