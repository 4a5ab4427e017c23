package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.BatchEntry;
import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads git's own files, which may be missing, in batches, and computes their paths. */
final class GitFiles {
  static final String DOT_GIT = ".git";

  /** The most that one call of {@link #read} returns. */
  private static final int TOTAL_BYTES_MAX = 64 << 20;

  /**
   * The result of a read.
   *
   * @param bytes empty unless the error is OK
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Contents(Errno error, byte[] bytes) {
    boolean isRead() {
      return error == Errno.OK;
    }

    boolean isAbsent() {
      return error == Errno.ENOENT || error == Errno.ENOTDIR;
    }

    String text() {
      return new String(bytes, UTF_8);
    }
  }

  private GitFiles() {}

  /** Returns a result for each path. It is EFBIG for a file above the bound. Follows links. */
  static Map<String, Contents> read(SandstoreClient client, Collection<String> paths, int bytesMax)
      throws IOException {
    Map<String, Contents> found = new HashMap<>();
    long free = TOTAL_BYTES_MAX;
    try (BatchReader reader = new BatchReader(client, paths.stream().map(BatchItem::of).toList())) {
      for (String path : paths) {
        BatchEntry entry = reader.next();
        Errno error =
            entry.size() > Math.min(bytesMax, free)
                ? Errno.EFBIG
                : entry.error().map(PosixException::errno).orElse(Errno.OK);
        byte[] bytes = error == Errno.OK ? entry.readAll() : new byte[0];
        free -= bytes.length;
        found.put(path, new Contents(error, bytes));
      }
    }
    return found;
  }

  /** Returns the rest of a relative path below one of its directories. */
  static String below(String directory, String path) {
    return directory.isEmpty() ? path : path.substring(directory.length() + 1);
  }

  /** Resolves a reference from a directory of a tree. Returns empty if it leaves the tree. */
  static Optional<String> resolve(String directory, String reference) {
    ArrayDeque<String> names = new ArrayDeque<>();
    for (String name : ClusterPaths.join(directory, reference).split("/", -1)) {
      if (name.equals("..") && names.pollLast() == null) {
        return Optional.empty();
      } else if (!List.of("", ".", "..").contains(name)) {
        names.add(name);
      }
    }
    return reference.startsWith("/") ? Optional.empty() : Optional.of(String.join("/", names));
  }
}
