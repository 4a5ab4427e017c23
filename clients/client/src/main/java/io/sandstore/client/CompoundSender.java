package io.sandstore.client;

import com.google.protobuf.ByteString;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;

/**
 * Commits steps as one compound command, with the data of all their writes in one block.
 * Thread-safe.
 */
final class CompoundSender {

  /** The largest write that shares a block with others. */
  static final int WRITE_BYTES_MAX = 1 << 20;

  static final int STEPS_MAX = 512;

  private static final int BLOCK_BYTES = 4 << 20;

  /** Leaves room for inline data and credentials in a command of 256 KiB. */
  private static final int STEP_BYTES_MAX = 160 << 10;

  /** A step and whose it is. A write has its data inline, however long that is. */
  record Item(MetadataClient caller, Compound.Step step) {
    ByteString data() {
      return step.getWrite().getInlineData();
    }

    boolean hasCallerOf(Item other) {
      return caller.credentials().equals(other.caller.credentials());
    }
  }

  private final ClientContext context;
  private final Queue<ByteBuffer> buffers = new ArrayBlockingQueue<>(2);

  CompoundSender(ClientContext context) {
    this.context = context;
  }

  /** Returns the longest prefix that fits into one command. */
  static List<Item> prefix(Iterable<Item> items) {
    List<Item> taken = new ArrayList<>();
    int dataBytes = 0;
    int stepBytes = 0;
    for (Item item : items) {
      dataBytes += item.data().size();
      stepBytes += item.step.getSerializedSize() - item.data().size();
      if (taken.size() == STEPS_MAX
          || dataBytes > BLOCK_BYTES
          || stepBytes > STEP_BYTES_MAX
          || (!taken.isEmpty() && !item.hasCallerOf(taken.getFirst()))) {
        break;
      }
      taken.add(item);
    }
    return taken;
  }

  /**
   * @param items as {@link #prefix} returned them
   * @return see {@link Compound}
   */
  Outcome send(List<Item> items) throws IOException {
    return commit(items, upload(items));
  }

  /** The second half of {@link #send}. */
  Outcome commit(List<Item> items, Compound.Builder uploaded) throws IOException {
    return items
        .getFirst()
        .caller
        .commit(
            Command.newBuilder().setCompound(uploaded), Session.ANY, null, 0, context.deadline());
  }

  /** The first half of {@link #send}: stores the data, and returns the command. */
  Compound.Builder upload(List<Item> items) throws IOException {
    List<Item> writes = items.stream().filter(item -> !item.data().isEmpty()).toList();
    boolean inline =
        writes.size() == 1 && writes.getFirst().data().size() <= context.config().inlineBytes();
    Compound.Builder compound = Compound.newBuilder();
    if (writes.isEmpty() || inline) {
      items.forEach(item -> compound.addSteps(item.step));
    } else {
      ByteBuffer spare = buffers.poll();
      ByteBuffer data = spare == null ? ByteBuffer.allocateDirect(BLOCK_BYTES) : spare.clear();
      try {
        pack(items, data, compound);
      } finally {
        buffers.offer(data);
      }
    }
    return compound;
  }

  private void pack(List<Item> items, ByteBuffer data, Compound.Builder compound)
      throws IOException {
    for (Item item : items) {
      if (item.data().isEmpty()) {
        compound.addSteps(item.step);
      } else {
        compound.addSteps(
            item.step.toBuilder()
                .setWrite(item.step.getWrite().toBuilder().clearInlineData())
                .setBlockOffset(data.position())
                .setBlockLength(item.data().size()));
        item.data().copyTo(data);
      }
    }
    int length = data.flip().remaining();
    try {
      WriteBlockReply stored = context.clusterClient().store(data, context.deadline());
      compound.setBlock(
          NewExtent.newBuilder()
              .setLength(length)
              .setBlock(stored.getBlock())
              .setCapability(stored.getCapability())
              .setWhere(stored.getWhere()));
    } catch (InterruptedException e) {
      throw ClientContext.interrupted(e);
    }
  }
}
