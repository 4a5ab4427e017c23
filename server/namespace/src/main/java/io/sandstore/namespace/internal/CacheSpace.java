package io.sandstore.namespace.internal;

import io.sandstore.namespace.CacheFiles;
import io.sandstore.namespace.internal.checkpoint.DiskTable;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.effect.CacheDirectories;
import io.sandstore.namespace.internal.effect.CacheEviction;
import io.sandstore.namespace.internal.effect.PartialUploads;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Evict;
import io.sandstore.wire.MutateOrBuilder;
import io.sandstore.wire.QuotaRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.locks.Lock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/** The evictor's view of a namespace: cache files and the resources they take. Thread-safe. */
@NullMarked
public final class CacheSpace {

  public enum Kind {
    BLOCKS,
    HEAP,
    QUOTA_BYTES,
    QUOTA_FILES
  }

  /**
   * Something that can run out.
   *
   * @param quota the ID of a quota, or 0 for a resource of the whole cluster
   */
  public record Resource(Kind kind, long quota) {
    public static final Resource BLOCKS = new Resource(Kind.BLOCKS, 0);
    public static final Resource HEAP = new Resource(Kind.HEAP, 0);
  }

  /** The use of a resource, in bytes or files. */
  public record Fill(Resource resource, long used, long limit) {}

  /**
   * The metadata of a file or directory.
   *
   * @param heapBytes 0 with metadata on disk
   */
  public record Footprint(long heapBytes, int extents) {}

  /** A page of the names in one directory. {@code next} is empty after the last page. */
  public record Removable(List<Evict.Entry> entries, Optional<String> next) {}

  private static final int PAGE = 2048;

  private final NamespaceState state;
  private final Tree tree;
  private final CacheEviction files;
  private final Lock lock;

  /** Spares commands the lock in a cluster that lacks one of the two. */
  private volatile boolean hasQuotaAndCache;

  public CacheSpace(NamespaceState state, CacheEviction files, Lock lock) {
    this.files = files;
    this.state = state;
    this.tree = state.tree;
    this.lock = lock;
  }

  /** Called under the write lock after the state has changed. */
  public void refresh() {
    hasQuotaAndCache = state.quotas.isEnforced() && !state.xattrs.marked.isEmpty();
  }

  /** Returns true if any inode has a cache mark. */
  public boolean hasCache() {
    return !reading(state.xattrs.marked::isEmpty);
  }

  /**
   * Returns the idle partial uploads in the quotas that have rejected a command since the last
   * call.
   *
   * @param full the cluster is out of space, so their quotas do not matter
   */
  public List<Long> takeObstructingUploads(boolean full) {
    Set<Long> exceeded = Set.copyOf(state.quotas.exceeded);
    state.quotas.exceeded.removeAll(exceeded);
    if (!full && exceeded.isEmpty()) {
      return List.of();
    }
    Predicate<Inode> obstructs =
        file ->
            full
                || state.quotas.limits(file.project(), file.uid()).stream()
                    .anyMatch(quota -> exceeded.contains(quota.getId()));
    return reading(() -> PartialUploads.idle(state, obstructs));
  }

  /** Returns true if the nearest mark of a file or a directory above it allows eviction. */
  public boolean isCacheFile(long id) {
    return reading(
        () ->
            !state.xattrs.marked.isEmpty()
                && Stream.concat(Stream.of(id), tree.scopes(id, Tree.PATH_BYTES_MAX).stream())
                    .flatMap(inode -> state.xattrs.cacheMark(inode).stream())
                    .findFirst()
                    .filter(CacheMark::evictable)
                    .isPresent());
  }

  /** Scans for cache files, and for evictable empty directories last changed before a date. */
  public CacheFiles.Page cacheFiles(CacheFiles.Position after, int look, long emptyBeforeMs) {
    return reading(() -> files.page(after, look, emptyBeforeMs));
  }

  public Configuration configuration() {
    return reading(state.blocks::configuration);
  }

  public boolean isOnDisk() {
    return tree.inodes.stored() instanceof DiskTable<?, ?>;
  }

  /** Returns a future that completes at the next change of a file or directory. */
  public Future<Boolean> nextChange() {
    return state.changes.next();
  }

  public long dateMs() {
    return reading(() -> state.time.dateMs());
  }

  /** Returns an inode's ctime, or 0 if it does not exist. */
  public long changedMs(long id) {
    return reading(() -> Optional.ofNullable(tree.inodes.get(id)).map(Inode::ctimeMs).orElse(0L));
  }

  public boolean hasClosedOrphans() {
    return reading(() -> state.orphans.live.values().stream().anyMatch(usedMs -> usedMs <= 0));
  }

  public long underReplicatedCount() {
    return reading(state.blocks::underReplicatedCount);
  }

  public OptionalLong blockWithoutReplica(long inode) {
    return reading(
        () ->
            state.extents.touching(inode, 0, Long.MAX_VALUE).values().stream()
                .mapToLong(Keys.Run::block)
                .filter(block -> state.blocks.where(state.blocks.require(block)) == 0)
                .findFirst());
  }

  /** Returns the heap that the state takes, without what the next snapshot releases. */
  public long heapBytes() {
    return reading(state::liveBytes);
  }

  public long blockCount() {
    return reading(state.blocks.blocks::size);
  }

  /** Returns every limit of every quota. */
  public List<Fill> quotas() {
    return reading(() -> fills(state.quotas.records.live.values()));
  }

  private List<Fill> fills(Collection<QuotaRecord> quotas) {
    List<Fill> fills = new ArrayList<>();
    for (QuotaRecord quota : quotas) {
      Usage used = state.quotas.usage(quota.getId());
      fills.add(
          new Fill(
              new Resource(Kind.QUOTA_BYTES, quota.getId()), used.bytes(), quota.getBytesMax()));
      fills.add(
          new Fill(
              new Resource(Kind.QUOTA_FILES, quota.getId()), used.files(), quota.getFilesMax()));
    }
    fills.removeIf(fill -> fill.limit() == 0);
    return fills;
  }

  /**
   * Returns the limits toward which a command adds files or data, as they will be afterwards. Empty
   * if there is no cache.
   */
  public List<Fill> quotasAfter(MutateOrBuilder request) {
    if (!hasQuotaAndCache) {
      return List.of();
    }
    return reading(
        () -> {
          Map<Fill, Long> added = new LinkedHashMap<>();
          for (var growth : Operations.of(request.getCommand()).quotaGrowth(state, request)) {
            for (Fill fill : fills(state.quotas.limits(growth.project(), growth.uid()))) {
              long more =
                  fill.resource().kind() == Kind.QUOTA_BYTES ? growth.bytes() : growth.files();
              added.merge(fill, more, (one, other) -> Usage.saturate(one + other));
            }
          }
          List<Fill> after = new ArrayList<>();
          added.forEach(
              (fill, more) -> {
                if (more > 0 && more <= fill.limit()) { // No eviction would make more fit.
                  after.add(new Fill(fill.resource(), fill.used() + more, fill.limit()));
                }
              });
          return after;
        });
  }

  /**
   * Returns the commands that delete the snapshots which must go when space is short, oldest first.
   */
  public List<DeleteSnapshot> yieldingSnapshots(boolean onlyWithData) {
    return reading(() -> SnapshotCommands.yielding(state, onlyWithData));
  }

  /** Returns true if a snapshot contains the file, so that evicting it frees only its quotas. */
  public boolean isInSnapshot(long id) {
    return reading(() -> state.history.covers(id));
  }

  /** Returns the limits toward which an inode counts. */
  public List<Resource> quotasOf(long id) {
    return reading(
        () -> {
          Inode inode = tree.inodes.get(id);
          return inode == null
              ? List.of()
              : fills(state.quotas.limits(inode.project(), inode.uid())).stream()
                  .map(Fill::resource)
                  .toList();
        });
  }

  public Footprint footprint(long id, String name) {
    return reading(
        () -> {
          Inode inode = tree.inodes.get(id);
          if (inode == null) {
            return new Footprint(0, 0);
          }
          int extents = state.extents.extentsOf(inode).size();
          return new Footprint(
              isOnDisk()
                  ? 0
                  : state.copyWeight(inode)
                      + Weights.dentry(new Keys.Dentry(0, name), id)
                      + (long) Weights.BLOCK * extents,
              extents);
        });
  }

  /** Returns the parent of an empty directory, or 0 for anything else. */
  public long parentIfEmpty(long directory) {
    return reading(
        () -> {
          Inode inode = tree.inodes.get(directory);
          return inode != null && inode.isDirectory() && tree.isEmpty(inode) ? inode.parent() : 0L;
        });
  }

  /** Finds those of the given directories that may be removed, among the names after one. */
  public Removable removable(long parent, String after, Set<Long> directories) {
    return reading(
        () -> {
          CacheDirectories rules = new CacheDirectories(state);
          var names = Table.head(tree.entriesAfter(new Keys.Dentry(parent, after)), PAGE);
          List<Evict.Entry> entries =
              names.stream()
                  .filter(
                      name ->
                          directories.contains(name.getValue())
                              && rules.mayRemove(tree.inode(name.getValue())))
                  .map(
                      name ->
                          CacheEviction.describe(name.getKey(), tree.inode(name.getValue()), 0)
                              .entry(false))
                  .toList();
          return new Removable(
              entries,
              names.size() < PAGE
                  ? Optional.empty()
                  : Optional.of(names.getLast().getKey().name()));
        });
  }

  private <T> T reading(Supplier<T> read) {
    lock.lock();
    try {
      return read.get();
    } finally {
      lock.unlock();
    }
  }
}
