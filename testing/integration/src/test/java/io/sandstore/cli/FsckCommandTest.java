package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.TestCluster.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code fsck} and {@code info} on the command line. */
@Tag("slow")
class FsckCommandTest {
  private static final int SIZE = 200_000;
  private static final int DAMAGED = 65;

  private static TestCluster cluster;
  private static SandstoreClient client;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    cluster = new TestCluster(directory, Map.of("SANDSTORE_SCRUB_MS", "1000000"));
    client = cluster.client();
  }

  @AfterAll
  static void stop() throws Exception {
    client.close();
    cluster.close();
  }

  private static Run ok(String line) {
    Run run = cluster.run(line.split(" "));
    assertThat(run.code()).as("%s: %s%s", line, run.out(), run.err()).isZero();
    return run;
  }

  private static JsonNode json(Run run) throws IOException {
    return new ObjectMapper().readTree(run.out());
  }

  private static void write(String path, int seed) throws IOException {
    TestCluster.write(client, path, TestCluster.content(seed, SIZE));
  }

  /** Flips a byte in every replica of a file's first block. */
  private static void corrupt(String path) throws Exception {
    // A write may end with two replicas, and repair needs an intact one to make the third.
    String info = "info --json " + path;
    TestCluster.await(() -> json(ok(info)).at("/extents/0/nodes").size() == 3);
    long block = json(ok(info)).at("/extents/0/block").asLong();
    for (String node : cluster.nodes.names()) {
      Path file =
          cluster.nodes.data(node).resolve("blocks/%02x/%016x".formatted(block & 255, block));
      TestCluster.await(() -> Files.exists(file) && Files.size(file) > SIZE);
      byte[] bytes = Files.readAllBytes(file);
      bytes[SIZE / 2] ^= 1;
      Files.write(file, bytes);
    }
  }

  @Test
  void printedRemediesBringLostFilesBack(@TempDir Path backups) throws Exception {
    client.mkdirs("/data");
    write("/data/a", 1);
    ok("snapshot create /data good");
    write("/data/a", 2);
    write("/data/b", 3);
    ok("snapshot create /data bad");
    ok("backup -q / " + backups);
    corrupt("/data/a");
    corrupt("/data/b");
    assertThat(ok("fsck -q /data").out()).startsWith("no damage found");

    Run run = cluster.run("fsck", "--read", "--json", "/data");

    assertThat(run.code()).isEqualTo(DAMAGED);
    JsonNode findings = json(run).get("findings");
    assertThat(findings.findValuesAsText("path")).containsExactly("/data/a", "/data/b");
    assertThat(findings.findValuesAsText("intact_version"))
        .containsExactly("/data/.snapshots/good/a", "");
    findings.findValuesAsText("remedy").forEach(remedy -> follow(remedy, backups));
    assertThat(client.readAll("/data/a")).isEqualTo(TestCluster.content(1, SIZE));
    assertThat(client.readAll("/data/b")).isEqualTo(TestCluster.content(3, SIZE));
    ok("fsck -q --read /data");

    Run inSnapshot = cluster.run("fsck", "-q", "--read", "/data/.snapshots/bad/a");
    assertThat(inSnapshot.lines().getFirst())
        .startsWith("damage [lost-data]: /data/.snapshots/bad/a");
    follow(inSnapshot.lines().get(1), backups);
    assertThat(json(ok("fsck -q --json")).get("result").asText()).isEqualTo("clean");
  }

  @Test
  void fileInTheIntactChunksOfALostBlockIsNotCalledLost() throws Exception {
    client.mkdirs("/part");
    write("/part/whole", 5);
    ok("clone /part /short");
    client.truncate("/short/whole", 1000);
    corrupt("/part/whole");

    Run run = cluster.run("fsck", "-q", "--read", "--json", "/short");

    assertThat(run.code()).isEqualTo(3);
    assertThat(json(run).get("findings").findValuesAsText("code")).containsExactly("at-risk");
    assertThat(cluster.run("fsck", "-q", "--read", "/part").code()).isEqualTo(DAMAGED);
    ok("discard /short");
    ok("rm /part/whole");
  }

  private static void follow(String remedy, Path backups) {
    for (String command : remedy.substring(remedy.indexOf("sandstore ")).split(" && ", -1)) {
      ok(command.replace("sandstore ", "").replace("PLACE", backups.toString()));
    }
  }

  @Test
  void infoShowsWhatAppliesAsFarAsTheCallerMaySeeIt() throws IOException {
    client.mkdirs("/team", 0755);
    write("/team/f", 4);
    ok("chmod 600 /team/f");
    ok("chown 7 /team/f");
    ok("quota set /team --max-bytes 1MiB");
    ok("quota set --user 7 --max-files 9");
    ok("user add ann --tree /team=reader");
    ok("snapshot create /team s");

    JsonNode info = json(ok("info --json /team/f"));
    assertThat(info.at("/extents/0/length").asInt()).isEqualTo(SIZE);
    assertThat(info.at("/extents/0/nodes").size()).isBetween(2, 3);
    assertThat(info.get("quotas").findValuesAsText("max_files")).containsExactly("0", "9");
    assertThat(ok("info /team/f").lines())
        .contains(
            "quota     /team: 195 KiB of 1.0 MiB, 2 files",
            "quota     uid 7: 195 KiB, 1 of 9 files",
            "grant     ann: reader in /team")
        .anyMatch(line -> line.matches("snapshot .* /team/.snapshots/s/f"));

    assertThat(ok("info --as 8 /team/f").out())
        .contains("you may not read this file")
        .doesNotContain("block", "ann", "uid 7");
  }

  @Test
  void badInputIsRejected() {
    for (String line : List.of("fsck --limit 0", "fsck --limit 100001", "info --limit -1 /")) {
      assertThat(cluster.run(line.split(" ")).code()).as(line).isEqualTo(InProcess.USAGE);
    }
    assertThat(cluster.run("fsck", "/nowhere").code()).isEqualTo(66);
  }
}
