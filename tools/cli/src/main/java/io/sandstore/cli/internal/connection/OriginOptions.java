package io.sandstore.cli.internal.connection;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.s3.Origin;
import picocli.CommandLine.Option;

/** Selects the credentials for another S3-compatible store. */
public final class OriginOptions {

  public static final String UNSIGNED = "--no-sign-request";

  @Option(
      names = UNSIGNED,
      description =
          "read a public bucket with unsigned requests, even if AWS_ACCESS_KEY_ID is set "
              + "(default: only if no key is set)")
  boolean unsigned;

  public boolean isUnsigned() {
    return unsigned;
  }

  /** Returns the origin that the environment selects. */
  public Origin origin(String url) {
    Origin origin =
        unsigned ? Origin.unsigned(System.getenv(), url) : Origin.of(System.getenv(), url);
    if (origin.withholdsKey()) {
      Output.warn(
          "AWS_ACCESS_KEY_ID is a key of Sand Store, so requests for %s are unsigned"
              .formatted(origin.url()));
    }
    return origin;
  }
}
