package io.sandstore.client.internal.io;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.cache.LeasePolicy;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Provides the current layout (size and extents) of one open file. Every call queries the cluster
 * unless the layout is cached under a lease, so that a read never misses another client's
 * acknowledged write. The caller must hold the file's lock.
 */
public final class LayoutSource {

  /** Request a layout lease after this many layout queries less than {@link #QUERY_GAP} apart. */
  private static final int QUERIES_BEFORE_LEASE = 8;

  private static final Duration QUERY_GAP = Duration.ofMillis(50);

  private static final int SHORT_LAYOUT_EXTENTS = 32;

  /** A shared layout covers this much more than its first read needs. */
  private static final long SHARED_BYTES = 64 << 20;

  private static final Duration SHARED_FOR = Duration.ofSeconds(1);

  /** How long to query only ranges after a layout was too long. Merging may shorten it. */
  private static final Duration UNCACHEABLE_FOR = Duration.ofSeconds(10);

  /** Each stream of a handle reads in another part of a long layout. */
  private static final int LEASED_PARTS_MAX = 16;

  /** Of all those parts together, except for the newest. */
  private static final int LEASED_EXTENTS_MAX = 512;

  /** A layout that describes the file from {@code start} to before {@code end}. */
  private record Partial(Answer layout, long start, long end, BooleanSupplier isValid) {
    boolean serves(long offset, long length) {
      return offset >= start && length <= end - offset && isValid.getAsBoolean();
    }
  }

  private final Clock clock;
  private final CacheSession cache;
  private final MetadataClient metadata;
  private final long inode;

  /** Until then only ranges are queried, because the full layout proved uncacheable. */
  private @Nullable Deadline uncacheable;

  /** If set, only layouts that still have the bytes of this version are returned. */
  private @Nullable FileStat pinned;

  private long pinnedOverwrites;

  /** Of the pinned version. */
  private @Nullable Partial shared;

  /** Results of queries for ranges, valid while the file's lease lasts. The last was used last. */
  private final List<Partial> leased = new ArrayList<>(0);

  private int lastExtents;
  private int recentQueries;
  private long lastQueryNanos;

  public LayoutSource(Clock clock, CacheSession cache, MetadataClient metadata, long inode) {
    this.clock = clock;
    this.cache = cache;
    this.metadata = metadata;
    this.inode = inode;
  }

  /** Makes {@link #get} fail with ESTALE once bytes of this version of the file have changed. */
  public void pin(FileStat version, long overwrites) {
    pinned = version;
    pinnedOverwrites = overwrites;
  }

  /**
   * Returns a layout that covers the range, or its start if the response has {@code more} set.
   *
   * @param sequential whether the caller will probably want what follows
   */
  Answer get(long offset, long length, boolean sequential) throws IOException {
    Answer layout = current(offset, length, sequential);
    FileStat version = pinned;
    if (version != null && !hasBytesOf(version, layout.getAttributes())) {
      throw new PosixException(
          Errno.ESTALE, "cannot read inode " + inode + ": it was modified after it was opened");
    }
    return layout;
  }

  /**
   * Like {@link #get}, but reuses a recent layout if the version is pinned. Blocks are immutable,
   * so that layout leads either to the pinned bytes or to a missing block.
   *
   * @param ahead further bytes to cover for read-ahead
   */
  Answer getShared(long offset, int length, long ahead) throws IOException {
    FileStat version = pinned;
    if (version == null || length > version.size() - offset) {
      return get(offset, length + ahead, true);
    }
    Partial last = shared;
    if (last != null && last.serves(offset, length)) {
      return last.layout;
    }
    Deadline expiry = clock.deadline(SHARED_FOR);
    Answer layout = get(offset, length + SHARED_BYTES + ahead, false);
    shared =
        layout.getMore()
            ? null
            : new Partial(layout, offset, offset + length + SHARED_BYTES, () -> !expiry.passed());
    return layout;
  }

  /** Below feature level 10, overwrites are not counted and only the mtime reveals them. */
  private boolean hasBytesOf(FileStat version, Attributes now) {
    boolean sameTime =
        now.getMtimeMs() == version.mtimeMs() && now.getMtimeNs() == version.mtimeNs();
    return now.getOverwrites() == pinnedOverwrites
        && (now.getSize() > version.size() || (now.getSize() == version.size() && sameTime));
  }

  private Answer current(long offset, long length, boolean sequential) throws IOException {
    Optional<Answer> full = whole();
    if (full.isPresent() && !full.get().getMore()) {
      return full.get();
    }
    for (int i = leased.size() - 1; i >= 0; i--) {
      if (leased.get(i).serves(offset, length)) {
        leased.add(leased.remove(i));
        return leased.getLast().layout;
      }
    }
    // A change replaces the cache's entry. While this one stays, the file is as the query finds it.
    Optional<CachedInode> entry = cacheEntry();
    boolean unchanged = !leased.isEmpty() && leased.getLast().isValid.getAsBoolean();
    if (!unchanged) {
      leased.clear();
    }
    long wanted =
        Math.min(length + (sequential && unchanged ? SHARED_BYTES : 0), Long.MAX_VALUE - offset);
    Answer layout =
        metadata.query(
            Query.newBuilder()
                .setLayout(
                    Layout.newBuilder().setInode(inode).setOffset(offset).setLength(wanted)));
    long end = layout.getMore() ? endOfExtents(layout) : offset + wanted;
    if (entry.isPresent()) {
      while (leased.size() >= LEASED_PARTS_MAX || leasedExtents() > LEASED_EXTENTS_MAX) {
        leased.removeFirst();
      }
      leased.add(new Partial(layout, offset, end, () -> cacheEntry().equals(entry)));
    }
    return layout;
  }

  private int leasedExtents() {
    int count = 0;
    for (Partial part : leased) {
      count += part.layout.getExtentsCount();
    }
    return count;
  }

  private Optional<CachedInode> cacheEntry() {
    return metadata.readCache(Duration.ZERO, view -> view.inode(inode));
  }

  /** Returns the offset up to which a layout that has {@code more} set describes the file. */
  static long endOfExtents(Answer layout) {
    Extent last = layout.getExtents(layout.getExtentsCount() - 1);
    return last.getOffset() + last.getLength();
  }

  /** Returns the whole layout, if it is cached or worth a lease. */
  private Optional<Answer> whole() throws IOException {
    cache.reportRead(inode);
    Optional<Answer> full = metadata.cached(MetadataClient.wholeLayoutQuery(inode).build());
    if (full.isPresent() || (uncacheable != null && !uncacheable.passed())) {
      return full;
    }
    // A long layout of a file that keeps changing is not worth sending for every read.
    boolean narrow = !cache.isEnabled();
    if (narrow
        ? !cache.policy().leasesFile(countQuery())
        : lastExtents > SHORT_LAYOUT_EXTENTS && !countQuery()) {
      return Optional.empty();
    }
    recentQueries = narrow ? recentQueries : 0;
    Answer layout = metadata.queryAndLease(MetadataClient.wholeLayoutQuery(inode));
    lastExtents = layout.getExtentsCount();
    boolean cacheable = narrow ? LeasePolicy.isLeasableFile(layout) : !layout.getMore();
    uncacheable = cacheable ? null : clock.deadline(UNCACHEABLE_FOR);
    return Optional.of(layout);
  }

  /** Counts a query and returns whether queries are frequent enough to justify a lease. */
  private boolean countQuery() {
    long now = clock.nanos();
    recentQueries = now - lastQueryNanos < QUERY_GAP.toNanos() ? recentQueries + 1 : 1;
    lastQueryNanos = now;
    return recentQueries >= QUERIES_BEFORE_LEASE;
  }

  /** Restarts the query count: a handle that also writes would return each lease immediately. */
  public void recordLocalChange() {
    recentQueries = 0;
  }

  /** Returns the file's current attributes. */
  public FileStat stat() throws IOException {
    Optional<FileStat> cached = leasedStat();
    return cached.isPresent() ? cached.get() : metadata.lookup(Lookup.newBuilder().setInode(inode));
  }

  /** Returns the file's current attributes if they are cached. Sends no request. */
  Optional<FileStat> leasedStat() throws IOException {
    Query query = Query.newBuilder().setLookup(Lookup.newBuilder().setInode(inode)).build();
    return metadata.cached(query).map(answer -> FromWire.stat(answer.getAttributes()));
  }

  /** Returns true if a lease shows that the file still has this {@link CachedInode#version}. */
  boolean isLeasedAt(long version) {
    return metadata
        .readCache(
            Duration.ZERO,
            view -> {
              CachedInode file = view.inode(inode);
              return file != null && file.version() == version;
            })
        .orElse(false);
  }

  /** Returns the file's last write if a lease shows that it is the last. Sends no request. */
  Optional<LastWrite> lastWrite(ReadPieces written) {
    return written
        .lastWrite(inode)
        .filter(
            write ->
                pinned == null
                    && cacheEntry().filter(now -> write.isCurrent(now.attributes())).isPresent());
  }

  Optional<Credentials> caller() {
    return metadata.credentials();
  }

  /** Drops the cached layout. */
  void invalidate() {
    shared = null;
    leased.clear();
    cache.drop(inode);
  }

  /**
   * Returns the start of the first data range or hole at or after an offset.
   *
   * @throws PosixException ENXIO if the offset is outside the file, or no data follows it
   */
  public long seek(long offset, boolean toData) throws IOException {
    long at = offset;
    while (true) {
      if (at < 0) {
        throw seekFailed(offset, toData, "the offset must be at least 0");
      }
      Answer layout = get(at, Long.MAX_VALUE - at, false);
      long size = layout.getAttributes().getSize();
      if (at >= size) {
        if (toData || at == offset) {
          throw seekFailed(offset, toData, "the file ends at offset " + size);
        }
        return size;
      }
      for (Extent extent : layout.getExtentsList()) {
        long end = extent.getOffset() + extent.getLength();
        if (toData && end > at) {
          return Math.max(at, extent.getOffset());
        }
        if (extent.getOffset() > at) {
          return at;
        }
        at = Math.max(at, end);
      }
      if (!layout.getMore()) {
        if (toData) {
          throw seekFailed(offset, true, "the rest of the file is a hole");
        }
        return Math.min(at, size);
      }
    }
  }

  private PosixException seekFailed(long offset, boolean toData, String reason) {
    return new PosixException(
        Errno.ENXIO,
        "cannot seek to "
            + (toData ? "data" : "a hole")
            + " in inode "
            + inode
            + " from offset "
            + offset
            + ": "
            + reason);
  }
}
