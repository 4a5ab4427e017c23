package io.sandstore.client.internal.cache;

import io.sandstore.client.DirectoryPage;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.FileType;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.Invalidation;
import io.sandstore.wire.NameState;
import io.sandstore.wire.Query;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The inodes and names that one epoch of a client has cached, grouped by leased directory. It drops
 * the least recently used directory when it is full, and any directory that others keep changing
 * while it is not used. {@link CacheSession} guards it.
 */
public final class CacheStore implements CacheView {

  /** Inodes, extents and names together: 130,000 small files, about 100 MB. */
  public static final int WEIGHT_MAX = 400_000;

  /** Each makes another client wait, so a directory is released after this many without a use. */
  static final int UNUSED_INVALIDATIONS_MAX = 64;

  /** A directory is listed after this many lookups that missed. */
  private static final int MISSES_PER_LISTING = 8;

  private static final int STRIPES = 1 << 14;

  private static final class Scope {
    final CachedNames names = new CachedNames();
    final Set<Long> inodes = new HashSet<>();
    int unusedInvalidations;
    int misses;
  }

  private final int weightMax;
  private final Map<Long, CachedInode> inodes = new HashMap<>();
  private final SequencedMap<Long, Scope> scopes = new LinkedHashMap<>();
  private int weight;

  /** The last invalidation of the inodes of each stripe. A response that it overtook is stale. */
  private final long[] invalidatedAt = new long[STRIPES];

  /** Dropped directories whose release the primary has not confirmed. */
  private final Set<Long> releasing = new LinkedHashSet<>();

  /** An older response may be about a directory that has been released since. */
  private long releasedAt;

  private int strayInvalidations;

  /** Whether the leases are on single inodes, and end with their first invalidation. */
  final boolean narrow;

  /** Inodes that must not be cached: one element for each own command that is changing one. */
  final List<Long> changing = new ArrayList<>();

  CacheStore(int weightMax, boolean narrow) {
    this.narrow = narrow;
    this.weightMax = weightMax;
  }

  // --- Reading ---

  @Override
  public @Nullable CachedInode inode(long id) {
    CachedInode inode = inodes.get(id);
    if (inode != null) {
      use(inode.scope);
    }
    return inode;
  }

  @Override
  public CachedNames.@Nullable Target find(long directory, String name) {
    Scope scope = scopes.get(directory);
    return scope == null ? null : scope.names.find(name);
  }

  /** Returns true if the directory is known to have no other entries than these. */
  public boolean hasOnly(long directory, Set<String> names) {
    Scope scope = scopes.get(directory);
    return scope != null && scope.names.hasOnly(names);
  }

  private void use(long directory) {
    Scope scope = scopes.get(directory);
    if (scope != null) {
      scope.unusedInvalidations = 0;
      scopes.putLast(directory, scope);
    }
  }

  /** Returns a directory's names if the caller is known to have these permissions on it. */
  public @Nullable CachedNames names(long directory, Optional<Credentials> caller, int mask) {
    CachedInode inode = inode(directory);
    Scope scope = scopes.get(directory);
    return inode != null && scope != null && inode.allows(caller, mask) ? scope.names : null;
  }

  /** Returns a page of a directory with all attributes, or null if a part is not cached. */
  public @Nullable DirectoryPage page(
      long directory, Optional<Credentials> caller, String after, int limit) {
    CachedNames names = names(directory, caller, READ | EXECUTE);
    return names == null ? null : names.page(after, limit, this::attributes).orElse(null);
  }

  private @Nullable Attributes attributes(CachedNames.Target target) {
    CachedInode inode = inodes.get(target.inode());
    return inode == null ? null : inode.attributes();
  }

  /**
   * Counts a lookup that missed. Returns the name after which to list, if a page is likely to save
   * requests. In a cache that is nearly full it would be evicted before that.
   */
  public Optional<String> countMiss(long directory) {
    Scope scope = scopes.get(directory);
    return scope != null && ++scope.misses % MISSES_PER_LISTING == 0 && weight < weightMax / 4 * 3
        ? scope.names.unlisted()
        : Optional.empty();
  }

  // --- Updating ---

  void invalidate(Invalidation invalidation) {
    for (long id : invalidation.getInodesList()) {
      invalidatedAt[stripe(id)] = Math.max(invalidatedAt[stripe(id)], invalidation.getNumber());
      remove(id);
    }
    for (NameState name : invalidation.getNamesList()) {
      changeNames(name.getDirectory(), names -> names.invalidate(name.getName()));
    }
    if (!invalidation.getOwn()) {
      invalidation.getScopesList().stream().distinct().forEach(this::countInvalidation);
    }
    evict(); // An invalidated name takes up space too.
  }

  void remove(long id) {
    CachedInode inode = inodes.remove(id);
    Scope scope = inode == null ? null : scopes.get(inode.scope);
    if (inode != null && scope != null) {
      weight -= inode.weight();
      scope.inodes.remove(id);
      if (narrow && inode.scope == id && scope.inodes.isEmpty()) {
        scopes.remove(id); // No invalidation will arrive for its names.
        weight -= 1 + scope.names.size();
      }
    }
  }

  private void countInvalidation(long directory) {
    Scope scope = scopes.get(directory);
    strayInvalidations += scope == null && !releasing.contains(directory) ? 1 : 0;
    if (scope == null || ++scope.unusedInvalidations > UNUSED_INVALIDATIONS_MAX) {
      drop(directory);
    }
  }

  /** Counts invalidations under directories that are not cached, as a subtree lease brings them. */
  int strayInvalidations() {
    return strayInvalidations;
  }

  private static int stripe(long inode) {
    return (int) inode & (STRIPES - 1);
  }

  /** Caches the states of an update, and the query's listing or layout if the update leases it. */
  void install(
      CacheUpdate update, Optional<Credentials> caller, Query query, Answer answer, long nowNanos) {
    Set<Long> installed = new HashSet<>();
    for (InodeState state : update.getInodesList()) {
      long id = state.getAnswer().getAttributes().getInode();
      if (update.getNumber() >= Math.max(releasedAt, invalidatedAt[stripe(id)])
          && !changing.contains(id)
          && !releasing.contains(state.getScope())) {
        install(id, state).setAllowed(caller, state.getAllowed());
        installed.add(id);
      }
    }
    for (NameState name : update.getNamesList()) {
      if (installed.contains(name.getDirectory())) {
        CachedNames.Target target = new CachedNames.Target(name.getInode(), name.getType());
        changeNames(name.getDirectory(), names -> names.put(name.getName(), target));
      }
    }
    long subject = answer.getAttributes().getInode();
    CachedInode inode = installed.contains(subject) ? inodes.get(subject) : null;
    if (inode != null && query.hasReadDirectory()) {
      changeNames(subject, names -> names.putPage(query.getReadDirectory().getAfter(), answer));
    } else if (inode != null && (isWholeLayout(query) || isNarrowFile(inode))) {
      weight -= inode.weight();
      inode.setLayout(answer, nowNanos);
      weight += inode.weight();
    }
    evict();
  }

  /** A primary of release 0.3.0 leases the file's directory instead, and sends fewer extents. */
  private static boolean isNarrowFile(CachedInode inode) {
    return inode.scope == inode.id() && inode.attributes().getType() == FileType.REGULAR;
  }

  private void evict() {
    while (weight > weightMax) {
      drop(scopes.firstEntry().getKey());
    }
  }

  static boolean isWholeLayout(Query query) {
    return query.getLayout().getOffset() == 0 && query.getLayout().getLength() == Long.MAX_VALUE;
  }

  /** An inode that is already cached has not changed, or it would have been invalidated. */
  private CachedInode install(long id, InodeState state) {
    Scope scope = scopes.get(state.getScope());
    if (scope == null) {
      scope = new Scope();
      scopes.put(state.getScope(), scope);
      weight++;
    }
    if (state.getAllNames()) {
      changeNames(id, CachedNames::setEmpty);
    }
    CachedInode inode = inodes.get(id);
    if (inode == null) {
      inode = new CachedInode(state);
      inodes.put(id, inode);
      scope.inodes.add(id);
      weight += inode.weight();
    }
    return inode;
  }

  private void changeNames(long directory, Consumer<CachedNames> change) {
    Scope scope = scopes.get(directory);
    if (scope != null) {
      weight -= scope.names.size();
      change.accept(scope.names);
      weight += scope.names.size();
    }
  }

  // --- Releasing ---

  private void drop(long directory) {
    releasing.add(directory);
    Scope scope = scopes.remove(directory);
    if (scope != null) {
      weight -= 1 + scope.names.size();
      for (long id : scope.inodes) {
        CachedInode inode = inodes.remove(id);
        weight -= inode == null ? 0 : inode.weight();
      }
    }
  }

  List<Long> toRelease(int limit) {
    return releasing.stream().limit(limit).toList();
  }

  /**
   * @param number of the update that confirms the release
   */
  void released(List<Long> directories, long number) {
    if (!directories.isEmpty()) {
      directories.forEach(releasing::remove);
      releasedAt = number;
    }
  }
}
