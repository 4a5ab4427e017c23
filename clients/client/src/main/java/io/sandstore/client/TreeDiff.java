package io.sandstore.client;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DiffTrees;
import io.sandstore.wire.PathDifference;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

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
  private static final int CHUNK_BYTES = 1 << 20;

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
  private final DiffTrees.Builder query;
  private final Map<String, List<String>> attributes = new HashMap<>();
  private boolean more = true;

  /**
   * Prepares a comparison without sending a request.
   *
   * @param after the path of the last entry already seen, or "" to start at the beginning
   */
  public TreeDiff(SandstoreClient client, String before, String now, String after) {
    this.client = client;
    this.query =
        DiffTrees.newBuilder().setBefore(location(before)).setNow(location(now)).setAfter(after);
  }

  public boolean hasMore() {
    return more;
  }

  /** Returns the next differences. A page may be empty even if more follow. */
  public List<Entry> nextPage() throws IOException {
    Answer page = client.metadata().query(Query.newBuilder().setDiffTrees(query));
    List<Entry> entries = new ArrayList<>();
    attributes.clear();
    for (PathDifference found : page.getDifferencesList()) {
      attributes.put(found.getPath(), List.copyOf(found.getAttributesList()));
      FileStat stat = FromWire.stat(found.hasNow() ? found.getNow() : found.getBefore());
      if (found.getCompareBytes() && !hasEqualBytes(found)) {
        entries.add(new Entry(found.getPath(), Kind.CHANGED, stat));
      } else if (found.getKind() != PathDifference.Kind.SAME) {
        entries.add(new Entry(found.getPath(), Kind.valueOf(found.getKind().name()), stat));
      }
    }
    more = page.getMore();
    query.setAfter(page.getTarget());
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

  private boolean hasEqualBytes(PathDifference found) throws IOException {
    long size = found.getNow().getSize();
    ByteBuffer one = ByteBuffer.allocate((int) Math.min(size, CHUNK_BYTES));
    ByteBuffer other = ByteBuffer.allocate(one.capacity());
    try (SandFile before = client.open(found.getBefore().getInode(), Set.of(OpenFlag.O_RDONLY));
        SandFile now = client.open(found.getNow().getInode(), Set.of(OpenFlag.O_RDONLY))) {
      for (long offset = 0; offset < size; offset += CHUNK_BYTES) {
        before.read(one.clear(), offset);
        now.read(other.clear(), offset);
        if (!one.flip().equals(other.flip())) {
          return false;
        }
      }
      return true;
    }
  }
}
