package io.sandstore.client.internal;

import io.sandstore.client.DirectoryPage;
import java.io.IOException;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/** Iterates over a directory in name order, with one page in memory. Not thread-safe. */
public final class DirectoryCursor {
  public interface Pages {
    DirectoryPage read(String after, int limit) throws IOException;
  }

  private static final int PAGE_ENTRIES = 1000;

  private final Pages pages;
  private final ArrayDeque<DirectoryPage.Entry> pending = new ArrayDeque<>();
  private String after = "";
  private boolean more = true;

  public DirectoryCursor(Pages pages) {
    this.pages = pages;
  }

  /** Returns the next entry, or null after the last. */
  public DirectoryPage.@Nullable Entry next() throws IOException {
    while (pending.isEmpty() && more) {
      DirectoryPage page = pages.read(after, PAGE_ENTRIES);
      pending.addAll(page.entries());
      more = page.more();
      after = pending.isEmpty() ? after : pending.getLast().name();
    }
    return pending.poll();
  }
}
