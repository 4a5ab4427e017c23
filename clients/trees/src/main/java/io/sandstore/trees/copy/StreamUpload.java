package io.sandstore.trees.copy;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.Outages;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Uploads a stream, and holds up to 64 MiB that are not durable yet to resend after an outage. */
final class StreamUpload {
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int CHUNKS_MAX = 64;

  private final InputStream in;
  private final byte[] buffer = new byte[CHUNK_BYTES];
  private final List<ByteBuffer> chunks = new ArrayList<>();

  /** How many of the chunks hold data, which follows the durable bytes. */
  private int filled;

  private long durable;
  private boolean ended;

  StreamUpload(InputStream in) {
    this.in = in;
  }

  void publish(CopyContext context, String path, @Nullable FileStat old) throws IOException {
    AtomicFile atomic = new AtomicFile(context.client(), path).replacing(old);
    Outages outages = context.outages();
    readChunk();
    if (ended) {
      outages.runOnFile(path, () -> atomic.write(this::writeTo));
    } else {
      int mode = old != null && old.isFile() ? AtomicFile.PRIVATE : DefaultMode.FILE;
      PartialUpload partial = outages.get(() -> PartialUpload.create(context, path, mode, ""));
      outages.runOnFile(path, () -> partial.complete(this::writeTo, atomic, false));
    }
  }

  private void writeTo(SandFile out) throws IOException {
    long offset = durable;
    for (ByteBuffer chunk : chunks.subList(0, filled)) {
      offset += out.write(chunk.duplicate(), offset);
    }
    while (!ended) {
      if (filled == CHUNKS_MAX) {
        out.fsyncBefore(durable + CHUNK_BYTES);
        durable += CHUNK_BYTES;
        chunks.add(chunks.removeFirst());
        filled--;
      }
      offset += out.write(readChunk(), offset);
    }
  }

  private ByteBuffer readChunk() throws IOException {
    if (filled == chunks.size()) {
      chunks.add(ByteBuffer.allocate(CHUNK_BYTES));
    }
    int count = in.readNBytes(buffer, 0, CHUNK_BYTES);
    ended = count < CHUNK_BYTES;
    return chunks.get(filled++).clear().put(buffer, 0, count).flip().duplicate();
  }
}
