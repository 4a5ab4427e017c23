package io.sandstore.trees.history;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Finds the topmost entries that a directory lacks, compared with an older version. A diff ends at
 * the first entry that the caller cannot read, so the directories above that are listed instead.
 */
public final class MissingEntries {
  public interface Visitor {
    /** Returns false to end the search. */
    boolean visit(String source, String target) throws IOException;
  }

  private final SandstoreClient client;
  private final Visitor missing;
  private final Consumer<String> unreadable;
  private long different;

  /**
   * @param missing may get an entry again that it has not restored
   * @param unreadable gets the live paths of the directories that cannot be compared
   */
  public MissingEntries(SandstoreClient client, Visitor missing, Consumer<String> unreadable) {
    this.client = client;
    this.missing = missing;
    this.unreadable = unreadable;
  }

  /** Returns the number of paths found so far that exist in both with different contents. */
  long different() {
    return different;
  }

  /** Returns false if the visitor has ended the search. */
  public boolean search(String source, String target) throws IOException {
    long before = different;
    Optional<Boolean> result = Attempts.get(() -> diff(source, target), Errno.EACCES);
    if (result.isEmpty()) {
      different = before;
      result = Attempts.get(() -> list(client, source, target, this::compare), Errno.EACCES);
    }
    if (result.isEmpty()) {
      unreadable.accept(target);
    }
    return result.orElse(true);
  }

  private boolean diff(String source, String target) throws IOException {
    String handled = "/"; // The prefix of the paths below the last missing or conflicting entry.
    TreeDiff diff = TreeDiff.withoutReading(client, source, target);
    while (diff.hasMore()) {
      for (TreeDiff.Entry entry : diff.nextPage()) {
        String path = entry.path();
        if (path.startsWith(handled)) {
          continue;
        }
        if (entry.kind() == TreeDiff.Kind.REMOVED) {
          if (!missing.visit(ClusterPaths.join(source, path), ClusterPaths.join(target, path))) {
            return false;
          }
          handled = path + "/";
        } else if (entry.kind() == TreeDiff.Kind.CHANGED) {
          different++;
          handled = path + "/";
        }
      }
    }
    return true;
  }

  private boolean compare(String source, String target) throws IOException {
    Optional<FileStat> present = ClusterFiles.find(client, target, false);
    if (present.isEmpty()) {
      return missing.visit(source, target);
    }
    FileStat old = client.lstat(source);
    if (old.isDirectory() && present.get().isDirectory()) {
      return search(source, target);
    }
    different += Version.haveSameContents(old, present.get()) ? 0 : 1;
    return true;
  }

  /**
   * Visits the entries of the source, each with its path in the target, until the visitor returns
   * false.
   */
  static boolean list(SandstoreClient client, String source, String target, Visitor visitor)
      throws IOException {
    TreeWalk walk = new TreeWalk(client.parts(), source, client.stat(source)).maxDepth(1);
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      if (entry.depth() > 0 && !visitor.visit(entry.below(source), entry.below(target))) {
        return false;
      }
    }
    return true;
  }
}
