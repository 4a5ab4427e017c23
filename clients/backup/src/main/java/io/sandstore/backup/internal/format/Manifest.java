package io.sandstore.backup.internal.format;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.client.Snapshots;
import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.BackupInventory;
import io.sandstore.wire.BackupPage;
import io.sandstore.wire.BackupSnapshot;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Extent;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The validated manifest of one backup, of either format, and the walk of its tree. Immutable. */
public final class Manifest {

  /**
   * Receives the entries of a tree depth first.
   *
   * @param <D> the visitor's state for a directory
   */
  public interface Visitor<D> {
    /** Returns null to skip the directory's contents. */
    @Nullable D enter(D parent, Entry directory) throws IOException;

    void file(D parent, Entry file) throws IOException, InterruptedException;

    /** Follows the contents of each directory that was entered, and of the top one. */
    void leave(D directory, Entry entry) throws IOException, InterruptedException;

    /** Reports that some entries of a directory are lost. */
    void damaged(D directory, DamagedBackupException error) throws IOException;
  }

  /** Changes the entries that a walk passes on. */
  public interface Adapter {
    /**
     * @param top true for the topmost entry of the view
     */
    Entry apply(Entry entry, boolean top);
  }

  /** A snapshot that the backup holds, and its top directory. */
  public record Snapshot(TreeRecord record, Entry root) {
    public String name() {
      return record.getName();
    }
  }

  private record Open<D>(D state, Entry entry, Difference listing) {}

  private final BackupTree tree;
  private final Entry root;
  private final List<Snapshot> snapshots;

  /** The top of a tree whose equal entries a walk omits, after {@link #difference}. */
  private final @Nullable Entry except;

  /** In format 1, the entries of each directory by its inode. */
  private final Map<Long, List<Entry>> directories;

  /** The only entry of the top directory, after {@link #select}. */
  private final @Nullable Entry selected;

  private final Set<Long> aboveSelected;

  private final @Nullable Adapter rules;

  /** The directory of which a backup was made. */
  public record Source(String cluster, List<String> path) {}

  private Manifest(
      Manifest whole,
      Entry root,
      @Nullable Entry except,
      @Nullable Entry selected,
      Set<Long> aboveSelected,
      @Nullable Adapter rules) {
    this.tree = whole.tree;
    this.snapshots = whole.snapshots;
    this.rules = rules;
    this.root = root;
    this.except = except;
    this.directories = whole.directories;
    this.selected = selected;
    this.aboveSelected = aboveSelected;
  }

  /**
   * Validates a manifest. Anyone who can write to the repository can compute checksums, so names
   * must not lead out of the target or the repository.
   *
   * @param file its name in the repository, for errors
   */
  public Manifest(String file, BackupTree tree) throws DamagedBackupException {
    this.tree = tree;
    this.directories = new HashMap<>();
    this.rules = null;
    this.selected = null;
    this.except = null;
    this.aboveSelected = Set.of();
    if (!tree.hasTop()) {
      root = new Entry(tree.getRoot(), List.of());
      indexFormat1(file);
    } else {
      root = onlyEntry(file, tree.getTop());
    }
    this.snapshots = readSnapshots(file, tree);
  }

  private static Entry onlyEntry(String file, BackupPage page) throws DamagedBackupException {
    if (page.getItemsCount() != 1) {
      throw Bounds.invalid(file);
    }
    return Pages.entry(file, page, page.getItems(0));
  }

  private static List<Snapshot> readSnapshots(String file, BackupTree tree)
      throws DamagedBackupException {
    List<Snapshot> all = new ArrayList<>();
    for (BackupSnapshot stored : tree.getKeptSnapshotsList()) {
      Snapshot snapshot = new Snapshot(stored.getRecord(), onlyEntry(file, stored.getTop()));
      if (!BackupFiles.isPlain(snapshot.name())) {
        throw Bounds.unsafe(file);
      } else if (!tree.hasTop() || !snapshot.root.isDirectory()) {
        throw Bounds.invalid(file);
      }
      all.add(snapshot);
    }
    return List.copyOf(all);
  }

  private void indexFormat1(String file) throws DamagedBackupException {
    if (!tree.getEntriesList().stream().allMatch(e -> BackupFiles.isPlain(e.getEntry().getName()))
        || !tree.getPacksList().stream().allMatch(p -> BackupFiles.isIn(BackupFiles.PACKS, p))) {
      throw Bounds.unsafe(file);
    }
    Map<Long, StoredRange> blocks = new HashMap<>();
    for (BackupBlock block : tree.getBlocksList()) {
      if (!Bounds.fits(block.getPack(), 1, tree.getPacksCount())
          || !Bounds.fits(0, block.getLength(), Bounds.BLOCK_BYTES_MAX)) {
        throw Bounds.invalid(file);
      }
      blocks.put(block.getBlock(), StoredRange.of(tree.getPacks(block.getPack()), block));
    }
    directories.put(root.inode(), new ArrayList<>());
    for (BackupEntry stored : tree.getEntriesList()) {
      List<Entry.Piece> pieces = new ArrayList<>(stored.getEntry().getExtentsCount());
      for (Extent extent : stored.getEntry().getExtentsList()) {
        StoredRange range = blocks.get(extent.getBlock());
        int available = range == null ? Integer.MAX_VALUE : range.length();
        if (!Bounds.fits(extent.getOffset(), extent.getLength(), Long.MAX_VALUE)
            || !Bounds.fits(extent.getBlockOffset(), extent.getLength(), available)) {
          throw Bounds.invalid(file);
        }
        pieces.add(
            new Entry.Piece(
                extent.getOffset(), extent.getLength(), range, extent.getBlockOffset()));
      }
      Entry entry = new Entry(stored.getEntry(), pieces);
      List<Entry> siblings = directories.get(stored.getDirectory());
      if (siblings == null
          || (entry.isDirectory() && directories.put(entry.inode(), new ArrayList<>()) != null)) {
        throw Bounds.invalid(file);
      }
      siblings.add(entry);
    }
  }

  public BackupTree tree() {
    return tree;
  }

  /** Returns the top directory. */
  public Entry root() {
    return root;
  }

  /** Returns the snapshots of all directories, oldest first. */
  public List<Snapshot> snapshots() {
    return snapshots;
  }

  /** Returns this manifest and a view of each snapshot. Together they use all of its data. */
  public List<Manifest> trees() {
    List<Manifest> all = new ArrayList<>(List.of(this));
    snapshots.forEach(snapshot -> all.add(treeOf(snapshot.root)));
    return all;
  }

  /** Returns a view of a directory or snapshot. The top itself is not adapted. */
  public Manifest treeOf(Entry top) {
    return new Manifest(this, top, null, null, Set.of(), rules);
  }

  /** Like {@link #treeOf}, without the entries and subtrees that are equal in another tree. */
  public Manifest difference(Entry top, Entry other) {
    return new Manifest(this, top, other, null, Set.of(), rules);
  }

  /** Returns the number of entries below the top directory. */
  public long names() {
    return tree.hasTop() ? root.below().names() : tree.getEntriesCount();
  }

  public Source source() {
    return new Source(tree.getClusterId(), TreePath.names(tree.getSource()));
  }

  /**
   * Returns a view whose top directory contains only the entry at a path, or this manifest for an
   * empty path. Symbolic links are not followed. The path can lead through {@code .snapshots/NAME}.
   */
  public Manifest select(SuspectPacks repository, List<String> path) throws IOException {
    repository.expectPages(tree.getFilesList());
    PageBudget budget = new PageBudget();
    Entry at = root;
    Set<Long> above = new HashSet<>();
    Manifest whole = this;
    for (ArrayDeque<String> rest = new ArrayDeque<>(path); !rest.isEmpty(); ) {
      String name = rest.removeFirst();
      above.add(at.inode());
      Entry child = at.isDirectory() ? find(list(repository, at, budget, _ -> true), name) : null;
      if (child == null && name.equals(Snapshots.DIRECTORY) && !rest.isEmpty()) {
        child = whole.findSnapshot(at, rest.removeFirst());
        whole = withoutSettings();
        budget = new PageBudget();
      }
      if (child == null) {
        throw new NoSuchFileException(
            String.join("/", path),
            null,
            "not in this backup; paths are relative to its source, " + tree.getSource());
      }
      at = child;
    }
    return path.isEmpty() ? this : new Manifest(whole, root, null, at, above, null);
  }

  private @Nullable Entry findSnapshot(Entry directory, String name) {
    for (Snapshot snapshot : snapshots) {
      if (snapshot.record.getSource() == directory.inode() && snapshot.name().equals(name)) {
        return snapshot.root.with(snapshot.root.metadata().toBuilder().setName(name).build());
      }
    }
    return null;
  }

  /** The directories in a snapshot have the inodes of live ones, but none of their settings. */
  private Manifest withoutSettings() throws DamagedBackupException {
    BackupTree.Builder plain = tree.toBuilder().clearKeptSnapshots().clearQuotas();
    return new Manifest(
        "the manifest", plain.setInventory(BackupInventory.getDefaultInstance()).build());
  }

  /** Returns a view whose root and walks have adapted entries. */
  public Manifest adapted(Adapter adaptation) {
    Entry top = selected == null ? adaptation.apply(root, true) : root;
    return new Manifest(this, top, null, selected, aboveSelected, adaptation);
  }

  /** A corrupt page is an error only if no other page has the name. */
  private static @Nullable Entry find(Listing listing, String name) throws IOException {
    DamagedBackupException damage = null;
    Entry entry = null;
    boolean searching = true;
    while (searching) {
      try {
        entry = listing.next();
        searching = entry != null && !entry.name().equals(name);
      } catch (DamagedBackupException e) {
        damage = e;
      }
    }
    if (entry == null && damage != null) {
      throw damage;
    }
    return entry;
  }

  /** Returns true for a view of one path. Its walk does not visit the top directory. */
  public boolean isPartial() {
    return selected != null;
  }

  /** Returns true if this is a view of one path below that directory. */
  public boolean isBelow(long directory) {
    return aboveSelected.contains(directory);
  }

  /** Returns true if a walk reaches a file with hard links. */
  public boolean hasLinks(SuspectPacks repository) throws IOException, InterruptedException {
    var search =
        new Visitor<Boolean>() {
          boolean found;

          @Override
          public Boolean enter(Boolean parent, Entry directory) {
            return true;
          }

          @Override
          public void file(Boolean parent, Entry file) {
            found |= file.isLinked();
          }

          @Override
          public void leave(Boolean directory, Entry entry) {}

          @Override
          public void damaged(Boolean directory, DamagedBackupException error) {}
        };
    walk(repository, true, search, _ -> !search.found);
    return search.found;
  }

  /** Walks the tree, with one page in memory for each directory on the current path. */
  public <D> void walk(SuspectPacks repository, D top, Visitor<D> visitor)
      throws IOException, InterruptedException {
    walk(repository, top, visitor, _ -> true);
  }

  public <D> void walk(SuspectPacks repository, D top, Visitor<D> visitor, PageReader.Filter filter)
      throws IOException, InterruptedException {
    repository.expectPages(tree.getFilesList());
    PageBudget budget = new PageBudget();
    ArrayDeque<Open<D>> path = new ArrayDeque<>();
    Set<StoredRange> ancestors = new HashSet<>();
    Listing first =
        selected == null ? list(repository, root, budget, filter) : listingOf(List.of(selected));
    path.push(new Open<>(top, root, new Difference(repository, first, except)));
    while (!path.isEmpty()) {
      Open<D> at = path.getFirst();
      Entry entry;
      try {
        entry = at.listing.next();
      } catch (DamagedBackupException e) {
        visitor.damaged(at.state, e);
        continue;
      }
      if (entry != null && rules != null) {
        entry = rules.apply(entry, isPartial() && path.size() == 1);
      }
      if (entry == null) {
        ancestors.remove(path.pop().entry.contents());
        if (!path.isEmpty() || !isPartial()) {
          visitor.leave(at.state, at.entry);
        }
      } else if (!entry.isDirectory()) {
        visitor.file(at.state, entry);
      } else if (entry.contents() != null && ancestors.contains(entry.contents())) {
        visitor.damaged(at.state, Bounds.invalid(entry.contents().pack())); // It contains itself.
      } else {
        D state = visitor.enter(at.state, entry);
        if (state != null) {
          ancestors.add(entry.contents());
          Listing entries = list(repository, entry, budget, filter);
          path.push(
              new Open<>(
                  state, entry, new Difference(repository, entries, at.listing.counterpart())));
        }
      }
    }
  }

  private Listing list(
      SuspectPacks repository, Entry directory, PageBudget budget, PageReader.Filter filter) {
    if (tree.hasTop()) {
      return new PageReader(repository, directory.contents(), budget, filter);
    }
    return listingOf(directories.getOrDefault(directory.inode(), List.of()));
  }

  private static Listing listingOf(List<Entry> all) {
    Iterator<Entry> entries = all.iterator();
    return () -> entries.hasNext() ? entries.next() : null;
  }
}
