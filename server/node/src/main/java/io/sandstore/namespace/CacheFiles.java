package io.sandstore.namespace;

import io.sandstore.wire.Evict;
import io.sandstore.wire.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Lists and evicts cache files: those that have the extended attribute {@link #MARK}, or are below
 * a directory that has it. {@link CacheRules} decides which mark applies, when a file is chosen and
 * again when it is evicted.
 */
public final class CacheFiles {

  /**
   * Words by commas: {@code ttl=SECONDS} since the last change, {@code pin}, {@code off}; none of
   * them: a cache without a time. What is not understood keeps a file.
   */
  public static final String MARK = Keys.CACHE_MARK;

  private final NamespaceState namespace;
  private final Names names;
  private final TreeCopies treeCopies;

  CacheFiles(NamespaceState namespace, Names names, TreeCopies treeCopies) {
    this.namespace = namespace;
    this.names = names;
    this.treeCopies = treeCopies;
  }

  /** A place in the walk over all names. */
  public record Position(long directory, String name) {
    public static final Position BEGIN = new Position(0, "");
  }

  /**
   * A file that may leave the cache.
   *
   * @param ttlMs how long after its last change it must; 0: never by itself
   */
  public record CacheFile(
      long directory, String name, long inode, long size, long changedMs, long ttlMs) {

    public boolean isOver(long nowMs) {
      return new CacheMark(true, ttlMs).isOver(changedMs, nowMs);
    }

    public Evict.Entry entry(boolean open) {
      return Evict.Entry.newBuilder()
          .setDirectory(directory)
          .setName(name)
          .setInode(inode)
          .setSize(size)
          .setCtimeMs(changedMs)
          .setOpen(open)
          .build();
    }
  }

  /** Some files, and where to go on; empty: those were the last. */
  public record Page(List<CacheFile> files, Optional<Position> next) {}

  Page page(Position after, int look) {
    List<CacheFile> files = new ArrayList<>();
    Keys.Dentry from = new Keys.Dentry(after.directory(), after.name());
    long directory = -1;
    boolean cached = false;
    CacheRules rules = new CacheRules(namespace);
    int looked = 0;
    for (Map.Entry<Keys.Dentry, Long> entry :
        namespace
            .tree
            .dentries
            .range(from.successor(), Keys.Dentry.start(Long.MAX_VALUE))
            .entrySet()) {
      Keys.Dentry name = entry.getKey();
      if (looked++ == look) {
        return new Page(files, Optional.of(new Position(from.parent(), from.name())));
      }
      if (name.parent() != directory) {
        directory = name.parent();
        cached = hasCaches(directory);
      }
      Inode inode = namespace.tree.inode(entry.getValue());
      CacheMark mark = cached && isCandidate(inode) ? rules.of(inode, directory) : CacheMark.NONE;
      if (mark.evictable()) {
        long skippedMs = mark.ttlMs() == 0 ? 0 : namespace.dateJumps.skippedSince(inode.ctimeMs());
        files.add(
            new CacheFile(
                name.parent(),
                name.name(),
                inode.id(),
                inode.size(),
                inode.ctimeMs(),
                mark.ttlMs() + skippedMs));
      }
      from = name;
    }
    return new Page(files, Optional.empty());
  }

  /** A file with more names than one is somebody's beside the cache. */
  private static boolean isCandidate(Inode inode) {
    return inode.isRegular() && inode.links() == 1 && !inode.has(Inode.READ_ONLY);
  }

  /** False in a copy of a moment, whose marks say what those of the copied files said. */
  private boolean hasCaches(long directory) {
    return !namespace.xattrs.marked.isEmpty() && !treeCopies.isInCopy(directory);
  }

  Outcome evict(Evict op) {
    long files = 0;
    long bytes = 0;
    CacheRules rules = new CacheRules(namespace);
    for (Evict.Entry entry : op.getEntriesList()) {
      Keys.Dentry name = new Keys.Dentry(entry.getDirectory(), entry.getName());
      @Nullable Inode inode = chosen(name, entry);
      if (inode != null && may(rules, inode, entry.getDirectory(), op.getExpired())) {
        names.evict(name, namespace.tree.inode(entry.getDirectory()), inode, entry.getOpen());
        files++;
        bytes += inode.size();
      }
    }
    return Outcome.newBuilder().setValue(files).setEvictedBytes(bytes).build();
  }

  /** The file, if it is still what was chosen. */
  private @Nullable Inode chosen(Keys.Dentry name, Evict.Entry entry) {
    @Nullable Long named = namespace.tree.dentries.get(name);
    @Nullable Inode inode =
        named == null || named != entry.getInode() ? null : namespace.tree.inodes.get(named);
    boolean same =
        inode != null
            && isCandidate(inode)
            && inode.size() == entry.getSize()
            && inode.ctimeMs() == entry.getCtimeMs();
    return same ? inode : null;
  }

  private boolean may(CacheRules rules, Inode inode, long directory, boolean expired) {
    if (!hasCaches(directory)) {
      return false;
    }
    CacheMark mark =
        namespace.level.includes(FeatureLevel.RELEASE_0_3)
            ? rules.of(inode, directory)
            : rules.beforeLevel10(inode, directory);
    return expired ? mark.isOver(inode.ctimeMs(), namespace.time.dateMs()) : mark.evictable();
  }
}
