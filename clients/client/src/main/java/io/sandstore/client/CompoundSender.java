package io.sandstore.client;

import com.google.protobuf.ByteString;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.WriteBlock;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Semaphore;

/** Commits steps as one compound command, with all their data in one block. Thread-safe. */
final class CompoundSender {

  /** The largest write that shares a block with others. */
  static final int WRITE_BYTES_MAX = 1 << 20;

  static final int STEPS_MAX = 512;

  private static final int BLOCK_BYTES = 4 << 20;

  /** Further concurrent uploads pack their block on the heap. */
  private static final int DIRECT_BUFFERS = 2;

  /** Leaves room for inline data and credentials in a command of 256 KiB. */
  private static final int STEP_BYTES_MAX = 160 << 10;

  /** Leaves room for credentials in a command of 256 KiB. */
  static final int COMMAND_BYTES_MAX = 240 << 10;

  /** A step and whose it is. It has its data inline, however long that is. */
  record Item(MetadataClient caller, Compound.Step step) {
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

    boolean hasCallerOf(Item other) {
      return caller.credentials().equals(other.caller.credentials());
    }
  }

  private final ClientContext context;
  private final WriteBlock uploadOptions;
  private final Queue<ByteBuffer> buffers = new ArrayBlockingQueue<>(DIRECT_BUFFERS);
  private final Semaphore directBuffers = new Semaphore(DIRECT_BUFFERS);

  CompoundSender(ClientContext context) {
    this(context, WriteBlock.getDefaultInstance());
  }

  CompoundSender(ClientContext context, WriteBlock uploadOptions) {
    this.context = context;
    this.uploadOptions = uploadOptions;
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
    Compound.Builder compound = Compound.newBuilder();
    int bytes = 0;
    for (Item item : items) {
      compound.addSteps(item.data().isEmpty() ? item.step : item.sharing(bytes).build());
      bytes += item.data().size();
    }
    if (bytes == 0
        || (bytes <= context.config().inlineBytes()
            && bytes + compound.build().getSerializedSize() <= COMMAND_BYTES_MAX)) {
      return compound.setData(ByteString.copyFrom(items.stream().map(Item::data).toList()));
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
    int length = data.flip().remaining();
    try {
      WriteBlockReply stored =
          context.clusterClient().store(uploadOptions, data, context.deadline());
      return NewExtent.newBuilder()
          .setLength(length)
          .setBlock(stored.getBlock())
          .setCapability(stored.getCapability())
          .setWhere(stored.getWhere());
    } catch (InterruptedException e) {
      throw ClientContext.interrupted(e);
    }
  }
}
