package io.sandstore.cli.internal.file;

import io.sandstore.client.Quotas;
import io.sandstore.client.Quotas.Quota;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.Units;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The limits that a user has given, each a number or {@link Quotas#UNLIMITED}. Applying them keeps
 * a limit that is not given.
 */
public record QuotaLimits(OptionalLong bytes, OptionalLong files) {
  public static final QuotaLimits NOT_GIVEN =
      new QuotaLimits(OptionalLong.empty(), OptionalLong.empty());

  public static final QuotaLimits UNLIMITED =
      new QuotaLimits(OptionalLong.of(Quotas.UNLIMITED), OptionalLong.of(Quotas.UNLIMITED));

  /** Parses a positive quantity or "none". Rejects 0, which the cluster would read as no limit. */
  public static OptionalLong parse(Units units, String name, @Nullable String text) {
    if (text == null) {
      return OptionalLong.empty();
    }
    return OptionalLong.of(
        text.equals("none") ? Quotas.UNLIMITED : units.parse(name, text, 1, 1L << 60));
  }

  public boolean areGiven() {
    return !equals(NOT_GIVEN);
  }

  public void applyToDirectory(SandstoreClient client, String path) throws IOException {
    Quotas quotas = new Quotas(client);
    long inode = client.stat(path).inode();
    Optional<Quota> now = find(quotas.at(path), quota -> quota.directory() == inode);
    quotas.setForDirectory(path, bytesMax(now), filesMax(now));
  }

  public void applyToUser(SandstoreClient client, int uid) throws IOException {
    Quotas quotas = new Quotas(client);
    Optional<Quota> now = find(quotas.list(), quota -> quota.isOfUser() && quota.uid() == uid);
    quotas.setForUser(uid, bytesMax(now), filesMax(now));
  }

  private static Optional<Quota> find(List<Quota> all, Predicate<Quota> wanted) {
    return all.stream().filter(wanted).findFirst();
  }

  private long bytesMax(Optional<Quota> now) {
    return bytes.orElse(now.map(Quota::bytesMax).orElse(Quotas.UNLIMITED));
  }

  private long filesMax(Optional<Quota> now) {
    return files.orElse(now.map(Quota::filesMax).orElse(Quotas.UNLIMITED));
  }
}
