package io.sandstore.backup.internal.restore;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The extended attribute of a target whose restore is not complete.
 *
 * @param startMs when the restore first started, by the cluster's clock
 * @param finished the restore ran to its end, but some entries failed
 */
public record RestoreMarker(String backup, long startMs, boolean finished) {

  public static final String XATTR = "user.sandstore.restore";

  private static final Pattern VALUE = Pattern.compile("(.+) (\\d{1,18})( incomplete)?");

  /** Returns the marker of a target. A {@link ReplayMarker} has it while snapshots are taken. */
  public static Optional<RestoreMarker> read(SandstoreClient client, String target)
      throws IOException {
    Optional<FileStat> found = Attempts.get(() -> client.stat(target), Errno.ENOENT);
    if (found.isEmpty() || !found.get().isDirectory()) {
      return Optional.empty();
    }
    Optional<RestoreMarker> own = read(client.xattrs(target));
    Optional<ReplayMarker> replay =
        own.isPresent() ? Optional.empty() : ReplayMarker.latest(client, found.get().inode());
    return replay.isEmpty() ? own : replay.get().ofTarget();
  }

  static Optional<RestoreMarker> read(ExtendedAttributes target) throws IOException {
    if (!target.list().contains(XATTR)) {
      return Optional.empty();
    }
    Matcher value = VALUE.matcher(new String(target.get(XATTR), UTF_8));
    return value.matches()
        ? Optional.of(
            new RestoreMarker(
                value.group(1), Long.parseLong(value.group(2)), value.group(3) != null))
        : Optional.empty();
  }

  public void write(ExtendedAttributes target) throws IOException {
    target.set(XATTR, (backup + " " + startMs + (finished ? " incomplete" : "")).getBytes(UTF_8));
  }
}
