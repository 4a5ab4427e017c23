package io.sandstore.client.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.ExtendedAttributes;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Selects the extended attributes that stay when a tool replaces the contents of a file. */
public final class KeptXattrs {
  private static final String CACHE_MARK = "user.sandstore.cache";

  /** The file may be unreadable or gone. */
  private static final Errno[] UNAVAILABLE = {
    Errno.EACCES, Errno.ENODATA, Errno.ENOENT, Errno.EINVAL
  };

  private KeptXattrs() {}

  /**
   * Returns a file's pin and its users' own attributes, if the caller may read them. Those of S3
   * are left out: they describe the old contents, and could make the new ones public.
   */
  public static Map<String, byte[]> of(ExtendedAttributes old) throws IOException {
    Map<String, byte[]> kept = new TreeMap<>();
    for (String name : Attempts.get(old::list, UNAVAILABLE).orElse(List.of())) {
      boolean mark = name.equals(CACHE_MARK);
      if (mark || isOfUser(name)) {
        Attempts.get(() -> old.get(name), UNAVAILABLE)
            .filter(value -> !mark || isPin(new String(value, UTF_8)))
            .ifPresent(value -> kept.put(name, value));
      }
    }
    return kept;
  }

  /** Returns true for a cache mark that lets the cluster delete files. */
  public static boolean evicts(String name, byte[] value) {
    return name.equals(CACHE_MARK) && !isPin(new String(value, UTF_8));
  }

  private static boolean isOfUser(String name) {
    return name.startsWith("user.")
        && !name.startsWith("user.s3.")
        && !name.startsWith("user.sandstore.");
  }

  private static boolean isPin(String mark) {
    return !Arrays.stream(mark.split(",", -1))
        .allMatch(word -> word.strip().matches("(ttl=[+]?0*[1-9][0-9]{0,11})?"));
  }
}
