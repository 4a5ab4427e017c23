package io.sandstore.client.internal.cache;

import io.sandstore.tree.internal.TreeListings;
import io.sandstore.wire.Answer;
import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.FileType;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.Invalidation;
import io.sandstore.wire.NameState;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadTree;
import java.time.Duration;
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

  /** Unused directories are released beyond this, before the primary switches to subtree leases. */
  private static final int SCOPES_WITH_UNUSED_MAX = 3072;

  private static final int STRIPES = 1 << 14;

  /**
   * A directory that was not used for this long is released when another client wants to own it.
   */
  static final long IDLE_NANOS = Duration.ofSeconds(1).toNanos();

  /** One leased directory. */
  static final class Scope {
    final CachedNames names = new CachedNames();
    final Set<Long> inodes = new HashSet<>();
    int unusedInvalidations;
    int misses;
    long usedNanos;

    /** The number of prefetched names, until the directory is listed. */
    int unusedNames;

    /** Whether an entry has changed or expired since the last listing. */
    boolean hasLostInodes;

    // Where the directory was last seen. These are hints for prefetching, and may form a cycle.
    long parent;
    String name = "";
  }

  private final int weightMax;
  private final Map<Long, CachedInode> inodes = new HashMap<>();
  private final SequencedMap<Long, Scope> scopes = new LinkedHashMap<>();

  /** The directories that were only prefetched, oldest first. */
  private final SequencedMap<Long, Scope> unusedScopes = new LinkedHashMap<>();

  private int weight;
  private int scopesMax = Integer.MAX_VALUE;
  private int prefetchHits;

  /** The time of the current call, which the session sets. */
  long nowNanos;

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
      prefetchHits += inode.unused ? 1 : 0;
      inode.unused = false;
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
      scope.usedNanos = nowNanos;
      scopes.putLast(directory, scope);
      unusedScopes.remove(directory);
    }
  }

  @Override
  public @Nullable CachedNames listing(long directory, String after, int limit) {
    Scope scope = scopes.get(directory);
    if (scope == null) {
      return null;
    }
    prefetchHits += scope.unusedNames;
    scope.unusedNames = 0;
    return scope.names;
  }

  /** As {@link #inode}, but does not count as a use. */
  public @Nullable CachedInode peek(long id) {
    return inodes.get(id);
  }

  /**
   * Returns a file with a usable layout, or null. Drops an expired one, so that a page renews it.
   */
  public @Nullable CachedInode peekLayout(long id) {
    CachedInode file = inodes.get(id);
    if (file == null || file.hasLayout(nowNanos)) {
      return file;
    }
    Scope scope = scopes.get(file.scope);
    if (scope != null && file.version() != 0) {
      scope.hasLostInodes = true;
      remove(id);
    }
    return null;
  }

  @Nullable Scope peekScope(long directory) {
    return scopes.get(directory);
  }

  /** Returns the number of prefetched inodes and names that were first used since the last call. */
  int takePrefetchHits() {
    int hits = prefetchHits;
    prefetchHits = 0;
    return hits;
  }

  int capacity() {
    return weightMax;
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
    for (long directory : invalidation.getWantedDirectoriesList()) {
      Scope scope = scopes.get(directory);
      if (scope == null || nowNanos - scope.usedNanos >= IDLE_NANOS) {
        drop(directory);
      }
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
    } else {
      scope.hasLostInodes = true;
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
      CacheUpdate update,
      Optional<Credentials> caller,
      Query query,
      Answer answer,
      long sentNanos) {
    Set<Long> installed = new HashSet<>();
    for (InodeState state : update.getInodesList()) {
      long id = state.getAnswer().getAttributes().getInode();
      if (update.getNumber() >= Math.max(releasedAt, invalidatedAt[stripe(id)])
          && !changing.contains(id)
          && !releasing.contains(state.getScope())) {
        install(id, state, query.hasReadTree(), sentNanos).setAllowed(caller, state.getAllowed());
        installed.add(id);
      }
    }
    for (NameState name : update.getNamesList()) {
      if (installed.contains(name.getDirectory())) {
        CachedNames.Target target = new CachedNames.Target(name.getInode(), name.getType());
        changeNames(name.getDirectory(), names -> names.put(name.getName(), target));
        locate(name.getInode(), name.getDirectory(), name.getName());
      }
    }
    if (query.hasReadTree()) {
      installListings(query.getReadTree(), answer, installed);
    }
    if (update.getDirectoriesMax() > 0) {
      scopesMax = update.getDirectoriesMax() / 8 * 7; // A release waits for the next renewal.
    }
    long subject = answer.getAttributes().getInode();
    CachedInode inode = installed.contains(subject) ? inodes.get(subject) : null;
    if (inode != null && query.hasReadDirectory()) {
      putPage(subject, query.getReadDirectory().getAfter(), answer);
    } else if (inode != null && (isWholeLayout(query) || isNarrowFile(inode))) {
      weight -= inode.weight();
      inode.setLayout(answer, sentNanos);
      weight += inode.weight();
    }
    evict();
  }

  private void installListings(ReadTree query, Answer page, Set<Long> installed) {
    List<ReadTree.Listing> answered = TreeListings.answered(query, page);
    for (int i = 0; i < answered.size(); i++) {
      Answer listing = page.getListings(i);
      long directory = listing.getAttributes().getInode();
      Scope scope = scopes.get(directory);
      if (scope != null && installed.contains(directory)) {
        scope.hasLostInodes = false;
        int known = scope.names.size();
        putPage(directory, answered.get(i).getAfter(), listing);
        scope.unusedNames += Math.max(0, scope.names.size() - known);
      }
    }
  }

  private void putPage(long directory, String after, Answer page) {
    changeNames(directory, names -> names.putPage(after, page));
    for (DirectoryEntry entry : page.getEntriesList()) {
      locate(entry.getAttributes().getInode(), directory, entry.getName());
    }
  }

  private void locate(long id, long directory, String name) {
    CachedInode inode = inodes.get(id);
    Scope scope = scopes.get(id);
    if (scope != null) {
      scope.parent = directory;
      scope.name = name;
    } else if (inode != null) {
      inode.name = name;
    }
  }

  /** A primary of release 0.3.0 leases the file's directory instead, and sends fewer extents. */
  private static boolean isNarrowFile(CachedInode inode) {
    return inode.scope == inode.id() && inode.attributes().getType() == FileType.REGULAR;
  }

  private void evict() {
    while ((weight > weightMax || scopes.size() > Math.min(scopesMax, SCOPES_WITH_UNUSED_MAX))
        && !unusedScopes.isEmpty()
        && nowNanos - unusedScopes.firstEntry().getValue().usedNanos > AccessTrail.RECENT_NANOS) {
      drop(unusedScopes.firstEntry().getKey());
    }
    while (weight > weightMax || scopes.size() > scopesMax) {
      drop(scopes.firstEntry().getKey());
    }
  }

  static boolean isWholeLayout(Query query) {
    return query.getLayout().getOffset() == 0 && query.getLayout().getLength() == Long.MAX_VALUE;
  }

  /** An inode that is already cached has not changed, or it would have been invalidated. */
  private CachedInode install(long id, InodeState state, boolean prefetched, long sentNanos) {
    Scope scope = scopes.get(state.getScope());
    if (scope == null) {
      scope = new Scope();
      scope.usedNanos = nowNanos - IDLE_NANOS / 4 * 3; // A prefetch gets a moment to be used.
      unusedScopes.put(state.getScope(), scope);
      scopes.put(state.getScope(), scope);
      weight++;
    }
    if (!prefetched) {
      scope.usedNanos = nowNanos;
      unusedScopes.remove(state.getScope());
    }
    if (state.getAllNames()) {
      changeNames(id, CachedNames::setEmpty);
    }
    CachedInode inode = inodes.get(id);
    if (inode == null) {
      inode = new CachedInode(state, sentNanos);
      inode.unused = prefetched;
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
    unusedScopes.remove(directory);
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
