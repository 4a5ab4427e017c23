package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.tree.ModeLimits;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.wire.Extent;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Reads one side of a copy: this machine or a cluster. Thread-safe. */
interface CopySource extends ModeLimits.Side {
  /** How a tree is listed. A link at the top is always followed. */
  enum Scan {
    SOURCE,
    /** A link appears as its target, or as itself if it dangles or would form a cycle. */
    FOLLOWING_LINKS,
    /** A local mode is reported as it is, even if an ACL grants less. */
    TARGET
  }

  /** The state of the bytes that were read from an open file. */
  enum Change {
    NONE,
    /** The file has grown or lost its name. Only a comparison can tell. */
    UNKNOWN,
    OVERWRITTEN
  }

  /** An open file. Not thread-safe. */
  interface Reader extends FileBytes.Input, Closeable {
    /** Returns the attributes from when it was opened. */
    FileStat version();

    Change change() throws IOException;
  }

  /** A file of at most {@link FileBatches#BYTES_MAX}; see {@link CopyEntry}. */
  record SmallFile(String path, int size, @Nullable List<Extent> layout) {
    static SmallFile sourceOf(CopyStep step) {
      return new SmallFile(step.from(), (int) step.stat().size(), step.entry().layout());
    }
  }

  Entries list(String path, FileStat top, Scan scan);

  Reader open(String path) throws IOException;

  /** Returns the bytes of each file, or empty if it cannot be read this way or has another size. */
  List<Optional<byte[]>> read(List<SmallFile> files) throws IOException;
}
