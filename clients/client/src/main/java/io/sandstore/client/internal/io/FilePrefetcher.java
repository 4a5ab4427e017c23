package io.sandstore.client.internal.io;

import io.sandstore.client.internal.cache.AccessTrail;
import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.cache.CacheStore;
import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.cache.Neighbors;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;

/**
 * Fetches the small files around those that a program reads, in the background (decision 99). It
 * uses only cached layouts, so the cluster records no use of these files. Each fetched byte costs
 * credit, which hits and the time spent on misses earn. Thread-safe.
 */
public final class FilePrefetcher {
  /** A request ends with the file that reaches this size, so it has at most twice as much. */
  private static final int FILE_BYTES_MAX = RangeReader.BYTES_MAX / 2;

  private static final int EXTENTS_MAX = 4;
  private static final int REQUESTS_MAX = 3;
  private static final long MEMORY_BYTES =
      Math.min(48 << 20, Runtime.getRuntime().maxMemory() / 10);

  /** The most credit, and the farthest that a hit looks ahead. */
  private static final int WINDOW_BYTES = 4 << 20;

  /** The credit after a pause, and the most that a miss earns. */
  private static final int START_BYTES = 256 << 10;

  /** Less credit is not worth a request. */
  private static final int CREDIT_MIN = 32 << 10;

  /**
   * A miss earns what the link transfers in its time beyond {@link #LOCAL_NANOS}, at most at this
   * rate.
   */
  private static final int NANOS_PER_BYTE = 32;

  /** On a slower link, of 20 Mbit/s, only one request is in flight. */
  private static final int SLOW_NANOS_PER_BYTE = 400;

  private static final long LOCAL_NANOS = 1_000_000;

  /** In a tree that does not fit into memory, a miss earns this many times less. */
  private static final int LARGE_TREE_DIVISOR = 16;

  /**
   * This many misses in a row on files that were fetched before show that the kernel has dropped
   * them.
   */
  private static final int REPEATS_PER_PASS = 4;

  /** Reads wait for a request until it is this old, and then fetch their files alone. */
  private static final Duration WAIT_LIMIT = Duration.ofSeconds(2);

  /** An estimate of a tree's size visits thousands of entries, so it serves this many misses. */
  private static final int MISSES_PER_ESTIMATE = 32;

  /** Other searches end after passing this many files that they cannot fetch. */
  private static final int PASSED_MAX = 8;

  /** Once the program's own reads have filled the link, this many more start no prefetch. */
  private static final int SATURATED_READS = 64;

  private final Host host;
  private final ClusterClient cluster;
  private final CacheSession cache;
  private final ReadPieces smallReads;
  private final PrefetchedFiles files = new PrefetchedFiles(MEMORY_BYTES);

  // Guarded by this.
  private final AccessTrail trail = new AccessTrail();
  private long credit = START_BYTES;
  private long hitBytesSinceScan;
  private long lastReadNanos;
  private boolean largeTree;
  private long missingBytes;
  private int misses;
  private int saturatedReads;
  private long estimatedTop;
  private int missesSinceEstimate;
  private int requests;
  private int pass = 1;
  private int repeats;
  private long nanosPerByte = NANOS_PER_BYTE;

  /** The usual duration of a miss. It rises slowly, because prefetches themselves delay misses. */
  private long missNanos = Long.MAX_VALUE / 2;

  public FilePrefetcher(
      Host host, ClusterClient cluster, CacheSession cache, ReadPieces smallReads) {
    this.host = host;
    this.cluster = cluster;
    this.cache = cache;
    this.smallReads = smallReads;
  }

  static boolean isSmall(Answer layout) {
    return layout.getAttributes().getSize() <= FILE_BYTES_MAX
        && layout.getExtentsCount() > 0
        && layout.getExtentsCount() <= EXTENTS_MAX;
  }

  /** Records the first read of a handle of a small file, and may start to fetch its neighbors. */
  synchronized void firstRead(Answer layout, Optional<Credentials> caller) {
    boolean hit = files.find(layout) != null;
    if (!cache.acceptsCompounds() || (!hit && smallReads.hasStartOf(layout.getExtents(0)))) {
      return; // Compounds and RangeReader have the same feature level.
    }
    long now = host.clock().nanos();
    credit = now - lastReadNanos < AccessTrail.RECENT_NANOS ? credit : START_BYTES;
    lastReadNanos = now;
    cache
        .read(Duration.ZERO, store -> plan(store, layout.getAttributes().getInode(), caller, hit))
        .ifPresent(this::start);
  }

  /** Copies a range of a file if it was prefetched with this layout. Otherwise returns false. */
  boolean read(ByteBuffer into, Answer layout, int offset, int length) throws IOException {
    PrefetchedFiles.File file = files.find(layout);
    if (file == null) {
      return false;
    }
    Duration left = WAIT_LIMIT.minusNanos(host.clock().nanos() - file.requestedNanos);
    if (!file.arrived.isDone() && left.isPositive()) {
      ClusterWaits.note(ClusterWaits.Kind.DATA);
      Waits.interruptibly(() -> Waits.succeeds(host.clock(), file.arrived, left));
    }
    if (!file.arrived.getNow(false)) {
      files.remove(file);
      return false;
    }
    files.take(file, into, offset, length);
    synchronized (this) {
      long bytes = offset == 0 ? Math.max(length, PrefetchedFiles.WEIGHT_MIN) : length;
      boolean byChance = largeTree && files.bytesAddedSince(file) > 2 * WINDOW_BYTES;
      hitBytesSinceScan += bytes;
      earn(byChance ? bytes : 2 * bytes);
    }
    return true;
  }

  /**
   * Records the start of a first read that was not prefetched. Call {@link #missEnded} after it.
   */
  synchronized void missStarted(int bytes) {
    missingBytes += bytes;
    if (++misses > 1 && missingBytes >= Math.max(START_BYTES / 2, missNanos / nanosPerByte)) {
      saturatedReads = SATURATED_READS;
    }
  }

  synchronized void missEnded(int bytes) {
    missingBytes -= bytes;
    misses--;
  }

  /** Records the duration of a first read that was not prefetched. */
  synchronized void missed(long nanos) {
    missNanos = Math.min(nanos, missNanos + missNanos / 8 + LOCAL_NANOS);
    long bytes = Math.clamp((missNanos - LOCAL_NANOS) / nanosPerByte, 0, START_BYTES);
    earn(largeTree ? bytes / LARGE_TREE_DIVISOR : bytes);
  }

  private int freeRequests() {
    return (nanosPerByte > SLOW_NANOS_PER_BYTE ? 1 : REQUESTS_MAX) - requests;
  }

  private synchronized void measure(List<PrefetchedFiles.File> batch) {
    long bytes = batch.stream().mapToLong(file -> PrefetchedFiles.weight(file.layout)).sum();
    long nanos = host.clock().nanos() - batch.getFirst().requestedNanos - missNanos;
    if (bytes >= CREDIT_MIN) {
      nanosPerByte = (nanosPerByte + Math.max(NANOS_PER_BYTE, nanos / bytes / requests)) / 2;
    }
  }

  private void earn(long bytes) {
    credit = Math.min(WINDOW_BYTES, credit + bytes);
  }

  /** Returns the layouts of the files to fetch. */
  private List<Answer> plan(
      CacheStore store, long inode, Optional<Credentials> caller, boolean hit) {
    CachedInode file = store.peek(inode);
    if (file == null) {
      return List.of();
    }
    repeats = !hit && file.fetchedInPass == pass ? repeats + 1 : 0;
    pass += repeats == REPEATS_PER_PASS ? 1 : 0;
    file.fetchedInPass = pass;
    long top =
        trail.record(store, file.scope, file.name().isEmpty() ? Long.toString(inode) : file.name());
    saturatedReads = Math.max(0, saturatedReads - 1);
    if (top == 0
        || saturatedReads > 0
        || credit < CREDIT_MIN
        || freeRequests() <= 0
        || (hit && hitBytesSinceScan < START_BYTES / 2)) {
      return List.of();
    }
    hitBytesSinceScan = 0;
    boolean estimate =
        !hit && (top != estimatedTop || ++missesSinceEstimate == MISSES_PER_ESTIMATE);
    if (estimate) {
      estimatedTop = top;
      missesSinceEstimate = 0;
    }
    List<Answer> chosen =
        choose(store, new Neighbors(store, file.scope, file.name(), top), caller, hit, estimate);
    if (!hit && chosen.isEmpty()) {
      credit -= CREDIT_MIN; // The search has a cost too.
    }
    return chosen;
  }

  /** Spends the credit on the nearest files, and optionally estimates the size of the tree. */
  private List<Answer> choose(
      CacheStore store,
      Neighbors neighbors,
      Optional<Credentials> caller,
      boolean hit,
      boolean estimate) {
    List<Answer> chosen = new ArrayList<>();
    long room = (long) freeRequests() * FILE_BYTES_MAX;
    long horizon = hit ? WINDOW_BYTES : 2 * MEMORY_BYTES;
    long unread = 0;
    int passed = 0;
    for (long id = neighbors.next(FileType.REGULAR);
        id != 0 && unread < horizon && (estimate || passed < PASSED_MAX);
        id = neighbors.next(FileType.REGULAR)) {
      CachedInode file = store.peekLayout(id);
      if (file == null || !isSmall(file.answer())) {
        continue;
      }
      long weight = PrefetchedFiles.weight(file.answer());
      boolean held = files.find(file.answer()) != null;
      boolean wanted = !held && file.fetchedInPass != pass;
      unread += held || wanted ? weight : 0;
      if (wanted && (2 * credit < weight || room <= 0)) {
        passed++;
      } else if (wanted
          && file.allows(caller, CacheView.READ)
          && !smallReads.hasStartOf(file.answer().getExtents(0))) {
        file.fetchedInPass = pass;
        chosen.add(file.answer());
        credit -= weight;
        room -= weight;
      }
    }
    if (estimate) {
      largeTree = unread >= horizon || neighbors.isTruncated();
    }
    return chosen;
  }

  private void start(List<Answer> layouts) {
    for (Iterator<Answer> rest = layouts.iterator(); rest.hasNext(); ) {
      List<PrefetchedFiles.File> batch = new ArrayList<>();
      for (long bytes = 0; bytes < FILE_BYTES_MAX && rest.hasNext(); ) {
        batch.add(files.add(rest.next()));
        batch.getLast().requestedNanos = lastReadNanos;
        bytes += PrefetchedFiles.weight(batch.getLast().layout);
      }
      host.threads().start("prefetch files", () -> fetch(batch));
      requests++;
    }
  }

  private void fetch(List<PrefetchedFiles.File> batch) {
    try {
      List<RangeReader.Part> parts = new ArrayList<>();
      for (PrefetchedFiles.File file : batch) {
        file.layout.getExtentsList().forEach(extent -> parts.add(part(file, extent)));
      }
      RangeReader.fetch(cluster, parts);
      measure(batch);
    } catch (IOException _) {
      // An ordinary read of one of these files tries the other replicas, or reports the cause.
    } finally {
      synchronized (this) {
        requests--;
      }
      batch.forEach(file -> file.arrived.complete(false));
    }
  }

  private static RangeReader.Part part(PrefetchedFiles.File file, Extent extent) {
    return new RangeReader.Part(
        RangeReader.range(extent, extent.getOffset(), extent.getOffset() + extent.getLength()),
        extent.getHoldersList(),
        extent.getHoldersList(),
        bytes -> file.fill(extent, bytes),
        () -> file.arrived.complete(false));
  }
}
