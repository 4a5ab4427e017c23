package io.sandstore.client.internal.commit;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.wire.Compound;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.WriteBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Semaphore;

/** Packs steps into one compound command, with all their data in one block. Thread-safe. */
public final class CompoundPacker {

  /** The largest write that shares a block with others. */
  public static final int WRITE_BYTES_MAX = 1 << 20;

  public static final int STEPS_MAX = 512;

  private static final int BLOCK_BYTES = 4 << 20;

  /** Further concurrent uploads pack their block on the heap. */
  private static final int DIRECT_BUFFERS = 2;

  /** Leaves room for inline data and credentials in a command of 256 KiB. */
  public static final int STEP_BYTES_MAX = 160 << 10;

  /** Leaves room for credentials in a command of 256 KiB. */
  public static final int COMMAND_BYTES_MAX = 240 << 10;

  /** A step and whose it is. It has its data inline, however long that is. */
  public record Item(Requester caller, Compound.Step step) {
    ByteString data() {
      return step.hasPublish() ? step.getPublish().getData() : step.getWrite().getInlineData();
    }

    /** Returns the step with a range of the shared block in place of its data. */
    Compound.Step.Builder sharing(int offset) {
      Compound.Step.Builder shared = step.toBuilder();
      if (step.hasPublish()) {
        shared.getPublishBuilder().clearData();
      } else {
        shared.getWriteBuilder().clearInlineData();
      }
      return shared.setBlockOffset(offset).setBlockLength(data().size());
    }

    public boolean hasCallerOf(Item other) {
      return caller.credentials().equals(other.caller.credentials());
    }
  }

  private final ClusterClient cluster;
  private final int inlineBytes;
  private final WriteBlock uploadOptions;
  private final Queue<ByteBuffer> buffers = new ArrayBlockingQueue<>(DIRECT_BUFFERS);
  private final Semaphore directBuffers = new Semaphore(DIRECT_BUFFERS);

  public CompoundPacker(ClusterClient cluster, int inlineBytes) {
    this(cluster, inlineBytes, WriteBlock.getDefaultInstance());
  }

  public CompoundPacker(ClusterClient cluster, int inlineBytes, WriteBlock uploadOptions) {
    this.cluster = cluster;
    this.inlineBytes = inlineBytes;
    this.uploadOptions = uploadOptions;
  }

  /** Returns how many of the first items fit into one command. An oversized item goes alone. */
  public static int fitting(List<Item> items) {
    int count = 0;
    int dataBytes = 0;
    int stepBytes = 0;
    for (Item item : items) {
      dataBytes += item.data().size();
      stepBytes += item.step.getSerializedSize() - item.data().size();
      if (count == STEPS_MAX
          || dataBytes > BLOCK_BYTES
          || stepBytes > STEP_BYTES_MAX
          || !item.hasCallerOf(items.getFirst())) {
        return Math.max(1, count);
      }
      count++;
    }
    return count;
  }

  /** Concatenates the items' data. */
  public static ByteString data(List<Item> items) {
    return ByteString.copyFrom(items.stream().map(Item::data).toList());
  }

  /** Stores the data, and returns the command. */
  public Compound.Builder upload(List<Item> items) throws IOException {
    Compound.Builder compound = Compound.newBuilder();
    int bytes = 0;
    for (Item item : items) {
      compound.addSteps(item.data().isEmpty() ? item.step : item.sharing(bytes).build());
      bytes += item.data().size();
    }
    if (bytes == 0
        || (bytes <= inlineBytes
            && bytes + compound.build().getSerializedSize() <= COMMAND_BYTES_MAX)) {
      return compound.setData(data(items));
    }
    if (!directBuffers.tryAcquire()) {
      return compound.setBlock(store(items, ByteBuffer.allocate(bytes)));
    }
    ByteBuffer data = buffers.poll();
    try {
      data = data == null ? ByteBuffer.allocateDirect(BLOCK_BYTES) : data.clear();
      return compound.setBlock(store(items, data));
    } finally {
      if (data != null) {
        buffers.add(data);
      }
      directBuffers.release();
    }
  }

  private NewExtent.Builder store(List<Item> items, ByteBuffer data) throws IOException {
    items.forEach(item -> item.data().copyTo(data));
    return cluster.store(uploadOptions, data.flip(), cluster.deadline());
  }
}
