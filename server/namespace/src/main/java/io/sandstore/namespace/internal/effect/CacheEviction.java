package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.CacheFiles;
import io.sandstore.namespace.CacheFiles.CacheFile;
import io.sandstore.namespace.CacheFiles.Page;
import io.sandstore.namespace.CacheFiles.Position;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Xattrs;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Evict;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Rmdir;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Lists and evicts cache files: those that have the extended attribute {@link CacheFiles#MARK}, or
 * are below a directory that has it. {@link CacheRules} decides which mark applies, when a file is
 * chosen and again when it is evicted.
 */
public record CacheEviction(NamespaceState namespace, Names names) {

  private static final int MARKS_CHECKED_MAX = 256;

  /**
   * Looks at up to {@code look} names. A directory that cannot hold cache files counts as one.
   *
   * @param emptyBeforeMs removable directories that were last changed before this date are included
   */
  public Page page(Position after, int look, long emptyBeforeMs) {
    CacheDirectories directories = new CacheDirectories(namespace);
    List<CacheFile> files = new ArrayList<>();
    Keys.Dentry from = new Keys.Dentry(after.directory(), after.name());
    CacheRules rules = new CacheRules(namespace);
    boolean markedFiles = mayHaveMarkedFiles();
    long directory = -1;
    Iterator<Map.Entry<Keys.Dentry, Long>> entries = entriesAfter(from);
    for (int looked = 0; entries.hasNext(); looked++) {
      if (looked == look) {
        return new Page(files, Optional.of(new Position(from.parent(), from.name())));
      }
      Map.Entry<Keys.Dentry, Long> entry = entries.next();
      from = entry.getKey();
      if (from.parent() != directory) {
        directory = from.parent();
        if (!hasCaches(directory) || !(markedFiles || rules.inDirectory(directory).evictable())) {
          from = Keys.Dentry.start(directory + 1);
          entries = entriesAfter(from);
          continue;
        }
      }
      if (rules.inDirectory(directory).evictable()
          || namespace.xattrs.marked.contains(entry.getValue())) {
        Inode inode = namespace.tree.inode(entry.getValue());
        cacheFile(rules, from, inode).ifPresent(files::add);
        if (inode.ctimeMs() < emptyBeforeMs && directories.mayRemove(inode)) {
          files.add(describe(from, inode, 0));
        }
      }
    }
    return new Page(files, Optional.empty());
  }

  private Iterator<Map.Entry<Keys.Dentry, Long>> entriesAfter(Keys.Dentry name) {
    return namespace
        .tree
        .dentries
        .range(name.successor(), Keys.Dentry.start(Long.MAX_VALUE))
        .entrySet()
        .iterator();
  }

  /** A file does not know its directory, so one with an evictable mark could be anywhere. */
  private boolean mayHaveMarkedFiles() {
    Xattrs xattrs = namespace.xattrs;
    return xattrs.marked.size() > MARKS_CHECKED_MAX
        || xattrs.marked.stream()
            .filter(id -> xattrs.cacheMark(id).filter(CacheMark::evictable).isPresent())
            .map(namespace.tree.inodes::get)
            .anyMatch(inode -> inode != null && isCandidate(inode));
  }

  private Optional<CacheFile> cacheFile(CacheRules rules, Keys.Dentry name, Inode inode) {
    CacheMark mark = isCandidate(inode) ? rules.of(inode, name.parent()) : CacheMark.NONE;
    if (!mark.evictable()) {
      return Optional.empty();
    }
    long skippedMs = mark.ttlMs() == 0 ? 0 : namespace.dateJumps.skippedSince(inode.ctimeMs());
    return Optional.of(describe(name, inode, mark.ttlMs() + skippedMs));
  }

  public static CacheFile describe(Keys.Dentry name, Inode inode, long ttlMs) {
    return new CacheFile(
        name.parent(), name.name(), inode.id(), inode.size(), inode.ctimeMs(), ttlMs);
  }

  /** A file with more names than one is somebody's beside the cache. */
  private static boolean isCandidate(Inode inode) {
    return inode.isRegular() && inode.links() == 1 && !inode.has(Inode.READ_ONLY);
  }

  /** False in a copy of a moment, whose marks say what those of the copied files said. */
  private boolean hasCaches(long directory) {
    return !namespace.xattrs.marked.isEmpty() && !namespace.isInUnnamedTree(directory);
  }

  public Outcome evict(Evict op) {
    long files = 0;
    long bytes = 0;
    CacheRules rules = new CacheRules(namespace);
    CacheDirectories directories = new CacheDirectories(namespace);
    for (Evict.Entry entry : op.getEntriesList()) {
      Keys.Dentry name = new Keys.Dentry(entry.getDirectory(), entry.getName());
      @Nullable Inode inode = chosen(name, entry);
      if (inode != null && directories.mayRemove(inode)) {
        names.rmdir(
            Rmdir.newBuilder()
                .setLocation(Location.newBuilder().setBase(name.parent()).setPath(name.name()))
                .build());
        files++;
      } else if (inode != null
          && isCandidate(inode)
          && may(rules, inode, entry.getDirectory(), op.getExpired())) {
        names.evict(name, namespace.tree.inode(entry.getDirectory()), inode, entry.getOpen());
        files++;
        bytes += inode.size();
      }
    }
    return Outcome.newBuilder().setValue(files).setEvictedBytes(bytes).build();
  }

  /** The file, if it is still what was chosen. */
  private @Nullable Inode chosen(Keys.Dentry name, Evict.Entry entry) {
    Inode inode = namespace.tree.child(name.parent(), name.name()).orElse(null);
    boolean same =
        inode != null
            && inode.id() == entry.getInode()
            && (isCandidate(inode) || inode.isDirectory())
            && inode.size() == entry.getSize()
            && inode.ctimeMs() == entry.getCtimeMs();
    return same ? inode : null;
  }

  private boolean may(CacheRules rules, Inode inode, long directory, boolean expired) {
    if (!hasCaches(directory)) {
      return false;
    }
    CacheMark mark =
        namespace.semantics().checksCacheOwners()
            ? rules.of(inode, directory)
            : rules.beforeLevel10(inode, directory);
    return expired ? mark.isOver(inode.ctimeMs(), namespace.time.dateMs()) : mark.evictable();
  }
}
