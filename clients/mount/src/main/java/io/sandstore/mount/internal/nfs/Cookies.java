package io.sandstore.mount.internal.nfs;

import io.sandstore.collection.internal.LruMap;
import io.sandstore.host.internal.Digests;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Maps READDIR's cookies to the names after which a listing continues. A position would make {@code
 * rm -r} skip files, so a cookie is a hash of its name. It is therefore the same in every listing,
 * and a forgotten one can be found again while its entry exists. Thread-safe.
 */
final class Cookies {

  static final long START = 0;
  static final long DOT = 1;
  static final long DOT_DOT = 2;

  private static final int NAMES_MAX = 1 << 16;

  private final Export export;
  private final LruMap<Long, String> names = new LruMap<>(NAMES_MAX);

  Cookies(Export export) {
    this.export = export;
  }

  /** Returns the cookie of a name, and remembers the name. */
  long issue(String name) {
    long cookie = hash(name);
    names.put(cookie, name);
    return cookie;
  }

  /**
   * Returns the name after which a listing continues, or "" for its start.
   *
   * @throws NfsException BAD_COOKIE if the name is both forgotten and removed
   */
  String nameOf(long directory, long cookie) throws IOException {
    if (cookie >= START && cookie <= DOT_DOT) {
      return "";
    }
    Optional<String> known = names.get(cookie);
    return known.isPresent() ? known.get() : search(directory, cookie);
  }

  private String search(long directory, long cookie) throws IOException {
    return export
        .tree()
        .search(directory, entry -> hash(entry.name()) == cookie, last -> last)
        .orElseThrow(
            () -> new NfsException(Status.BAD_COOKIE, "no entry has the cookie " + cookie));
  }

  /** Positive, because Linux uses a cookie as a file offset. */
  private static long hash(String name) {
    return Math.max(DOT_DOT + 1, ByteBuffer.wrap(Digests.sha256(name)).getLong() >>> 1);
  }
}
