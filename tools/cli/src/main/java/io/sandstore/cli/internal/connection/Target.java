package io.sandstore.cli.internal.connection;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import java.time.Duration;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Which cluster to talk to. */
public final class Target {

  @Mixin public final Seeds where = new Seeds();

  @Option(
      names = "--timeout",
      paramLabel = "SECONDS",
      converter = Quantity.Seconds.class,
      description = "time limit per operation, including retries (default: 30)")
  public int timeoutSeconds = 30;

  @Option(
      names = "--as",
      paramLabel = "UID[:GID[,GROUP...]]",
      description =
          "admins only: act as this user for permission checks and ownership of new files "
              + "(default: $SANDSTORE_AS, else no permission checks)")
  String as = "";

  public String seeds() {
    return where.text();
  }

  private Optional<Identity> identity() {
    String who = as.isEmpty() ? Seeds.environment("SANDSTORE_AS") : as;
    if (who.isEmpty()) {
      return Optional.empty();
    }
    try {
      return Optional.of(Identity.parse(who));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("--as, SANDSTORE_AS: " + e.getMessage(), e);
    }
  }

  public SandstoreClient connect() {
    ClientConfig config = ClientConfig.of(seeds()).withTimeout(Duration.ofSeconds(timeoutSeconds));
    Optional<Identity> identity = identity();
    SandstoreClient client = new SandstoreClient(where.host(32), config);
    return identity.map(client::as).orElse(client);
  }
}
