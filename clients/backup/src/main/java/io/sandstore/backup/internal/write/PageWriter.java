package io.sandstore.backup.internal.write;

import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.PageReader;
import io.sandstore.backup.internal.format.Pages;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.BackupPage;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes the entries of one directory as a tree of pages. The names determine where a page ends, so
 * an added or removed entry changes one page, and the others can be reused.
 */
final class PageWriter {

  private static final int ENTRIES_AVERAGE = 64;
  private static final int ENTRIES_MAX = 512;
  private static final int WEIGHT_MAX = 256 << 10;
  private static final int CHILDREN_MAX = 256;

  private final PackWriter files;
  private final TreePath path;
  private final List<Entry> entries = new ArrayList<>();

  /** The pages that have no parent yet, by height. */
  private final List<List<StoredRange>> levels = new ArrayList<>();

  /** The stored page from which all of {@link #entries} come, if there is one. */
  private PageReader.@Nullable Leaf origin;

  private long weight;
  private Entry.Totals totals = Entry.Totals.NONE;

  PageWriter(PackWriter files, TreePath path) {
    this.files = files;
    this.path = path;
  }

  /**
   * Adds the next entry.
   *
   * @param stored the page of an earlier backup that has an equal entry, or null
   */
  void add(Entry entry, PageReader.@Nullable Leaf stored) throws IOException {
    origin = entries.isEmpty() || (stored != null && stored.equals(origin)) ? stored : null;
    entries.add(entry);
    weight += entry.weight();
    totals = totals.plus(entry);
    byte[] name = entry.metadata().getNameBytes().toByteArray();
    if (BackupFiles.crc(name, 0, name.length) % ENTRIES_AVERAGE == 0
        || entries.size() == ENTRIES_MAX
        || weight >= WEIGHT_MAX) {
      endLeaf();
    }
  }

  /** Writes the remaining pages and returns the directory's own entry. */
  Entry finish(DirectoryEntry directory) throws IOException {
    if (!entries.isEmpty()) {
      endLeaf();
    }
    for (int height = 0; height < levels.size(); height++) {
      List<StoredRange> pages = levels.get(height);
      if (height == levels.size() - 1 && pages.size() == 1) {
        return new Entry(directory, List.of(), pages.getFirst(), totals);
      }
      if (!pages.isEmpty()) {
        endLevel(height);
      }
    }
    return new Entry(directory, List.of());
  }

  private void endLeaf() throws IOException {
    StoredRange page =
        origin != null && origin.entries() == entries.size()
            ? origin.location()
            : write(Pages.ofEntries(entries));
    entries.clear();
    weight = 0;
    addPage(0, page);
  }

  private void addPage(int height, StoredRange page) throws IOException {
    if (height == levels.size()) {
      levels.add(new ArrayList<>());
    }
    levels.get(height).add(page);
    if (levels.get(height).size() == CHILDREN_MAX) {
      endLevel(height);
    }
  }

  private void endLevel(int height) throws IOException {
    StoredRange parent = write(Pages.ofChildren(levels.get(height)));
    levels.get(height).clear();
    addPage(height + 1, parent);
  }

  private StoredRange write(BackupPage page) throws IOException {
    if (page.getSerializedSize() > Pages.BYTES_MAX) {
      throw new PosixException(
          Errno.EFBIG,
          "cannot back up %s: the list of its extents has %d bytes, and the limit is %d"
              .formatted(
                  path.resolve(entries.getLast().name()),
                  page.getSerializedSize(),
                  Pages.BYTES_MAX));
    }
    // A page that a restore would reject must fail the backup instead.
    Pages.entries("a new page", page);
    byte[] bytes = page.toByteArray();
    return files.add(0, new LiveBlock.Range(0, 0, bytes.length), bytes);
  }
}
