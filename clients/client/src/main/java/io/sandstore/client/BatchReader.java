package io.sandstore.client;

import io.sandstore.client.BatchLookup.Failed;
import io.sandstore.client.BatchLookup.Plan;
import io.sandstore.client.BatchLookup.Shared;
import io.sandstore.client.BatchWindow.Slot;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Reads many files, ranges or members of tar shards in order, with few requests. Each item succeeds
 * or fails alone, and has the bytes of one version of its file. The batch is not a snapshot.
 *
 * <p>The reader consumes its items lazily and holds at most 4 MiB of their data, so a batch can
 * have any size. It streams an item of more than 1 MiB as an ordinary read. Not thread-safe.
 */
public final class BatchReader implements Closeable {

  public static final int BUFFER_BYTES = BatchWindow.BYTES_MAX;

  private static final int WINDOWS_AHEAD = 3;

  private interface Opener {
    PinnedFile open(String path) throws IOException;
  }

  private final SandstoreClient client;
  private final Opener opener;
  private final Optional<BufferPool> buffers;

  private final Iterator<BatchItem> items;
  private final BatchLookup lookup;

  // An item passes through these queues in this order.
  private final Deque<Plan> planned = new ArrayDeque<>();
  private final Deque<CompletableFuture<BatchWindow>> fetching = new ArrayDeque<>();
  private final Deque<Slot> fetched = new ArrayDeque<>();

  /** The window of the current entry and of {@link #fetched}. */
  private @Nullable BatchWindow current;

  private @Nullable PinnedFile streamed;
  private boolean usable = true;

  public BatchReader(SandstoreClient client, Iterable<BatchItem> items) {
    this(client, 0, path -> PinnedFile.open(client, path), Optional.empty(), items);
  }

  /**
   * Creates a reader that keeps data in up to three buffers of a pool, and on the heap only while
   * none is free. An entry must not be read after the reader has advanced: its buffer is reused.
   *
   * @param buffers of {@link #BUFFER_BYTES} each
   */
  public BatchReader(SandstoreClient client, Iterable<BatchItem> items, BufferPool buffers) {
    this(client, 0, path -> PinnedFile.open(client, path), Optional.of(buffers), items);
  }

  private BatchReader(
      SandstoreClient client,
      long base,
      Opener opener,
      Optional<BufferPool> buffers,
      Iterable<BatchItem> items) {
    this.client = client;
    this.buffers = buffers;
    this.opener = opener;
    this.items = items.iterator();
    this.lookup = new BatchLookup(client, base);
  }

  /** Reads files of a directory by their names. They must never be overwritten in place. */
  static BatchReader in(SandstoreClient client, SandDirectory directory, List<BatchItem> items) {
    Opener opener =
        name -> PinnedFile.of(directory.open(name, EnumSet.of(OpenFlag.O_RDONLY), 0), 0);
    return new BatchReader(client, directory.inode(), opener, Optional.empty(), items);
  }

  /** Returns whether an item remains. */
  public boolean hasNext() {
    return !fetched.isEmpty() || !fetching.isEmpty() || !planned.isEmpty() || items.hasNext();
  }

  /**
   * Returns the next item's data or error.
   *
   * @throws IOException if the cluster is unavailable. The reader cannot be used afterwards
   * @throws NoSuchElementException after the last item
   */
  public BatchEntry next() throws IOException {
    if (!usable) {
      throw new PosixException(Errno.EBADF, "the batch reader is closed or has failed");
    }
    usable = false; // After a failure, a later call must not skip items.
    closeStreamed();
    if (fetched.isEmpty()) {
      closeCurrent();
      fetchAhead();
      BatchWindow window = await(fetching.getFirst());
      var _ = fetching.removeFirst();
      current = window;
      fetched.addAll(window.slots());
    }
    BatchEntry entry = entry(fetched.removeFirst());
    usable = true;
    return entry;
  }

  private void fetchAhead() throws IOException {
    while (fetching.size() < WINDOWS_AHEAD && (!planned.isEmpty() || items.hasNext())) {
      if (planned.isEmpty()) {
        List<BatchItem> page = new ArrayList<>();
        while (page.size() < BatchLookup.ITEMS_MAX && items.hasNext()) {
          page.add(items.next());
        }
        planned.addAll(lookup.plan(page));
      }
      List<Plan> window = new ArrayList<>();
      int free = BatchWindow.BYTES_MAX;
      while (!planned.isEmpty() && planned.getFirst().length() <= free) {
        free -= planned.getFirst().length();
        window.add(planned.removeFirst());
      }
      fetching.add(
          Uninterrupted.start(
              client.host, "batch read", () -> BatchWindow.fetch(client.cluster, window, buffers)));
    }
  }

  private BatchWindow await(CompletableFuture<BatchWindow> window) throws IOException {
    try {
      return client.cluster.downloads().await(window, client.cluster.timeout());
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException failure
          ? failure
          : new IOException("cannot read a batch: " + Failures.describe(e), e);
    } catch (TimeoutException e) {
      throw new PosixException(Errno.ETIMEDOUT, "timed out reading a batch");
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  private BatchEntry entry(Slot slot) throws IOException {
    BatchItem item = slot.plan.item();
    if (slot.plan instanceof Failed failed) {
      return BatchEntry.failed(item, failed.error());
    }
    if (slot.plan instanceof Shared shared && slot.data.isPresent()) {
      ByteBuffer data = slot.data.get();
      return BatchEntry.of(
          item,
          shared.version(),
          data.limit(),
          (into, at) -> into.put(data.slice((int) at, into.remaining())));
    }
    try {
      return stream(item);
    } catch (PosixException e) {
      return BatchEntry.failed(item, BatchLookup.itemError(e));
    }
  }

  private BatchEntry stream(BatchItem item) throws IOException {
    PinnedFile file = opener.open(item.path());
    streamed = file;
    BatchItem range =
        item.member().isEmpty()
            ? item.within(0, file.version().size())
            : client.shardIndexes.get(file).locate(item);
    file.file().willRead(range.offset(), range.offset() + range.length());
    return BatchEntry.of(
        item, file.version(), range.length(), new FileSource(file, range.offset()));
  }

  private record FileSource(PinnedFile file, long start) implements BatchEntry.Source {
    @Override
    public void read(ByteBuffer into, long position) throws IOException {
      file.read(into, start + position);
    }

    @Override
    public Optional<BufferPool.Lease> borrow(long position) throws IOException {
      return file.file().borrow(start + position);
    }
  }

  private void closeStreamed() throws IOException {
    PinnedFile file = streamed;
    streamed = null;
    if (file != null) {
      file.close();
    }
  }

  private void closeCurrent() {
    BatchWindow window = current;
    current = null;
    if (window != null) {
      window.close();
    }
  }

  /** Requests in flight finish in the background. */
  @Override
  public void close() throws IOException {
    usable = false;
    closeCurrent();
    while (!fetching.isEmpty()) {
      var _ = fetching.removeFirst().thenAccept(BatchWindow::close);
    }
    closeStreamed();
  }
}
