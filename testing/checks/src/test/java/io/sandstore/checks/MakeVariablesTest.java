package io.sandstore.checks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the real Makefile against scripts that only print what they are given. */
class MakeVariablesTest {

  private static final Path ROOT = Path.of("../..");

  @TempDir Path checkout;

  private record Result(int code, String output) {}

  @BeforeEach
  void createCheckout() throws IOException {
    Files.copy(ROOT.resolve("Makefile"), checkout.resolve("Makefile"));
    script("bin/find-jdk", "echo /jdk");
    script("bin/sandstore", "echo \"ran $*\"");
    script("bin/chaos", "echo \"ran $*\"");
    script("deploy/flows/deploy.sh", "echo \"ran [$S3] [$ALLOW_LOCAL_CLUSTER] [$INSECURE]\"");
    script("deploy/flows/update.sh", "echo \"ran [$ALLOW_DOWNTIME]\"");
    script("bin/experiment", "echo \"ran [$ALLOW_LOCAL_CLUSTER] [$FOLLOW]\"");
    script("deploy/flows/logs.sh", "echo \"ran [$FOLLOW]\"");
  }

  private void script(String name, String body) throws IOException {
    Path file = checkout.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, "#!/bin/sh\n" + body + "\n");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
  }

  private Result make(Map<String, String> environment, String... arguments) throws Exception {
    ProcessBuilder builder = new ProcessBuilder("make", "-o", "build", "-o", "jars");
    builder.command().addAll(List.of(arguments));
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().putAll(environment);
    Process process = builder.directory(checkout.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8).strip();
    return new Result(process.waitFor(), output);
  }

  private String output(String... arguments) throws Exception {
    Result result = make(Map.of(), arguments);
    assertThat(result.code).as(result.output).isZero();
    return result.output;
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "no", "false", "off", "N", "No", "FALSE", "0 ", ""})
  void negativeValueTurnsEveryOptionOff(String no) throws Exception {
    assertThat(output("down", "WIPE=" + no)).isEqualTo("ran cluster down");
    assertThat(make(Map.of("WIPE", no), "down").output).isEqualTo("ran cluster down");
    assertThat(output("up", "S3=" + no, "INSECURE=" + no, "NO_SIGN_REQUEST=" + no))
        .isEqualTo("ran cluster up --profile raft");
    assertThat(output("k8s-deploy", "S3=" + no, "ALLOW_LOCAL_CLUSTER=" + no, "INSECURE=" + no))
        .isEqualTo("ran [] [] []");
    assertThat(output("k8s-update", "ALLOW_DOWNTIME=" + no)).isEqualTo("ran []");
    assertThat(output("k8s-logs", "FOLLOW=" + no)).isEqualTo(no.isEmpty() ? "ran [1]" : "ran [0]");
  }

  @ParameterizedTest
  @ValueSource(strings = {"1", "yes", "true", "on", "Y", "True"})
  void positiveValueTurnsEveryOptionOn(String yes) throws Exception {
    assertThat(output("down", "WIPE=" + yes)).isEqualTo("ran cluster down --wipe");
    assertThat(output("up", "S3=" + yes, "INSECURE=" + yes)).endsWith("--s3 --insecure");
    assertThat(output("up", "NO_SIGN_REQUEST=" + yes)).endsWith("--no-sign-request");
    assertThat(output("chaos", "INSECURE=" + yes)).endsWith("--insecure");
    assertThat(output("k8s-deploy", "S3=" + yes, "ALLOW_LOCAL_CLUSTER=" + yes, "INSECURE=" + yes))
        .isEqualTo("ran [1] [1] [1]");
    assertThat(output("k8s-update", "ALLOW_DOWNTIME=" + yes)).isEqualTo("ran [1]");
    assertThat(output("k8s-logs", "FOLLOW=" + yes)).isEqualTo("ran [1]");
  }

  @ParameterizedTest
  @ValueSource(strings = {"never", "2", "-1", "1 0", "no yes", "%", "1,0"})
  void otherValueIsRejectedBeforeAnythingRuns(String value) throws Exception {
    for (String use : List.of("down WIPE", "up S3", "k8s-deploy ALLOW_LOCAL_CLUSTER")) {
      String[] words = use.split(" ", -1);
      Result result = make(Map.of(), words[0], words[1] + "=" + value);
      assertThat(result.code).isNotZero();
      assertThat(result.output).contains(words[1] + " must be", value).doesNotContain("ran ");
    }
  }

  @Test
  void variableOfAnotherToolDoesNotBreakTargetsThatIgnoreIt() throws Exception {
    assertThat(make(Map.of("S3", "s3://bucket"), "down").output).isEqualTo("ran cluster down");
  }

  @Test
  void heapIsPassedToTheCluster() throws Exception {
    assertThat(output("up", "HEAP=2GiB")).isEqualTo("ran cluster up --profile raft --heap 2GiB");
  }

  @Test
  void inheritedOptionsReachAFlowThatAnotherTargetStarts() throws Exception {
    Map<String, String> outerMake = Map.of("ALLOW_LOCAL_CLUSTER", "1", "FOLLOW", "1");
    assertThat(make(outerMake, "experiment", "EXPERIMENT_FLAGS=--where k8s").output)
        .isEqualTo("ran [1] [1]");
  }

  @Test
  void upPassesTheGatewayOptions() throws Exception {
    assertThat(
            output(
                "up", "S3=1", "ATTACH=one=s3://a two=s3://b/c", "ATTACH_TTL=0", "BUCKET_MODE=700"))
        .endsWith(
            "--s3 --attach one=s3://a --attach two=s3://b/c --attach-ttl 0 --bucket-mode 700");
  }
}
