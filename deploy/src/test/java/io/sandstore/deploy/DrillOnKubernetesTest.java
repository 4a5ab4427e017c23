package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/** Runs the commands of the manual's disaster recovery on a real cluster, which is wiped. */
@Tag("long")
@Tag("kubernetes-drill")
@ExtendWith(PodsOnFailure.class)
class DrillOnKubernetesTest {
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final Shell here = new Shell(ManifestsTest.ROOT, Map.of());

  private static final String PRELUDE =
      """
      set -euo pipefail
      trap 'echo "failed: $BASH_COMMAND"' ERR
      certs=$PWD/target/k8s/certs/${KUBE_CONTEXT//[^A-Za-z0-9_-]/_}/default
      kubectl() { command kubectl --context="$KUBE_CONTEXT" --namespace=default "$@"; }
      as() { echo "$*" >&2; SANDSTORE_CERTS=$certs/$1 bin/sandstore "${@:2}" --target "$STORE"; }
      """;
  private static final String CLAIM =
      """
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: backups}
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: sandstore-local-ssd
        resources: {requests: {storage: 1Gi}}
      """;
  private static final String POLICY =
      """
      {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
       "Action": "s3:GetObject", "Resource": "arn:aws:s3:::lab/public/*"}]}
      """;

  @TempDir Path safe;

  @AfterAll
  static void destroy() throws Exception {
    // The destroy then removes the claim, its volume and the key as well.
    here.kubectl("delete", "cronjob/sandstore-backup", "--ignore-not-found");
    for (String object : List.of("pvc/backups", "secret/backup-key")) {
      here.tryKubectl("label", object, "app=sandstore", "sandstore.io/instance=drill");
    }
    here.make("k8s-destroy").succeeds();
  }

  private Shell.Result bash(String script) throws Exception {
    return here.with("SAFE", safe.toString())
        .with("KUBE_CONTEXT", Shell.CONTEXT)
        .with("STORE", here.machine() + ":30080")
        .run(LIMIT, List.of("bash", "-c", PRELUDE + script));
  }

  private String run(String script) throws Exception {
    return bash(script).succeeds().output();
  }

  private static String find(String pattern, String text) {
    Matcher match = Pattern.compile(pattern).matcher(text);
    assertThat(match.find()).as("a match of %s", pattern).isTrue();
    return match.group(1);
  }

  /** Runs the commands under a heading of the manual, with a shorter wait for jobs. */
  private String follow(String heading) throws Exception {
    String page =
        Files.readString(ManifestsTest.ROOT.resolve("docs/operations/disaster-recovery.md"));
    String commands = find("(?s)\n### " + heading + "\n.*?```bash\n(.*?)```", page);
    String output = run(commands.replace("--timeout=24h", "--timeout=120s"));
    System.out.printf("drill: %s%n%s", heading, output);
    return output;
  }

  private S3Client s3AsUser() throws Exception {
    String[] key = Files.readString(safe.resolve("ann.key")).strip().split(" ", 2);
    return S3Load.connect(here, key[0], key[1]);
  }

  @Test
  void userContinuesToWorkAfterTotalLoss() throws Exception {
    here.make("k8s-build").succeeds();
    here.make("k8s-deploy", "S3=1").succeeds();
    here.kubectl("create", "-f", Files.writeString(safe.resolve("claim.yaml"), CLAIM).toString());
    follow("Prepare");
    follow("Issue certificates");
    populate();
    follow("Install the backup job");
    String[] omitted = {"clone of /lab/project", "monday", "tokens of ann", "keys file"};
    assertThat(follow("Start backups")).contains("created backup").doesNotContain("omits");

    here.kubectl("delete", "secret", "backup-key");
    follow("Deploy again");
    assertThat(run("as client ls /")).doesNotContain("lab");
    follow("Install the backup job");
    assertThat(follow("Restore"))
        .contains("restored backup")
        .contains(omitted)
        .doesNotContain("not restored");
    follow("Issue certificates");

    continueWorking();
    assertThat(follow("Start backups")).contains("created backup");
  }

  private void populate() throws Exception {
    run(
        """
        head -c 5000000 /dev/urandom > "$SAFE/data"
        as client mkdir /lab /other
        as client chmod 777 /other
        as client user add ann --tree /lab=user
        as client chown ann: /lab
        as client quota set /lab --max-bytes 100MiB
        as client token add ann > /dev/null
        as ann mkdir /lab/project
        as ann put "$SAFE/data" /lab/project/data
        as ann clone /lab/project /lab/work
        echo unfinished | as ann put - /lab/work/draft
        as ann snapshot create /lab/project monday
        as ann snapshot schedule /lab/project --every 1h --keep 2h
        as client key add ann --keys "$SAFE/s3.keys" > "$SAFE/ann.key"
        """);
    try (S3Client s3 = s3AsUser()) {
      s3.putObject(put -> put.bucket("lab").key("public/a"), RequestBody.fromString("published"));
      s3.putBucketPolicy(put -> put.bucket("lab").policy(POLICY));
    }
  }

  private void continueWorking() throws Exception {
    run(
        """
        as ann rm /lab/project/data
        as ann undelete /lab/project/data
        as ann cat /lab/project/data | cmp - "$SAFE/data"
        as ann clone /lab/project /lab/again
        as ann cp /lab/work/draft /lab/again/draft
        as ann promote /lab/again
        as ann cat /lab/project/draft | grep unfinished
        """);
    assertThat(bash("as ann mkdir /other/denied").code()).as("outside the grant").isEqualTo(77);
    bash("as ann truncate -s 200MiB /lab/work/draft").fails("quota");
    try (S3Client s3 = s3AsUser()) {
      s3.putObject(put -> put.bucket("lab").key("public/b"), RequestBody.fromString(" again"));
    }
    String curl =
        "curl -fsS -m 20 --noproxy '*' --cacert "
            + here.secret("sandstore-https-tls").resolve("ca.crt").toAbsolutePath();
    assertThat(run(curl + " \"https://${STORE%:*}:30900/lab/public/\"{a,b}"))
        .contains("published again");
  }
}
