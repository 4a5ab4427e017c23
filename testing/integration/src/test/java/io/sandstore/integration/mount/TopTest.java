package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** {@code sandstore top} beside real programs whose bottleneck is known. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class TopTest {

  private static final int VIEWS_MAX = 20;

  @TempDir static Path directory;
  private static MountedCluster mounted;
  private static Path mount;
  private final List<Process> programs = new ArrayList<>();

  @BeforeAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    mounted = new MountedCluster(directory);
    mount = mounted.mount("watched");
  }

  @AfterEach
  void endPrograms() throws Exception {
    for (Process program : programs) {
      program.destroyForcibly().waitFor();
    }
  }

  @AfterAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void stop() throws Exception {
    if (mounted != null) {
      mounted.close();
    }
  }

  private long run(String... command) throws IOException {
    programs.add(new ProcessBuilder(command).inheritIO().start());
    return programs.getLast().pid();
  }

  private long writeSynchronously(String name) throws IOException {
    return run("dd", "if=/dev/zero", "of=" + mount.resolve(name), "bs=100", "oflag=dsync");
  }

  /** Returns the first view that matches. A program may not have started in time for the first. */
  private static String awaitView(String pattern, String... operands) {
    List<String> words = new ArrayList<>(List.of("top", "--interval", "1", "--count", "1"));
    words.addAll(List.of(operands));
    String view = "";
    for (int i = 0; i < VIEWS_MAX && !Pattern.compile(pattern).matcher(view).find(); i++) {
      TestCluster.Run top = mounted.nodes.run(words.toArray(String[]::new));
      assertThat(top.code()).as(top.err()).isZero();
      view = top.out();
    }
    System.out.println(view);
    assertThat(view).containsPattern(pattern);
    return view;
  }

  @Test
  void aSynchronousWriterWaitsForCommits() throws Exception {
    long dd = writeSynchronously("synchronous");
    String view =
        awaitView(
            "^dd \\(%d\\) spends \\d+%% of its time in (write|fsync), waiting for commits"
                .formatted(dd),
            mount.toString());
    assertThat(view).containsPattern("(?m)^dd \\(%d\\) +[\\d.]+ +[1-9]".formatted(dd));
    awaitView("(?m)^(write|compound) +[\\d.]+( +\\d+(\\.\\d+)?){5} +-$");
  }

  @Test
  void aReaderOfAnotherClientsFileWaitsForData() throws Exception {
    try (SandstoreClient client = mounted.nodes.client()) {
      TestCluster.write(client, "/cold", TestCluster.content(1, 64 << 20));
    }
    String script =
        "open(F, '+<', $ARGV[0]) or die; while (1) { sysseek(F, rand(6e7), 0); sysread(F, $b, 99) }";
    // A file that is also open for writing bypasses the page cache.
    long perl = run("perl", "-e", script, mount.resolve("cold").toString());
    awaitView("^perl \\(%d\\) .* in read, waiting for data".formatted(perl), mount.toString());
  }

  @Test
  void listingsFromTheCacheAreHits() throws Exception {
    Path listed = Files.createDirectory(mount.resolve("listed"));
    Files.writeString(listed.resolve("file"), "text");
    String script = "while (1) { opendir(D, $ARGV[0]) or die; @all = readdir(D); closedir(D) }";
    long perl = run("perl", "-e", script, listed.toString());
    awaitView("(?m)^perl \\(%d\\) +\\d+ +0 +100%% .* -$".formatted(perl), mount.toString());
  }

  @Test
  void duringAnOutageItNamesWhoWaits() throws Exception {
    long dd = writeSynchronously("stalled");
    awaitView("dd \\(%d\\)".formatted(dd), mount.toString());
    List<String> majority = mounted.nodes.nodes.names().subList(1, 3);
    try {
      for (String node : majority) {
        mounted.nodes.signal(node, "STOP");
      }
      awaitView("^dd \\(%d\\) has been in \\w+ for \\d+ s".formatted(dd), mount.toString());
      awaitView(mounted.nodes.nodes.address(majority.getFirst()) + " does not respond");
    } finally {
      for (String node : majority) {
        mounted.nodes.signal(node, "CONT");
      }
    }
  }

  @Test
  void aProgramsNameStaysText() throws Exception {
    String script = "$0 = \"caf\\xc3\\xa9\\e[2J\"; while (1) { opendir(D, $ARGV[0]); closedir(D) }";
    run("perl", "-e", script, mount.toString());
    assertThat(awaitView("café", mount.toString())).doesNotContain("\033");
  }

  @Test
  void itFollowsAReplacedProcessAndRefusesOtherDirectories() throws Exception {
    Path other = mounted.mount("other");
    ProcessHandle server = mounted.server(other);
    server.destroyForcibly();
    server.onExit().join();
    TestCluster.await(() -> mounted.nodes.run("top", other.toString(), "--count=1").code() == 0);
    server = mounted.server(other);
    MountedCluster.unmount(other);
    server.onExit().join();
    TestCluster.Run top = mounted.nodes.run("top", other.toString());
    assertThat(top.code()).isNotZero();
    assertThat(top.err()).contains(other + " is not a mount of this user");
  }
}
