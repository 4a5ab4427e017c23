package io.sandstore.console;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.trees.ClusterFiles;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * How much of a tree a request has examined. A scan ends early at its limit of entries or time.
 *
 * @param unreadable the number of directories that the caller may not list
 */
record Scan(int entries, boolean complete, int unreadable) {
  static final int ENTRIES_MAX = 1_000_000;
  private static final Duration TIME_MAX = Duration.ofSeconds(10);

  /** Receives the entries below the directory, each directory before its contents. */
  interface Visitor {
    /** Returns false to end the scan. */
    boolean visit(String path, TreeEntry entry) throws IOException;
  }

  static Scan of(SandstoreClient client, String directory, Visitor visitor) throws IOException {
    return of(client, directory, Integer.MAX_VALUE, visitor);
  }

  static Scan of(SandstoreClient client, String directory, int maxDepth, Visitor visitor)
      throws IOException {
    long start = System.nanoTime();
    FileStat top = ClusterFiles.requireDirectory(client, directory);
    AtomicInteger unreadable = new AtomicInteger();
    TreeWalk walk =
        new TreeWalk(client.parts(), directory, top)
            .maxDepth(maxDepth)
            .onUnreadable((_, _) -> unreadable.incrementAndGet());
    walk.next(); // The directory itself.
    int entries = 0;
    TreeEntry entry;
    while ((entry = walk.next()) != null
        && entries < ENTRIES_MAX
        && System.nanoTime() - start <= TIME_MAX.toNanos()) {
      entries++;
      if (!visitor.visit(entry.below(directory), entry)) {
        break;
      }
    }
    return new Scan(entries, entry == null, unreadable.get());
  }
}
