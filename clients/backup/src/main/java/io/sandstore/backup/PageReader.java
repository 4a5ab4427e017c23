package io.sandstore.backup;

import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.wire.BackupPage;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the entries of one directory from its pages, with one page of entries in memory. */
final class PageReader implements Manifest.Listing {

  /** Enough for more than 10^12 entries. */
  private static final int DEPTH_MAX = 5;

  /** A page of entries, and their number. */
  record Leaf(StoredRange location, int entries) {}

  private record Unread(StoredRange page, int depth) {}

  private final SuspectPacks repository;
  private final ArrayDeque<Unread> unread = new ArrayDeque<>();
  private final ArrayDeque<Entry> entries = new ArrayDeque<>();
  private @Nullable Leaf leaf;

  /**
   * @param top the directory's top page, or null if it is empty
   */
  PageReader(SuspectPacks repository, @Nullable StoredRange top) {
    this.repository = repository;
    if (top != null) {
      unread.add(new Unread(top, 0));
    }
  }

  @Override
  public @Nullable Entry next() throws IOException {
    while (entries.isEmpty() && !unread.isEmpty()) {
      load(unread.removeFirst());
    }
    return entries.pollFirst();
  }

  /** Returns the page of the entry that {@link #next} returned last. */
  @Nullable Leaf leaf() {
    return leaf;
  }

  private void load(Unread next) throws IOException {
    String file = next.page.pack();
    BackupPage page;
    try {
      page = BackupPage.parseFrom(repository.readPage(next.page));
    } catch (InvalidProtocolBufferException e) {
      throw new DamagedBackupException(file, "has a page that cannot be parsed");
    }
    if (next.depth > DEPTH_MAX) {
      throw Manifest.invalid(file);
    }
    List<StoredRange> children = Pages.children(file, page);
    entries.addAll(Pages.entries(file, page));
    children.reversed().forEach(child -> unread.addFirst(new Unread(child, next.depth + 1)));
    leaf = new Leaf(next.page, entries.size());
  }
}
