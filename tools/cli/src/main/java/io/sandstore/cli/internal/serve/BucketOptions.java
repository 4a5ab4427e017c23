package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.connection.OriginOptions;
import io.sandstore.client.DefaultMode;
import io.sandstore.s3.Attachment;
import io.sandstore.s3.Origin;
import io.sandstore.text.Units;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The gateway's bucket options, shared by {@code s3} and {@code cluster up}. */
public final class BucketOptions {

  @Option(
      names = "--bucket-mode",
      paramLabel = "MODE",
      description =
          "octal mode of new buckets; with 755, every user can read them (default: private)")
  Optional<String> bucketMode = Optional.empty();

  @Option(
      names = "--attach",
      paramLabel = "NAME=ORIGIN",
      description =
          "serve the bucket NAME as a read-only cache of s3://BUCKET/PREFIX in the store "
              + "that the AWS_ variables select; can be repeated")
  List<String> attach = new ArrayList<>();

  @Option(
      names = "--attach-ttl",
      paramLabel = "SECONDS",
      description =
          "delete cached objects after this long; 0 keeps them until they are evicted "
              + "(default: unchanged, at first 0)")
  Optional<String> attachTtl = Optional.empty();

  @Option(
      names = "--attach-immutable",
      description =
          "promise that the origin never changes or deletes an object: cached ones are served "
              + "without checking, also while it is down")
  boolean attachImmutable;

  @Mixin final OriginOptions access = new OriginOptions();

  /** Returns the attachments. */
  List<Attachment> attachments() {
    if (access.isUnsigned() && attach.isEmpty()) {
      throw new IllegalArgumentException(OriginOptions.UNSIGNED + " needs --attach");
    }
    if (attachTtl.isPresent() && attach.isEmpty()) {
      throw new IllegalArgumentException("--attach-ttl needs --attach");
    }
    if (attachImmutable && attach.isEmpty()) {
      throw new IllegalArgumentException("--attach-immutable needs --attach");
    }
    Optional<Duration> ttl =
        attachTtl.map(
            text ->
                Duration.ofSeconds(
                    Units.SECONDS.parse("--attach-ttl", text, 0, Integer.MAX_VALUE)));
    List<Attachment> attachments = new ArrayList<>();
    for (String text : attach) {
      String[] parts = text.split("=", 2);
      if (parts.length < 2) {
        throw new IllegalArgumentException(
            "--attach is '" + text + "': expected NAME=s3://BUCKET/PREFIX");
      }
      Origin origin = access.origin(parts[1]);
      attachments.add(
          new Attachment(parts[0], attachImmutable ? origin.asImmutable() : origin, ttl));
    }
    return attachments;
  }

  int mode() {
    if (bucketMode.isEmpty()) {
      return DefaultMode.PRIVATE_DIRECTORY;
    }
    String octal = bucketMode.get();
    if (!octal.matches("0?7[0-7]{2}")) {
      throw new IllegalArgumentException(
          "--bucket-mode is '" + octal + "': expected an octal mode from 700 to 777");
    }
    return Integer.parseInt(octal, 8);
  }

  /**
   * Validates the options that were given, and returns them as arguments of {@code s3}. The
   * origin's credentials stay in the environment.
   */
  public List<String> arguments() {
    var _ = mode();
    var _ = attachments();
    List<String> arguments = new ArrayList<>();
    bucketMode.ifPresent(mode -> arguments.add("--bucket-mode=" + mode));
    attach.forEach(bucket -> arguments.add("--attach=" + bucket));
    attachTtl.ifPresent(ttl -> arguments.add("--attach-ttl=" + ttl));
    if (attachImmutable) {
      arguments.add("--attach-immutable");
    }
    if (access.isUnsigned()) {
      arguments.add(OriginOptions.UNSIGNED);
    }
    return arguments;
  }
}
