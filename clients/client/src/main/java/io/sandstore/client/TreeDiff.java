package io.sandstore.client;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.tree.Differences;
import io.sandstore.wire.Answer;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.DiffTrees;
import io.sandstore.wire.ListCloneChanges;
import io.sandstore.wire.PathDifference;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Lists the differences between two directories in pages, depth first and in name order. Symbolic
 * links are not followed. Files are read only if they have the same size and different blocks. Each
 * page shows one point in time. Not thread-safe.
 *
 * <p>A clone's diff against its source shows what a promotion changes. A diff between a directory
 * and its snapshots includes owners, and the top directory as ".". Any other diff ignores owners
 * and timestamps.
 */
public final class TreeDiff {

  /** How a path differs. */
  public enum Kind {
    ADDED,
    REMOVED,
    /** The contents, the link target or the file type. */
    CHANGED,
    /** Only the {@link TreeDiff#attributes}. */
    ATTRIBUTES
  }

  /**
   * A path that differs.
   *
   * @param path relative to the compared directories
   * @param stat of the newer file, or of the removed one
   */
  public record Entry(String path, Kind kind, FileStat stat) {}

  private final SandstoreClient client;
  private final Query.Builder query;
  private final Map<String, List<String>> attributes = new HashMap<>();
  private boolean more = true;
  private boolean reads = true;

  /**
   * Prepares a comparison without sending a request.
   *
   * @param after the path of the last entry already seen, or "" to start at the beginning
   */
  public TreeDiff(SandstoreClient client, String before, String now, String after) {
    this(
        client,
        Query.newBuilder()
            .setDiffTrees(
                DiffTrees.newBuilder()
                    .setBefore(location(before))
                    .setNow(location(now))
                    .setAfter(after)));
  }

  private TreeDiff(SandstoreClient client, Query.Builder query) {
    this.client = client;
    this.query = query;
  }

  /**
   * Prepares to list what a clone has changed since it was created. That needs no access to its
   * source. A file that was written again may count as changed although it has its old bytes.
   * {@link #nextPage} fails with EINVAL for any other directory.
   */
  public static TreeDiff sinceCloned(SandstoreClient client, String clone, String after) {
    var op = ListCloneChanges.newBuilder().setWorkspace(location(clone)).setAfter(after);
    return new TreeDiff(client, Query.newBuilder().setListCloneChanges(op));
  }

  /**
   * Like {@link #sinceCloned(SandstoreClient, String, String)}, but compares with the source's
   * files where those are unchanged. It then names the attributes that a promotion changes.
   */
  public static TreeDiff sinceCloned(
      SandstoreClient client, String clone, String source, String after) {
    TreeDiff diff = sinceCloned(client, clone, after);
    diff.query.getListCloneChangesBuilder().setSource(location(source));
    return diff;
  }

  /**
   * Prepares a comparison that reads no file. One with the same size and different blocks counts as
   * changed.
   */
  public static TreeDiff withoutReading(SandstoreClient client, String before, String now) {
    TreeDiff diff = new TreeDiff(client, before, now, "");
    diff.reads = false;
    return diff;
  }

  public boolean hasMore() {
    return more;
  }

  /** Returns the next differences. A page may be empty even if more follow. */
  public List<Entry> nextPage() throws IOException {
    Answer page = client.metadata().query(query.clone());
    List<PathDifference> differences = new ArrayList<>(page.getDifferencesList());
    for (CloneChange change : page.getCloneChangesList()) {
      differences.add(Differences.sinceCloned(change, query.getListCloneChanges().hasSource()));
    }
    List<Entry> entries = new ArrayList<>();
    attributes.clear();
    for (PathDifference found : differences) {
      attributes.put(found.getPath(), List.copyOf(found.getAttributesList()));
      PathDifference.Kind kind =
          reads || !found.getCompareBytes()
              ? Differences.kind(client, found)
              : PathDifference.Kind.CHANGED;
      if (kind != PathDifference.Kind.SAME) {
        FileStat stat = FromWire.stat(found.hasNow() ? found.getNow() : found.getBefore());
        entries.add(new Entry(found.getPath(), Kind.valueOf(kind.name()), stat));
      }
    }
    more = page.getMore();
    if (query.hasDiffTrees()) {
      query.getDiffTreesBuilder().setAfter(page.getTarget());
    } else {
      query.getListCloneChangesBuilder().setAfter(page.getTarget());
    }
    return entries;
  }

  /**
   * Returns the attributes that differ in an entry of the last page: {@code group}, {@code links},
   * {@code mode}, {@code mtime}, {@code owner} and {@code xattr:NAME}. {@code xattr:*} stands for
   * further extended attributes.
   */
  public List<String> attributes(Entry entry) {
    return attributes.getOrDefault(entry.path(), List.of());
  }
}
