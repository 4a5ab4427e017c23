package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.CacheStore;
import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.cache.CachedNames;
import io.sandstore.client.internal.cache.CachedQueries;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The inodes and names that local changes have produced, until those are committed. A directory is
 * among the inodes whenever one of its names is. Not thread-safe.
 */
final class Overlay {

  /**
   * @param change the number of the last change that produced the value
   */
  private record Entry<T>(T value, long change) {}

  private final Map<Long, Entry<CachedInode>> inodes = new HashMap<>();
  private final Map<Long, Map<String, Entry<CachedNames.Target>>> names = new HashMap<>();

  /** The directories that the cluster does not have yet, and the changes that create them. */
  private final Map<Long, Long> created = new HashMap<>();

  /**
   * The subjects of the other changes. Their existence and permissions may differ in the cluster.
   */
  private final Map<Long, Long> subjects = new HashMap<>();

  boolean isEmpty() {
    return inodes.isEmpty();
  }

  boolean has(long inode) {
    return inodes.containsKey(inode);
  }

  void apply(LocalChange change, long number) {
    change.inodes().forEach(inode -> inodes.put(inode.id(), new Entry<>(inode, number)));
    change
        .names()
        .forEach(
            (name, target) ->
                names
                    .computeIfAbsent(name.getBase(), _ -> new HashMap<>())
                    .put(name.getPath(), new Entry<>(target, number)));
    if (change.step().hasMkdir()) {
      created.put(change.step().getInode(), number);
    } else {
      subjects.put(change.inodes().getFirst().id(), number);
    }
  }

  /** Forgets what the changes up to this number have produced. */
  void removeThrough(long number) {
    inodes.values().removeIf(entry -> entry.change <= number);
    names
        .values()
        .forEach(directory -> directory.values().removeIf(entry -> entry.change <= number));
    names.values().removeIf(Map::isEmpty);
    created.values().removeIf(change -> change <= number);
    subjects.values().removeIf(change -> change <= number);
  }

  /** Returns true if the cluster may answer a query differently once the changes are committed. */
  boolean affects(Query query) {
    return switch (query.getOpCase()) {
      case LOOKUP ->
          affects(
              query.getLookup().getInode(),
              query.getLookup().getLocation(),
              query.getLookup().getNoFollow());
      case ACCESS -> affects(query.getAccess().getInode());
      case LAYOUT -> affects(query.getLayout().getInode());
      case READ_LINK -> affects(query.getReadLink().getInode());
      case GET_XATTR -> affects(query.getGetXattr().getInode());
      case LIST_XATTRS -> affects(query.getListXattrs().getInode());
      case READ_DIRECTORY -> {
        Location directory = query.getReadDirectory().getLocation();
        yield !directory.getPath().isEmpty() || affects(directory.getBase());
      }
      case STAT_FS, GET_ACCOUNTS -> false;
      case GET_HELD_SPACE -> false;
      case LIST_SCHEDULES, INSPECT, GET_GRANTS -> true;
      case LIST_SNAPSHOTS,
          CHECK_DELETION,
          DESCRIBE_TREE,
          DIFF_TREES,
          LIST_CLONE_CHANGES,
          LIST_QUOTAS,
          LOOKUP_RANGES,
          READ_TREE,
          GET_LOCK,
          WATCH,
          OP_NOT_SET ->
          true;
    };
  }

  /** An inode of 0 stands for a path, which may lead anywhere. */
  private boolean affects(long inode) {
    return inode == 0 || has(inode);
  }

  private boolean affects(long inode, Location location, boolean noFollow) {
    if (inode != 0 || !noFollow || !CachedQueries.isOneName(location.getPath())) {
      return affects(inode);
    }
    long directory = location.getBase();
    Entry<CachedInode> base = inodes.get(directory);
    return directory == 0
        || (base != null && base.value.attributes().getType() != FileType.DIRECTORY)
        || created.containsKey(directory)
        || subjects.containsKey(directory)
        || names.getOrDefault(directory, Map.of()).containsKey(location.getPath());
  }

  /** Returns true if an answer from the cluster describes an inode that has changed locally. */
  boolean outdates(Answer answer) {
    return has(answer.getAttributes().getInode())
        || answer.getEntriesList().stream()
            .anyMatch(entry -> has(entry.getAttributes().getInode()));
  }

  View over(CacheStore store, Map<Optional<Credentials>, Writer> writers) {
    return new View(store, writers);
  }

  /** The cache with the local changes applied. */
  final class View implements CacheView {
    private final CacheStore store;
    private final Map<Optional<Credentials>, Writer> writers;

    private View(CacheStore store, Map<Optional<Credentials>, Writer> writers) {
      this.store = store;
      this.writers = writers;
    }

    @Override
    public @Nullable CachedInode inode(long id) {
      Entry<CachedInode> changed = inodes.get(id);
      if (changed == null) {
        return store.inode(id);
      }
      return changed.value.attributes().getLinks() == 0 ? null : changed.value;
    }

    @Override
    public boolean allows(CachedInode inode, Optional<Credentials> caller, int mask) {
      Writer writer = writers.get(caller);
      return (writer != null && writer.directories.containsKey(inode.scope))
          ? writer.may(inode.attributes(), mask)
          : inode.allows(caller, mask);
    }

    @Override
    public CachedNames.@Nullable Target find(long directory, String name) {
      Entry<CachedNames.Target> changed = names.getOrDefault(directory, Map.of()).get(name);
      if (changed != null) {
        return changed.value;
      }
      return created.containsKey(directory) ? CachedNames.MISSING : store.find(directory, name);
    }

    @Override
    public @Nullable CachedNames listing(long directory, String after, int limit) {
      CachedNames committed =
          created.containsKey(directory)
              ? CachedNames.empty()
              : store.listing(directory, after, limit);
      Map<String, CachedNames.Target> changes = new HashMap<>();
      names
          .getOrDefault(directory, Map.of())
          .forEach((name, entry) -> changes.put(name, entry.value));
      return committed == null || changes.isEmpty()
          ? committed
          : committed.with(changes, after, limit);
    }

    /** Returns true if a pending change has given an inode another name in the same directory. */
    boolean hasPendingSibling(Location name, long inode) {
      return names.getOrDefault(name.getBase(), Map.of()).entrySet().stream()
          .anyMatch(
              other ->
                  other.getValue().value.inode() == inode
                      && !other.getKey().equals(name.getPath()));
    }

    boolean isCommitted(long inode) {
      return !has(inode);
    }

    /** Returns false also if the directory's entries are not known. */
    boolean isEmpty(long directory) {
      Map<String, Entry<CachedNames.Target>> changed = names.getOrDefault(directory, Map.of());
      return changed.values().stream().allMatch(entry -> entry.value.inode() == 0)
          && (created.containsKey(directory) || store.hasOnly(directory, changed.keySet()));
    }
  }
}
