package io.sandstore.cli.internal.connection;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Origin;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** Selects the credentials for another S3-compatible store. */
public final class OriginOptions {

  public static final String UNSIGNED = "--no-sign-request";

  /** Has the lines of a gateway's key file. */
  public static final String KEYS_VARIABLE = "SANDSTORE_S3_KEYS";

  @Option(
      names = UNSIGNED,
      description =
          "read a public bucket with unsigned requests, even if AWS_ACCESS_KEY_ID is set "
              + "(default: only if no key is set)")
  boolean unsigned;

  public boolean isUnsigned() {
    return unsigned;
  }

  /**
   * Returns the origin that the environment selects.
   *
   * @param ownKeys the cluster's access keys, which no other host receives
   */
  public Origin origin(String url, List<AccessKeys> ownKeys) {
    Origin origin =
        unsigned ? Origin.unsigned(System.getenv(), url) : Origin.of(System.getenv(), url, ownKeys);
    if (origin.withholdsKey()) {
      Output.warn(
          ("AWS_ACCESS_KEY_ID is a key of Sand Store, so requests for %s are unsigned;"
                  + " if the origin has the same key, set %s=1")
              .formatted(origin.url(), Origin.SHARES_KEY));
    }
    return origin;
  }

  /**
   * Returns the gateway keys that a command can know: the environment's and the local cluster's.
   */
  public static List<AccessKeys> knownKeys() {
    List<AccessKeys> known = new ArrayList<>();
    try {
      known.add(AccessKeys.parse(Seeds.environment(KEYS_VARIABLE).lines().toList(), KEYS_VARIABLE));
    } catch (IOException _) {
      // Unset or invalid, so no gateway uses it.
    }
    Path file = Seeds.localDirectory().resolve("s3.keys");
    try {
      if (Files.isRegularFile(file)) {
        known.add(AccessKeys.read(file));
      }
    } catch (IOException _) {
      // Another user's cluster, or a file that no gateway accepts.
    }
    return known;
  }
}
