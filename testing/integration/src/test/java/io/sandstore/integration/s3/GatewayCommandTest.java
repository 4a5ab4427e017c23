package io.sandstore.integration.s3;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.integration.TestCluster;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/** Runs {@code sandstore s3 --cache-dir DIR -- COMMAND} as a process. */
class GatewayCommandTest {

  /** Prints its settings, and exits with 7 after SIGTERM or with 8 after SIGUSR1. */
  private static final String SCRIPT =
      """
      trap 'exit 7' TERM; trap 'exit 8' USR1
      echo "$AWS_ENDPOINT_URL $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY ${AWS_SESSION_TOKEN:-none}"
      while :; do sleep 0.1; done
      """;

  @TempDir static Path directory;
  private static TestCluster cluster;
  private static final List<Process> started = new ArrayList<>();

  @BeforeAll
  static void start() throws Exception {
    cluster = TestCluster.locked(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    for (Process process : started) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
    }
    cluster.close();
  }

  private static Process gateway(String... command) throws IOException {
    List<String> words =
        JvmOptions.command(
            JvmOptions.of("jvm_client_heap", "jvm_short_lived"),
            System.getProperty("java.class.path"));
    words.addAll(List.of("s3", "-t", cluster.nodes.seeds(), "--certs", cluster.certificates));
    words.addAll(List.of("--cache-dir", directory.resolve("cache").toString(), "--"));
    words.addAll(List.of(command));
    ProcessBuilder builder =
        new ProcessBuilder(words).redirectError(directory.resolve("s3.log").toFile());
    builder.environment().put("AWS_SESSION_TOKEN", "of another account");
    builder.environment().put("AWS_EC2_METADATA_DISABLED", "true");
    started.add(builder.start());
    return started.getLast();
  }

  /** Downloads an object with the settings that the command got, and returns the metrics. */
  private static String download(Process gateway, byte[] expected) throws IOException {
    BufferedReader output = gateway.inputReader();
    String[] settings = output.readLine().split(" ", -1);
    assertThat(settings[0]).startsWith("http://127.0.0.1:");
    assertThat(settings[3]).isEqualTo("none");
    try (S3Client s3 =
        S3Client.builder()
            .endpointOverride(URI.create(settings[0]))
            .region(Region.US_EAST_1)
            .forcePathStyle(true)
            .credentialsProvider(
                StaticCredentialsProvider.create(
                    AwsBasicCredentials.create(settings[1], settings[2])))
            .httpClientBuilder(UrlConnectionHttpClient.builder())
            .build()) {
      assertThat(s3.getObjectAsBytes(get -> get.bucket("models").key("weights")).asByteArray())
          .isEqualTo(expected);
    }
    try (InputStream metrics = URI.create(settings[0] + "/-/metrics").toURL().openStream()) {
      return new String(metrics.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private static int exitCodeAfter(String signal, Process process) throws Exception {
    new ProcessBuilder("kill", "-" + signal, Long.toString(process.pid())).start().waitFor();
    assertThat(process.waitFor(TestCluster.LIMIT)).isTrue();
    return process.exitValue();
  }

  @Test
  @Tag("long")
  @Tag("integration")
  void secondRunReadsFromTheCacheAndSignalsAndExitCodesPassThrough() throws Exception {
    byte[] weights = TestCluster.content(1, 9_000_000);
    try (SandstoreClient client = cluster.client()) {
      client.mkdirs("/models");
      TestCluster.write(client, "/models/weights", weights);
    }
    Process first = gateway("sh", "-c", SCRIPT);
    assertThat(download(first, weights))
        .contains("sandstore_s3_disk_cache_miss_bytes_total 9000000.0");
    assertThat(exitCodeAfter("TERM", first)).isEqualTo(7);

    Process second = gateway("sh", "-c", SCRIPT);
    assertThat(download(second, weights))
        .contains("sandstore_s3_disk_cache_miss_bytes_total 0.0")
        .contains("sandstore_s3_disk_cache_hit_bytes_total 9000000.0");
    assertThat(exitCodeAfter("USR1", second)).isEqualTo(8);
  }

  @Test
  void missingCommandExitsWith127() throws Exception {
    assertThat(gateway(directory.resolve("missing").toString()).waitFor()).isEqualTo(127);
    assertThat(directory.resolve("s3.log")).content().contains("missing");
  }

  @Test
  void invalidUsageIsRejected() {
    assertRejected("after '--'", "s3", "true");
    assertRejected("needs --cache-dir", "s3", "--cache-size", "1GiB");
    assertRejected("--cache-size must be", "s3", "--cache-dir", "unused", "--cache-size", "100");
    String inside = directory.resolve("mnt/cache").toString();
    assertRejected("outside the mount point", "mount", directory + "/mnt", "--cache-dir", inside);
  }

  private static void assertRejected(String reason, String... words) {
    TestCluster.Run run = cluster.run(words);
    assertThat(run.err()).contains(reason);
    assertThat(run.code()).isEqualTo(64);
  }
}
