package io.sandstore.compare;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** A GlusterFS volume of three replicas, under a glusterd with a configuration of its own. */
final class GlusterContender extends DirectoryContender {

  /** Of the loopback device, but not 127.0.0.1, which is refused for bricks. */
  private static final String HOST = "127.1.1.1";

  /** Where bricks look for their glusterd. */
  private static final int PORT = 24007;

  /** Before a command: runs it by a script, among mounts that nobody else sees. */
  private static final String APART = "unshare --mount --propagation slave sh -ec %s sh ";

  /** Whatever they are told, glusterd and gluster write to two places of the system. */
  private static final String HIDE_SYSTEM =
      """
      for place in /var/lib/glusterd /run/gluster; do
        mount -t tmpfs -o X-mount.mkdir none $place
      done
      exec "$@"
      """;

  /** What answers without asking a brick. Write-behind stays: fsync empties it, as it does ours. */
  private static final List<String> CACHES = List.of("quick-read", "stat-prefetch", "open-behind");

  private static final String FRESH =
      " --attribute-timeout=0 --entry-timeout=0 --direct-io-mode=enable";

  private final boolean cached;

  GlusterContender(boolean cached) {
    this.cached = cached;
  }

  @Override
  public String guarantees() {
    return "FUSE, replica 3, bricks on ext4 on loop devices: fsync forces on all that are up, a "
        + "majority at least; "
        + (cached
            ? "default caches: names, attributes and bytes up to 1 s old"
            : "reads ask the bricks (%s off;%s)".formatted(String.join(", ", CACHES), FRESH));
  }

  @Override
  public void requireMachine() throws IOException {
    Rig.requireRoot();
    Rig.requireInstalled("glusterfs-server", "glusterd", "gluster", "glusterfs");
    try {
      new ServerSocket(PORT, 1, InetAddress.getByName(HOST)).close();
    } catch (BindException e) {
      throw new IOException(
          "another glusterd has port " + PORT + "; if nobody needs it: systemctl stop glusterd", e);
    }
  }

  @Override
  Path mount(Rig rig) throws IOException, InterruptedException {
    StringBuilder create = new StringBuilder("create compare replica " + COPIES);
    Object[] bricks = new Object[COPIES];
    for (int i = 0; i < COPIES; i++) {
      create.append(" " + HOST + ":%s");
      bricks[i] = rig.ext4("disk-" + i).resolve("brick");
    }
    Path configuration = rig.path("glusterd.vol");
    Files.writeString(configuration, configuration(rig.path("")));
    Path pids = rig.path("run");
    rig.setUp(() -> Files.createDirectory(pids), () -> stopBricks(pids));
    rig.daemon(
        "glusterd",
        APART + "glusterd --no-daemon --log-file=- --volfile=%s",
        HIDE_SYSTEM,
        configuration);
    rig.await(() -> volume(rig, "list"));
    volume(rig, create + " force", bricks); // by force: all are on one host
    volume(rig, "set compare cluster.quorum-type auto");
    if (!cached) {
      for (String cache : CACHES) {
        volume(rig, "set compare performance.%s off", cache);
      }
    }
    volume(rig, "start compare");
    Path mounted =
        rig.fuse(
            "glusterfs --no-daemon --log-file=- --volfile-id=compare --volfile-server=%s"
                + (cached ? "" : FRESH),
            HOST);
    // It would serve with two bricks as well, and write less.
    Path state = mounted.resolve(".meta/graphs/active/compare-replicate-0/private");
    for (int i = 0; i < COPIES; i++) {
      rig.awaitAnswer("child_up[" + i + "] = 1", "cat %s", state);
    }
    return mounted;
  }

  private static void volume(Rig rig, String command, Object... values) throws IOException {
    rig.run(
        APART + "gluster --mode=script --log-file=/dev/null --glusterd-sock=%s volume " + command,
        Stream.concat(Stream.of(HIDE_SYSTEM, rig.path("socket")), Stream.of(values)).toArray());
  }

  /** Bricks and the healer detach themselves from glusterd, and stay when it ends. */
  private static void stopBricks(Path pids) throws IOException {
    try (Stream<Path> all = Files.walk(pids)) {
      for (Path file : all.filter(path -> path.toString().endsWith(".pid")).toList()) {
        for (String pid : Files.readAllLines(file)) {
          ProcessHandle.of(Long.parseLong(pid))
              .filter(process -> process.info().commandLine().orElse("").contains(pids.toString()))
              .ifPresent(Rig::stop);
        }
      }
    }
  }

  private static String configuration(Path directory) {
    return """
      volume management
        type mgmt/glusterd
        option working-directory %1$s/state
        option run-directory %1$s/run
        option cluster-test-mode %1$s/logs
        option glusterd-sockfile %1$s/socket
        option transport-type socket
        option transport.socket.bind-address %2$s
        option transport.socket.listen-port %3$d
      end-volume
      """
        .formatted(directory, HOST, PORT);
  }
}
