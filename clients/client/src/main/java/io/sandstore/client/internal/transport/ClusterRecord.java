package io.sandstore.client.internal.transport;

import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.wire.HelloReply;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Stores a cluster's ID and nodes for the process that takes over from this one. The successor's
 * seeds may be gone, or may belong to a new cluster in which the inherited inode numbers mean other
 * files. Thread-safe.
 *
 * <p>The memory holds one byte that selects slot 1 or 2 (0: none), then the slots, each a length
 * and a {@link HelloReply}. A write fills the unused slot first, so the process may be killed at
 * any time.
 */
public final class ClusterRecord {
  private static final int SLOT_BYTES = 16 << 10;
  private static final int HEADER_BYTES = 8;
  public static final int BYTES = HEADER_BYTES + 2 * SLOT_BYTES;

  private @Nullable ByteBuffer memory;

  public ClusterRecord(@Nullable ByteBuffer memory) {
    if (memory != null && memory.capacity() < BYTES) {
      throw new IllegalArgumentException(
          "the memory for the cluster's nodes has %d bytes, but needs %d"
              .formatted(memory.capacity(), BYTES));
    }
    this.memory = memory;
  }

  /** Returns a record that stores nothing. */
  public static ClusterRecord none() {
    return new ClusterRecord(null);
  }

  /** Returns the default instance if nothing is stored. */
  synchronized HelloReply read() {
    if (memory == null || memory.get(0) == 0) {
      return HelloReply.getDefaultInstance();
    }
    int offset = offset(memory.get(0));
    try {
      return HelloReply.parseFrom(memory.slice(offset + Integer.BYTES, memory.getInt(offset)));
    } catch (InvalidProtocolBufferException | IndexOutOfBoundsException e) {
      throw new IllegalArgumentException("the handover state has a corrupt list of nodes", e);
    }
  }

  /** Stores the cluster's ID and as many nodes as fit. */
  synchronized void write(HelloReply cluster) {
    if (memory == null) {
      return;
    }
    HelloReply fitting = cluster;
    while (fitting.getSerializedSize() > SLOT_BYTES - Integer.BYTES) {
      fitting = fitting.toBuilder().removeNodes(fitting.getNodesCount() - 1).build();
    }
    byte slot = (byte) (memory.get(0) == 1 ? 2 : 1);
    byte[] bytes = fitting.toByteArray();
    memory.putInt(offset(slot), bytes.length).put(offset(slot) + Integer.BYTES, bytes);
    VarHandle.storeStoreFence();
    memory.put(0, slot);
  }

  /** Returns an empty record in the same memory. This one stores nothing from now on. */
  public synchronized ClusterRecord reset() {
    ClusterRecord next = new ClusterRecord(memory == null ? null : memory.put(0, (byte) 0));
    memory = null;
    return next;
  }

  private static int offset(int slot) {
    return HEADER_BYTES + (slot - 1) * SLOT_BYTES;
  }
}
