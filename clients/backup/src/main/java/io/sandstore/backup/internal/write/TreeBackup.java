package io.sandstore.backup.internal.write;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.NameCursor;
import io.sandstore.backup.internal.format.PageReader;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.FrozenTree;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Parallel;
import io.sandstore.task.internal.TaskGroup;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Walks a tree depth first and writes its pages. An entry that has not changed since the previous
 * backup is taken from that, with everything below it.
 *
 * <p>A page needs the locations of its files' data and of its subdirectories' pages. Entries
 * therefore wait in a bounded window, whose data is copied in parallel before they are written.
 * Meanwhile the walk fills the next window.
 */
final class TreeBackup {

  private static final int WINDOW_ENTRIES = 4096;
  private static final int WINDOW_WEIGHT = 4 << 20;
  private static final int LIST_ATTEMPTS_MAX = 8;

  /** A directory with more stored pages is first listed without contents. */
  private static final int FEW_PAGES = 3;

  /** The contents of 1, 4, 16 and then this many entries are read at a time, and then of all. */
  private static final int CONTENTS_MAX = 64;

  /**
   * A stored tree of the same directory.
   *
   * @param snapshot the root inode of the snapshot that it was read from
   */
  record Base(long snapshot, Entry root) {}

  /** An entry in the window. */
  private sealed interface Step {}

  private record Reused(PageWriter parent, Entry entry, PageReader.@Nullable Leaf page)
      implements Step {}

  private record Copied(PageWriter parent, DataCopy.File file) implements Step {}

  private record Finished(PageWriter parent, PageWriter pages, DirectoryEntry metadata)
      implements Step {}

  private final BackupSource source;
  private final SuspectPacks repository;
  private final DataCopy data;
  private final PackWriter pageFiles;
  private final Parallel parallel;
  private List<Step> window = new ArrayList<>();
  private long weight;
  private long since;

  TreeBackup(
      BackupSource source,
      SuspectPacks repository,
      DataCopy data,
      PackWriter pageFiles,
      Parallel parallel) {
    this.source = source;
    this.repository = repository;
    this.data = data;
    this.pageFiles = pageFiles;
    this.parallel = parallel;
  }

  /** Returns the entry of the top directory. */
  Entry run(TreePath path, @Nullable Base base) throws IOException, InterruptedException {
    since = base == null ? 0 : base.snapshot;
    DirectoryEntry root = source.read(source.reader()::root);
    Directory top = new Directory(path, root, base == null ? null : base.root, null);
    ArrayDeque<Directory> open = new ArrayDeque<>(List.of(top));
    try (TaskGroup background = parallel.background()) {
      while (!open.isEmpty()) {
        visitNext(open);
        if (window.size() >= WINDOW_ENTRIES || weight >= WINDOW_WEIGHT) {
          List<Step> full = window;
          window = new ArrayList<>();
          weight = 0;
          background.start(() -> write(full, false));
        }
      }
      background.awaitAll();
    }
    write(window, true);
    return top.pages.finish(top.metadata);
  }

  private void visitNext(ArrayDeque<Directory> open) throws IOException {
    Directory at = open.getFirst();
    DirectoryEntry entry = at.peek();
    if (entry == null) {
      open.pop();
      if (!open.isEmpty()) {
        add(
            new Finished(open.getFirst().pages, at.pages, at.metadata),
            at.metadata.getSerializedSize());
      }
      return;
    }
    Entry previous = at.previous.find(entry);
    if (previous != null && isUnchanged(entry, previous)) {
      add(new Reused(at.pages, previous, at.stored.leaf()), previous.weight());
    } else if (!at.hasContents()) {
      at.listContents();
      return;
    } else if (entry.getAttributes().getType() == FileType.DIRECTORY) {
      open.push(new Directory(at.path.resolve(entry.getName()), entry, previous, at));
    } else {
      if (previous != null) {
        data.offer(previous);
      }
      add(
          new Copied(at.pages, new DataCopy.File(at.path.resolve(entry.getName()), entry)),
          entry.getSerializedSize());
    }
    at.advance();
  }

  /** The attributes include the inode: the unchanged file may have had another name. */
  private boolean isUnchanged(DirectoryEntry entry, Entry previous) {
    return entry.getUnchanged()
        && source.metadata(entry).getAttributes().equals(previous.metadata().getAttributes());
  }

  private static boolean isWholeSubtree(FrozenTree.Page first) {
    return !first.more()
        && first.entries().stream()
            .noneMatch(entry -> entry.getAttributes().getType() == FileType.DIRECTORY);
  }

  private void add(Step step, long stepWeight) {
    window.add(step);
    weight += stepWeight;
  }

  private void write(List<Step> steps, boolean last) throws IOException, InterruptedException {
    List<DataCopy.File> files = new ArrayList<>();
    for (Step step : steps) {
      if (step instanceof Copied copied) {
        files.add(copied.file);
      }
    }
    data.copy(source, files, last);
    for (Step step : steps) {
      switch (step) {
        case Reused reused -> reused.parent.add(reused.entry, reused.page);
        case Finished done -> done.parent.add(done.pages.finish(done.metadata), null);
        case Copied copied -> {
          Entry stored = copied.file.stored();
          if (stored != null) {
            copied.parent.add(stored, null);
          }
        }
      }
    }
  }

  /** A directory that is being listed, together with its version in the previous backup. */
  private final class Directory {
    final TreePath path;
    final DirectoryEntry metadata;
    final PageWriter pages;
    final PageReader stored;
    final NameCursor previous;
    private final ListingPrefetch prefetch;
    private final long inode;
    private final ArrayDeque<DirectoryEntry> listed = new ArrayDeque<>();

    /** Entries without extents, link targets and extended attributes, which follow those. */
    private final ArrayDeque<DirectoryEntry> outline = new ArrayDeque<>();

    /** The name of the last entry that was visited. */
    private String after = "";

    private boolean more = true;

    /** The number of entries whose contents are read after the next change. */
    private int contentsLimit = 1;

    /** Streams a whole subtree in which nothing can be reused. Its directories share it. */
    final @Nullable TreeWalk walk;

    Directory(
        TreePath path, DirectoryEntry entry, @Nullable Entry previous, @Nullable Directory parent)
        throws IOException {
      TreeWalk outer = parent == null ? null : parent.walk;
      Optional<FrozenTree.Page> first =
          parent == null
              ? Optional.empty()
              : parent.prefetch.take(entry.getAttributes().getInode(), since);
      boolean startsWalk =
          outer == null
              && (previous == null || since == 0)
              && !source.isLive()
              && first.filter(TreeBackup::isWholeSubtree).isEmpty();
      this.walk = startsWalk ? source.walk(entry).revisitDirectories() : outer;
      if (startsWalk && walk != null) {
        walk.next(); // This directory itself.
      }
      this.path = path;
      this.metadata = source.metadata(entry);
      this.pages = new PageWriter(pageFiles, path);
      this.stored = new PageReader(repository, previous == null ? null : previous.contents());
      this.previous = new NameCursor(stored);
      this.inode = entry.getAttributes().getInode();
      this.prefetch = new ListingPrefetch(source, parent == null ? null : parent.prefetch);
      if (walk == null && first.isPresent()) {
        append(first.get(), listed);
      }
    }

    private void append(FrozenTree.Page page, ArrayDeque<DirectoryEntry> entries) {
      entries.addAll(page.entries());
      more = page.more();
      prefetch.expect(page.entries(), since);
    }

    /** Returns the next entry, or null at the end. */
    @Nullable DirectoryEntry peek() throws IOException {
      while (listed.isEmpty() && outline.isEmpty() && more) {
        if (walk != null) {
          more = source.readUnlessGone(() -> takeFrom(walk)).orElseThrow(source::gone);
        } else if (!listOutline()) {
          append(list(), listed);
        }
      }
      return (hasContents() ? listed : outline).peekFirst();
    }

    /** Returns false at the end of this directory. */
    private boolean takeFrom(TreeWalk subtree) throws IOException {
      TreeEntry next = subtree.next();
      if (next == null || next.leaving()) {
        return false;
      }
      // The walk has advanced, so only this request may be repeated.
      DirectoryEntry entry = next.listed();
      listed.add(entry.getMoreExtents() ? source.read(() -> source.reader().reload(entry)) : entry);
      return true;
    }

    /** Returns true if the entry that {@link #peek} returned is complete. */
    boolean hasContents() {
      return !listed.isEmpty();
    }

    void advance() {
      after = (hasContents() ? listed : outline).removeFirst().getName();
    }

    /** Most entries of a large directory are unchanged, and their contents cost most to list. */
    private boolean listOutline() throws IOException {
      if (since == 0 || contentsLimit > CONTENTS_MAX) {
        return false;
      }
      previous.start();
      if (stored.unreadPages() < FEW_PAGES) {
        return false;
      }
      Optional<FrozenTree.Page> page =
          source.readUnlessGone(() -> source.reader().outline(inode, after, since));
      if (page.isPresent()) {
        append(page.get(), outline);
      }
      return page.isPresent();
    }

    /** Replaces the first entries of the outline, which is of a snapshot, with complete ones. */
    void listContents() throws IOException {
      int limit = contentsLimit > CONTENTS_MAX ? 0 : Math.min(contentsLimit, outline.size());
      contentsLimit *= 4;
      if (limit > 0) {
        source
            .readUnlessGone(() -> source.reader().list(inode, after, since, limit))
            .ifPresent(page -> listed.addAll(page.entries()));
      }
      listed.forEach(_ -> outline.removeFirst());
      if (listed.isEmpty()) {
        outline.clear();
        more = true;
        contentsLimit = CONTENTS_MAX + 1;
      }
    }

    private FrozenTree.Page list() throws IOException {
      while (true) {
        Optional<FrozenTree.Page> page =
            source.readUnlessGone(() -> source.reader().list(inode, after, since));
        if (page.isPresent()) {
          return page.get();
        }
        if (since != 0) {
          since = 0; // The previous backup's snapshot may have been deleted.
        } else if (source.isLive()) {
          return listLiveAgain();
        } else {
          throw source.gone();
        }
      }
    }

    /** Either the directory was removed, or a file whose extents needed further queries. */
    private FrozenTree.Page listLiveAgain() throws IOException {
      for (int attempt = 0; attempt < LIST_ATTEMPTS_MAX; attempt++) {
        Optional<FrozenTree.Page> page =
            source.readUnlessGone(() -> source.reader().list(inode, after, 0));
        if (page.isPresent()) {
          return page.get();
        }
        if (!source.exists(inode)) {
          return new FrozenTree.Page(List.of(), false);
        }
      }
      throw new PosixException(
          Errno.EAGAIN, "cannot list %s: its files keep disappearing".formatted(path));
    }
  }
}
