package io.sandstore.cli.internal.local;

import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.serve.BucketOptions;
import io.sandstore.cli.internal.serve.S3Command;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/** The S3 gateway beside the nodes of {@code make up}: a process with a key of its own. */
final class LocalGateway {

  static final String ADDRESS = "127.0.0.1:9000";
  private static final Duration STARTS_WITHIN = Duration.ofSeconds(60);
  private static final String TLS_CERT = "--tls-cert=";

  private final Path directory;
  private final LocalServer server;

  LocalGateway(LocalCluster cluster) {
    directory = cluster.directory();
    server = cluster.gateway();
  }

  private Path file(String name) {
    return directory.resolve("s3." + name);
  }

  /** Where its access key and secret are. */
  Path keys() {
    return file("keys");
  }

  private static boolean hasKeysInEnvironment() {
    return !Seeds.environment(S3Command.VARIABLE).isEmpty();
  }

  /** Names the source of its keys, for the user. */
  String keySource() {
    return hasKeysInEnvironment() ? "$" + S3Command.VARIABLE : keys().toString();
  }

  /**
   * Starts it with the keys in the environment, if there are any.
   *
   * @param certificate for HTTPS; empty: it serves plain HTTP
   * @param bucketOptions see {@link BucketOptions#arguments}
   */
  void startForUser(String certificate, String key, List<String> bucketOptions)
      throws IOException, InterruptedException {
    List<String> options = new ArrayList<>(bucketOptions);
    if (!certificate.isEmpty()) {
      options.addAll(List.of(TLS_CERT + certificate, "--tls-key=" + key));
    }
    start(ADDRESS, hasKeysInEnvironment(), options);
  }

  /** Throws if the gateway is already running without one of these options. */
  void requireApplicable(List<String> options) throws IOException {
    if (server.process().isEmpty()) {
      return;
    }
    List<String> current = options();
    for (String option : options) {
      if (!current.contains(option)) {
        throw new IllegalArgumentException(
            "cannot apply %s to the running gateway: stop it first (sandstore cluster down)"
                .formatted(option));
      }
    }
  }

  /** Returns the scheme of the running gateway, which an earlier command may have started. */
  String scheme() throws IOException {
    return options().stream().anyMatch(option -> option.startsWith(TLS_CERT)) ? "https" : "http";
  }

  /** Returns the options with which it was last started. */
  private List<String> options() throws IOException {
    return Files.exists(file("options")) ? Files.readAllLines(file("options")) : List.of();
  }

  /** Starts it unless it runs, and waits until it can be used. */
  void start(String address, boolean keysFromEnvironment, List<String> options)
      throws IOException, InterruptedException {
    if (server.process().isPresent()) {
      return;
    }
    if (!keysFromEnvironment && !Files.exists(keys())) {
      byte[] secret = new byte[20];
      new SecureRandom().nextBytes(secret);
      Files.createFile(
          keys(),
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
      Files.writeString(keys(), "sandstore " + HexFormat.of().formatHex(secret) + "\n");
    }
    List<String> all = new ArrayList<>(List.of("--listen", address));
    all.addAll(options);
    if (!keysFromEnvironment) {
      all.addAll(List.of("--keys", keys().toString()));
    }
    Files.write(file("options"), options);
    Files.deleteIfExists(server.log());
    server.start(all);
    server.awaitReady(STARTS_WITHIN);
  }

  void stop() throws IOException {
    server.stop();
    Files.deleteIfExists(file("options"));
  }

  /** Removes its log and its key. */
  void wipe() throws IOException {
    Files.deleteIfExists(server.log());
    Files.deleteIfExists(keys());
  }
}
