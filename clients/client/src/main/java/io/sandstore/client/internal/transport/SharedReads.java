package io.sandstore.client.internal.transport;

import io.sandstore.host.Frame;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets concurrent readers of one range share its request and its verified, read-only response.
 * Blocks are immutable, and only equal requests, including the capability, are joined. Nothing
 * stays after the last reader, so the read-ahead permits bound the memory. Thread-safe.
 */
final class SharedReads {

  interface Receiver {
    Frame await(PendingRead read) throws IOException, InterruptedException;
  }

  /** Guarded by this, as are the entries' counts of readers. */
  private final Map<ReadBlock, Entry> entries = new HashMap<>();

  private static final class Entry {
    final ScopedLock receiving = new ScopedLock();
    int readers;

    /** Null once a reader has started to wait for it. */
    @Nullable PendingRead request;

    @Nullable Frame response;
  }

  /** Joins the read of a range, or sends it if there is none. */
  Share begin(ReadBlock range, Supplier<? extends PendingRead> send) {
    Entry created = new Entry();
    try (var _ = created.receiving.hold()) {
      Share joined = join(range, created);
      if (joined != null) {
        return joined;
      }
      Share first = new Share(range, created);
      try {
        created.request = send.get();
        return first;
      } finally {
        if (created.request == null) {
          first.giveUp();
        }
      }
    }
  }

  /** Returns null if there was no entry, and {@code created} has become it. */
  private synchronized @Nullable Share join(ReadBlock range, Entry created) {
    Entry existing = entries.putIfAbsent(range, created);
    (existing == null ? created : existing).readers++;
    return existing == null ? null : new Share(range, existing);
  }

  /** One reader's reference, which ends when it gives up or closes the response. */
  final class Share implements PendingRead {
    private final ReadBlock range;
    private final Entry entry;
    private final AtomicBoolean released = new AtomicBoolean();

    private Share(ReadBlock range, Entry entry) {
      this.range = range;
      this.entry = entry;
    }

    /** The first caller receives the response. If that fails, each must fetch the range itself. */
    Frame await(Receiver receiver) throws IOException, InterruptedException {
      try (var _ = entry.receiving.holdInterruptibly()) {
        PendingRead request = entry.request;
        entry.request = null;
        Frame response = request == null ? entry.response : receiver.await(request);
        if (response == null) {
          throw new IOException("the shared read of block " + range.getBlock() + " failed");
        }
        entry.response = response;
        return new Frame(response.header(), response.payload().asReadOnlyBuffer(), this::giveUp);
      } catch (IOException | InterruptedException e) {
        forget();
        giveUp();
        throw e;
      }
    }

    private void forget() {
      synchronized (SharedReads.this) {
        entries.remove(range, entry);
      }
    }

    @Override
    public void giveUp() {
      synchronized (SharedReads.this) {
        if (released.getAndSet(true) || --entry.readers > 0) {
          return;
        }
        forget();
      }
      if (entry.request != null) {
        entry.request.giveUp();
      } else if (entry.response != null) {
        entry.response.close();
      }
    }
  }
}
