package io.sandstore.backup.internal.format;

import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.wire.BackupPage;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads the entries of one directory from its pages, a few pages at a time. */
public final class PageReader implements Listing {

  /** Enough for more than 10^12 entries. */
  private static final int DEPTH_MAX = 5;

  private static final int READ_AHEAD_BYTES = 128 << 10;

  /** A page of entries, and their number. */
  public record Leaf(StoredRange location, int entries) {}

  /** Selects the pages to read. A rejected page is skipped with everything below it. */
  public interface Filter {
    boolean accepts(StoredRange page) throws IOException;
  }

  private record Unread(StoredRange page, int depth) {}

  private final SuspectPacks repository;
  private final ArrayDeque<Unread> unread = new ArrayDeque<>();
  private final ArrayDeque<Entry> entries = new ArrayDeque<>();

  private final PageBudget budget;
  private final Filter filter;

  private Map<StoredRange, byte[]> readAhead = Map.of();
  private @Nullable Leaf leaf;

  /**
   * @param top the directory's top page, or null if it is empty
   */
  public PageReader(SuspectPacks repository, @Nullable StoredRange top) {
    this(repository, top, new PageBudget(), _ -> true);
  }

  PageReader(SuspectPacks repository, @Nullable StoredRange top, PageBudget budget, Filter filter) {
    this.repository = repository;
    this.budget = budget;
    this.filter = filter;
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
  public @Nullable Leaf leaf() {
    return leaf;
  }

  /** Returns the number of known pages after that of {@link #leaf}. */
  public int unreadPages() {
    return unread.size();
  }

  /** Reads the pages that directly follow in the same file with the same request. */
  private byte[] read(StoredRange page) throws IOException {
    if (!readAhead.containsKey(page)) {
      List<StoredRange> span = new ArrayList<>(List.of(page));
      for (Unread next : unread) {
        if (!next.page.pack().equals(page.pack())
            || next.page.offset() != span.getLast().packEnd()
            || next.page.packEnd() > page.offset() + READ_AHEAD_BYTES) {
          break;
        }
        span.add(next.page);
      }
      readAhead = span.size() == 1 ? Map.of() : repository.readSpan(span);
    }
    byte[] bytes = readAhead.get(page);
    return bytes == null ? repository.readPage(page) : bytes;
  }

  private void load(Unread next) throws IOException {
    if (!filter.accepts(next.page)) {
      return;
    }
    budget.require(next.page);
    byte[] bytes = read(next.page);
    budget.charge(next.page);
    String file = next.page.pack();
    BackupPage page;
    try {
      page = BackupPage.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new DamagedBackupException(file, "has a page that cannot be parsed");
    }
    if (next.depth > DEPTH_MAX) {
      throw Bounds.invalid(file);
    }
    List<StoredRange> children = Pages.children(file, page);
    entries.addAll(Pages.entries(file, page));
    children.reversed().forEach(child -> unread.addFirst(new Unread(child, next.depth + 1)));
    leaf = new Leaf(next.page, entries.size());
  }
}
