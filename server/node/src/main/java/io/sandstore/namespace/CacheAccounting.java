package io.sandstore.namespace;

import io.sandstore.namespace.internal.CacheSpace;
import io.sandstore.namespace.internal.checkpoint.DiskTable;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.effect.CacheDirectories;
import io.sandstore.namespace.internal.effect.CacheEviction;
import io.sandstore.namespace.internal.effect.TreeCopies;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Evict;
import io.sandstore.wire.MutateOrBuilder;
import io.sandstore.wire.QuotaRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;

/** Answers the evictor's questions under the namespace's read lock. */
final class CacheAccounting implements CacheSpace {

  private static final int PAGE = 2048;

  private final NamespaceState state;
  private final Tree tree;
  private final Lock lock;

  /** Spares commands the lock in a cluster that lacks one of the two. */
  private volatile boolean hasQuotaAndCache;

  CacheAccounting(NamespaceState state, Lock lock) {
    this.state = state;
    this.tree = state.tree;
    this.lock = lock;
  }

  /** Called under the write lock after the state has changed. */
  void refresh() {
    hasQuotaAndCache = state.quotas.isEnforced() && !state.xattrs.marked.isEmpty();
  }

  @Override
  public long heapBytes() {
    return reading(state::liveBytes);
  }

  @Override
  public long blockCount() {
    return reading(state.blocks.blocks::size);
  }

  @Override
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

  @Override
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

  @Override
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

  @Override
  public Footprint footprint(long id, String name) {
    return reading(
        () -> {
          Inode inode = tree.inodes.get(id);
          if (inode == null) {
            return new Footprint(0, 0);
          }
          int extents = state.extents.extentsOf(inode).size();
          return new Footprint(
              tree.inodes instanceof DiskTable<?, ?>
                  ? 0
                  : TreeCopies.weight(state, inode)
                      + Weights.dentry(new Keys.Dentry(0, name), id)
                      + (long) Weights.BLOCK * extents,
              extents);
        });
  }

  @Override
  public long parentIfEmpty(long directory) {
    return reading(
        () -> {
          Inode inode = tree.inodes.get(directory);
          return inode != null && inode.isDirectory() && tree.isEmpty(inode) ? inode.parent() : 0L;
        });
  }

  @Override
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
