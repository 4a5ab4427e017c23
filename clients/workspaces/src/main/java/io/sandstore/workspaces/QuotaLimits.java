package io.sandstore.workspaces;

import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.Units;
import java.io.IOException;
import java.util.OptionalLong;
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
    new Quotas(client).changeForDirectory(path, bytes, files);
  }

  public void applyToUser(SandstoreClient client, int uid) throws IOException {
    new Quotas(client).changeForUser(uid, bytes, files);
  }
}
