package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The contents that one merge has read, within bounds on their number and size. */
final class LoadedContents {
  static final int FILE_BYTES_MAX = 8 << 20;
  static final int TOTAL_BYTES_MAX = 64 << 20;
  static final int FILES_MAX = 10_000;

  private static final byte[] EMPTY = {};

  private final ClusterContents reader;
  private final Set<FileStat> requested = new HashSet<>();
  private final List<FileStat> pending = new ArrayList<>();
  private final Map<FileStat, byte[]> loaded = new HashMap<>();
  private long requestedBytes;

  LoadedContents(ClusterContents reader) {
    this.reader = reader;
  }

  /** Returns true for a regular file or symbolic link that is not too large to be read. */
  private static boolean isReadable(FileStat file) {
    return (file.isFile() || file.isSymlink()) && file.size() <= FILE_BYTES_MAX;
  }

  /** Adds the files that fit the bounds to the next {@link #fetch}, in order. */
  void request(List<FileStat> files) {
    for (FileStat file : files) {
      if (isReadable(file)
          && file.size() > 0
          && requested.size() < FILES_MAX
          && requestedBytes + file.size() <= TOTAL_BYTES_MAX
          && requested.add(file)) {
        requestedBytes += file.size();
        pending.add(file);
      }
    }
  }

  /** Reads the requested files in one batch. */
  void fetch() throws IOException {
    if (!pending.isEmpty()) {
      loaded.putAll(reader.read(List.copyOf(pending)));
      pending.clear();
    }
  }

  /** Returns null if the file has not been read. The caller must not change the array. */
  byte @Nullable [] get(FileStat file) {
    return file.isFile() && file.size() == 0 ? EMPTY : loaded.get(file);
  }

  /** Returns true if two files are known to have the same type and contents. */
  boolean areEqual(FileStat one, FileStat other) {
    if (one.type() != other.type() || one.size() != other.size()) {
      return false;
    }
    if (!one.isFile() && !one.isSymlink()) {
      return one.device() == other.device();
    }
    byte[] bytes = get(one);
    return bytes != null && Arrays.equals(bytes, get(other));
  }

  /** Explains why {@link #get} returns null for a regular file. */
  String whyMissing(FileStat file) {
    if (file.size() > FILE_BYTES_MAX) {
      return "it is larger than " + (FILE_BYTES_MAX >> 20) + " MiB";
    }
    return requested.contains(file)
        ? "the workspace has not kept its original contents"
        : "one merge reads at most " + FILES_MAX + " files and " + (TOTAL_BYTES_MAX >> 20) + " MiB";
  }
}
