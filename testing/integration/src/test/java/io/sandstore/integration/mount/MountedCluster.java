package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.SystemCalls.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.cli.InProcess;
import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * A cluster of three processes and what mounts it. Whatever a test did or left undone, {@link
 * #close} takes away the mounts, the processes that serve them and the nodes.
 */
final class MountedCluster implements AutoCloseable {

  private static final int MNT_FORCE = 1;
  private static final int MNT_DETACH = 2;
  private static final Duration ENDS_WITHIN = Duration.ofSeconds(10);

  private final Path directory;
  private final Map<Path, Long> keepers = new HashMap<>();
  final TestCluster nodes;

  /** Skips the tests where the machine does not let this process mount anything. */
  static void assumeMountsAreAllowed(Path directory) throws IOException {
    assumeTrue(System.getProperty("os.name").equals("Linux"), "mounts are Linux's");
    assumeTrue(call("geteuid") == 0, "to mount takes root");
    long fd = call("open", "/dev/fuse", SystemCalls.O_RDWR, 0);
    assumeTrue(fd >= 0, "/dev/fuse cannot be opened: error " + -fd);
    try {
      String at = Files.createDirectories(directory.resolve("probe")).toString();
      String data = "fd=%d,rootmode=40000,user_id=0,group_id=0".formatted(fd);
      long result = call("mount", "probe", at, "fuse.sandstore", 0L, data);
      if (result < 0) {
        abort("this machine does not let root mount: error " + -result);
      }
      assertThat(call("umount2", at, MNT_DETACH)).isZero();
    } finally {
      call("close", (int) fd);
    }
  }

  MountedCluster(Path directory) throws Exception {
    this(directory, TestCluster.locked(directory.resolve("cluster")));
  }

  MountedCluster(Path directory, TestCluster nodes) {
    this.directory = directory;
    this.nodes = nodes;
  }

  /** Mounts it with processes of its own, which log to NAME.log. */
  Path mount(String name, String... options) throws IOException {
    Path at = Files.createDirectories(directory.resolve(name));
    keepers.putIfAbsent(at, 0L);
    List<String> words = new ArrayList<>(List.of("mount", at.toString()));
    words.addAll(List.of(options));
    words.addAll(List.of("--log", log(name).toString()));
    TestCluster.Run run = nodes.run(words.toArray(String[]::new));
    assertThat(run.code()).as(run.err()).isZero();
    keepers.put(at, Long.parseLong(run.out().replaceAll("(?s).* process (\\d+),.*", "$1")));
    return at;
  }

  /** Returns the number of client requests so far whose operation starts with a pattern. */
  long requests(String operations) throws IOException {
    Predicate<String> matches = Pattern.compile("=\"(%s)".formatted(operations)).asPredicate();
    long sum = 0;
    for (String node : nodes.nodes.names()) {
      URI metrics = URI.create(nodes.nodes.dashboard(node).replace("/ui", "/metrics"));
      try (InputStream in = metrics.toURL().openStream()) {
        sum +=
            new String(in.readAllBytes(), StandardCharsets.UTF_8)
                .lines()
                .filter(line -> line.startsWith("sandstore_request_duration_seconds_count"))
                .filter(
                    line -> line.contains("origin=\"client\"") && !line.contains("retain_orphans"))
                .filter(matches)
                .mapToLong(line -> Long.parseLong(line.substring(line.lastIndexOf(' ') + 1)))
                .sum();
      }
    }
    return sum;
  }

  Path log(String name) {
    return directory.resolve(name + ".log");
  }

  static void unmount(Path at, String... options) {
    assertThat(umount(at, options)).isZero();
  }

  /** How the command ends. */
  static int umount(Path at, String... options) {
    List<String> words = new ArrayList<>(List.of("umount", at.toString()));
    words.addAll(List.of(options));
    String[] all = words.toArray(String[]::new);
    return InProcess.commandLine(all).execute(all);
  }

  /** The process that has the one that serves replaced. */
  ProcessHandle keeper(Path at) {
    return ProcessHandle.of(keepers.get(at)).orElseThrow();
  }

  /** The process that serves a mount now; waits until there is one. */
  ProcessHandle server(Path at) throws InterruptedException {
    while (true) {
      Optional<ProcessHandle> server =
          keeper(at).children().filter(child -> isServer(child)).findFirst();
      if (server.isPresent()) {
        return server.get();
      }
      Thread.sleep(5);
    }
  }

  private static boolean isServer(ProcessHandle process) {
    return process.info().command().orElse("").endsWith("java");
  }

  /** Ends it as if there had been no keeper. */
  void killAll(Path at) throws Exception {
    ProcessHandle keeper = keeper(at);
    ProcessHandle server = server(at);
    keeper.destroyForcibly();
    keeper.onExit().get(ENDS_WITHIN.toSeconds(), TimeUnit.SECONDS);
    server.destroyForcibly();
    server.onExit().get(ENDS_WITHIN.toSeconds(), TimeUnit.SECONDS);
  }

  /** Takes a mount and its process away by force: what waits for it fails. */
  private void remove(Path at, long pid) throws Exception {
    while (call("umount2", at.toString(), MNT_FORCE | MNT_DETACH) == 0) {
      // One may lie on top of another.
    }
    ProcessHandle keeper = pid > 0 ? ProcessHandle.of(pid).orElse(null) : null;
    if (keeper != null) {
      List<ProcessHandle> all = new ArrayList<>(List.of(keeper));
      keeper.children().forEach(all::add);
      for (ProcessHandle process : all) { // who would replace the others first
        process.destroyForcibly();
        process.onExit().get(ENDS_WITHIN.toSeconds(), TimeUnit.SECONDS);
      }
    }
  }

  /** All mounts but those, for instance what a failed test left. */
  void removeAllBut(List<Path> kept) throws Exception {
    for (Path at : List.copyOf(keepers.keySet())) {
      if (!kept.contains(at)) {
        remove(at, keepers.remove(at));
      }
    }
  }

  @Override
  public void close() throws Exception {
    try {
      removeAllBut(List.of());
    } finally {
      nodes.close();
    }
  }
}
