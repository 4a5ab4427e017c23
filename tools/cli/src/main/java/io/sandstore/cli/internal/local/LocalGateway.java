package io.sandstore.cli.internal.local;

import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.serve.BucketOptions;
import io.sandstore.cli.internal.serve.S3Command;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.ProcessFile;
import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.host.jvm.Certificates;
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

  /**
   * @param directory of the nodes' data, where its key, its log and its process id go
   */
  LocalGateway(Path directory) {
    this.directory = directory;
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
  void startForUser(String seeds, String certificate, String key, List<String> bucketOptions)
      throws IOException, InterruptedException {
    List<String> options = new ArrayList<>(bucketOptions);
    if (!certificate.isEmpty()) {
      options.addAll(List.of(TLS_CERT + certificate, "--tls-key=" + key));
    }
    start(ADDRESS, seeds, hasKeysInEnvironment(), options);
  }

  /** Throws if the gateway is already running without one of these options. */
  void requireApplicable(List<String> options) throws IOException {
    if (running().process().isEmpty()) {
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
  void start(String address, String seeds, boolean keysFromEnvironment, List<String> options)
      throws IOException, InterruptedException {
    if (running().process().isPresent()) {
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
    List<String> command =
        JvmOptions.command(JvmOptions.of("jvm_client_heap"), System.getProperty("java.class.path"));
    command.addAll(List.of("s3", "--listen", address, "--target", seeds));
    command.addAll(options);
    if (!keysFromEnvironment) {
      command.addAll(List.of("--keys", keys().toString()));
    }
    ProcessBuilder builder =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(file("log").toFile());
    String own = LocalCluster.clientCertificates(directory).map(Path::toString).orElse("");
    builder.environment().put(Certificates.VARIABLE, own);
    Files.write(file("options"), options);
    Process process = builder.start();
    process.getOutputStream().close();
    running().write(process.toHandle());
    long begin = System.nanoTime();
    while (!Files.readString(file("log")).contains(S3Command.READY)) {
      if (process.waitFor(Duration.ofMillis(50))
          || System.nanoTime() - begin > STARTS_WITHIN.toNanos()) {
        throw new IOException(
            "cannot start the S3 gateway: " + Files.readString(file("log")).strip());
      }
    }
  }

  private ProcessFile running() {
    return new ProcessFile(file("pid"));
  }

  void stop() throws IOException {
    running().end(LocalCluster.ENDS_WITHIN);
    Files.deleteIfExists(file("pid"));
    Files.deleteIfExists(file("options"));
  }

  /** Removes its log and its key. */
  void wipe() throws IOException {
    for (String name : List.of("log", "keys")) {
      Files.deleteIfExists(file(name));
    }
  }
}
