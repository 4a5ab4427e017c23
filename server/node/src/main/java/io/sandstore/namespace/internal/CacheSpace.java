package io.sandstore.namespace.internal;

import io.sandstore.wire.Evict;
import io.sandstore.wire.MutateOrBuilder;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/** The resources that caches take in a namespace, and their empty directories. Thread-safe. */
@NullMarked
public interface CacheSpace {

  enum Kind {
    BLOCKS,
    HEAP,
    QUOTA_BYTES,
    QUOTA_FILES
  }

  /**
   * Something that can run out.
   *
   * @param quota the ID of a quota, or 0 for a resource of the whole cluster
   */
  record Resource(Kind kind, long quota) {
    public static final Resource BLOCKS = new Resource(Kind.BLOCKS, 0);
    public static final Resource HEAP = new Resource(Kind.HEAP, 0);
  }

  /** The use of a resource, in bytes or files. */
  record Fill(Resource resource, long used, long limit) {}

  /**
   * The metadata of a file or directory.
   *
   * @param heapBytes 0 with metadata on disk
   */
  record Footprint(long heapBytes, int extents) {}

  /** A page of the names in one directory. {@code next} is empty after the last page. */
  record Removable(List<Evict.Entry> entries, Optional<String> next) {}

  /** Returns the heap that the state takes, without what the next snapshot releases. */
  long heapBytes();

  long blockCount();

  /** Returns every limit of every quota. */
  List<Fill> quotas();

  /**
   * Returns the limits toward which a command adds files or data, as they will be afterwards. Empty
   * if there is no cache.
   */
  List<Fill> quotasAfter(MutateOrBuilder request);

  /** Returns the limits toward which an inode counts. */
  List<Resource> quotasOf(long inode);

  Footprint footprint(long inode, String name);

  /** Returns the parent of an empty directory, or 0 for anything else. */
  long parentIfEmpty(long directory);

  /** Finds those of the given directories that may be removed, among the names after one. */
  Removable removable(long parent, String after, Set<Long> directories);
}
