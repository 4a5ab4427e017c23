package io.sandstore.client.internal.tree;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.util.ArrayList;
import java.util.List;

/** Collects the paths that a command has left alone, because its undo snapshot lacks their data. */
final class KeptPaths {
  private static final int NAMED_MAX = 20;

  private final List<String> named = new ArrayList<>();
  private long count;

  void add(String path) {
    if (++count <= NAMED_MAX) {
      named.add(path);
    }
  }

  boolean isEmpty() {
    return count == 0;
  }

  /**
   * Throws EEXIST, with the paths, if there are any.
   *
   * @param done what has happened to all other paths, such as "restored"
   */
  void requireNone(String done) throws PosixException {
    if (!isEmpty()) {
      String more = count > NAMED_MAX ? " and %d more".formatted(count - NAMED_MAX) : "";
      throw new PosixException(
          Errno.EEXIST,
          "%s all but what was written after the undo snapshot: kept %s%s; run the command again to include that"
              .formatted(done, String.join(", ", named), more));
    }
  }
}
