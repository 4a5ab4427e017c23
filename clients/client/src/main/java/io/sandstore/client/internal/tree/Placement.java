package io.sandstore.client.internal.tree;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Applies the {@link ModeLimit} to one entry that is copied or moved within a cluster. */
public final class Placement {
  private Placement() {}

  /**
   * Returns the mode to create a copy with.
   *
   * @param old what the copy replaces
   */
  public static int modeOfCopy(
      SandstoreClient client, String from, FileStat source, String to, @Nullable FileStat old)
      throws IOException {
    ModeLimit limit = limit(client, from, source, to);
    int mode = limit.mode(source, null);
    return limit.toCreate(
        old != null && old.type() == source.type() ? ModeLimit.noWiderThan(old, mode) : mode);
  }

  /** Returns the limit for an entry that gets a new path. */
  public static ModeLimit limit(SandstoreClient client, String from, FileStat source, String to)
      throws IOException {
    Outages outages = new Outages(client, Duration.ZERO, _ -> {});
    ModeLimits.Side cluster =
        (path, follow) ->
            Attempts.get(() -> follow ? client.stat(path) : client.lstat(path), Errno.ENOENT);
    return new ModeLimits(client, outages, false, cluster, cluster)
        .of(new ModeLimits.Entry(from, to, source, null, 0, false, to));
  }
}
