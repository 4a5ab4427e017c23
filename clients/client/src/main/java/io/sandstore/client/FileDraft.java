package io.sandstore.client;

import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.WriteBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The contents of a new file that {@link WholeFiles} publishes with one commit. They stay in the
 * caller's memory, and each block is uploaded as soon as it is full. Not thread-safe. Not a stable
 * API.
 */
public final class FileDraft implements AutoCloseable {

  /** The size limit: as many of the smallest blocks as one command can publish. */
  public static final int BYTES_MAX = 16 << 20;

  /** An older block is uploaded again, because a cluster may collect it after two minutes. */
  private static final Duration BLOCK_AGE_MAX = Duration.ofSeconds(30);

  private record Upload(ByteBuffer data, Deadline expiry, CompletableFuture<NewExtent> stored) {}

  private final Host host;
  private final ClusterClient cluster;
  private final int blockBytes;
  private final ByteBuffer memory;
  private final List<Upload> uploads = new ArrayList<>();
  private int sentBytes;

  FileDraft(Host host, ClusterClient cluster, int blockBytes, ByteBuffer memory) {
    this.host = host;
    this.cluster = cluster;
    this.blockBytes = blockBytes;
    this.memory = memory.slice(memory.position(), Math.min(memory.remaining(), BYTES_MAX));
  }

  /**
   * Appends all remaining bytes. Only publishing reports a failed upload.
   *
   * @throws java.nio.BufferOverflowException if they exceed the memory or {@link #BYTES_MAX}
   */
  public void write(ByteBuffer from) {
    memory.put(from);
    while (memory.position() - sentBytes >= blockBytes) {
      sendNext(blockBytes);
    }
  }

  private void sendNext(int length) {
    uploads.add(upload(memory.slice(sentBytes, length)));
    sentBytes += length;
  }

  private Upload upload(ByteBuffer data) {
    Deadline deadline = cluster.deadline();
    WriteBlock options = WriteBlock.getDefaultInstance();
    return new Upload(
        data,
        host.clock().deadline(BLOCK_AGE_MAX),
        Uninterrupted.start(
            host, "block", () -> cluster.store(options, data.duplicate(), deadline).build()));
  }

  /** Uploads the rest, and returns all blocks once they are durable. */
  List<NewExtent> finish() throws IOException {
    if (memory.position() > sentBytes) {
      sendNext(memory.position() - sentBytes);
    }
    uploads.replaceAll(old -> old.stored.isDone() && old.expiry.passed() ? upload(old.data) : old);
    List<NewExtent> blocks = new ArrayList<>();
    for (Upload upload : uploads) {
      blocks.add(Uninterrupted.join(upload.stored));
    }
    return blocks;
  }

  /** Waits until no upload reads the memory. The uploads' deadlines bound the wait. */
  @Override
  public void close() {
    uploads.forEach(upload -> upload.stored.handle((_, _) -> true).join());
  }
}
