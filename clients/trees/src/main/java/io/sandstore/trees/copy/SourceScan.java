package io.sandstore.trees.copy;

import io.sandstore.client.SandFile;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Lists a source without its excluded entries, in the background and up to 16 MiB ahead. */
final class SourceScan implements Entries {
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int CHUNKS_AHEAD = 16;

  private final Host host;
  private final Entries source;
  private final Excludes excludes;
  private final ArrayDeque<CompletableFuture<List<CopyEntry>>> chunks = new ArrayDeque<>();
  private CompletableFuture<List<CopyEntry>> newest = CompletableFuture.completedFuture(List.of());
  private Iterator<CopyEntry> current = Collections.emptyIterator();
  private volatile boolean ended;

  SourceScan(Host host, Entries source, Excludes excludes) {
    this.host = host;
    this.source = source;
    this.excludes = excludes;
    for (int i = 0; i < CHUNKS_AHEAD; i++) {
      requestChunk();
    }
  }

  private void requestChunk() {
    newest =
        newest.thenCompose(
            _ ->
                ended
                    ? CompletableFuture.completedFuture(List.of())
                    : Waits.start(host, "scan tree", this::readChunk));
    chunks.add(newest);
  }

  private List<CopyEntry> readChunk() throws IOException {
    List<CopyEntry> chunk = new ArrayList<>();
    int bytes = 0;
    while (bytes < CHUNK_BYTES && !ended) {
      CopyEntry entry = source.next();
      if (entry == null) {
        ended = true;
      } else if (excludes.matches(entry) || PartialFiles.isPartial(entry)) {
        source.skip();
      } else {
        chunk.add(entry);
        bytes += entry.weight();
      }
    }
    return chunk;
  }

  @Override
  public @Nullable CopyEntry next() throws IOException {
    if (!current.hasNext()) {
      current = Waits.join(host.clock(), chunks.remove(), SandFile.FOREVER).iterator();
      requestChunk();
    }
    return current.hasNext() ? current.next() : null;
  }

  @Override
  public void close() throws IOException {
    ended = true;
    try (source) {
      var _ = Waits.interruptibly(() -> Waits.succeeds(host.clock(), newest, SandFile.FOREVER));
    }
  }
}
