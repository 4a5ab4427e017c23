package io.sandstore.cli.internal.training;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.host.internal.Platform;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.host.jvm.PrivateFiles;
import io.sandstore.mount.MountPoint;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Three nodes with TLS, a gateway and a mount on loopback. They share one JVM, because an AOT cache
 * is recorded from one process.
 *
 * @param ports those of the nodes, of their HTTP endpoints and of the gateway
 */
public record TrainingCluster(Path directory, List<Integer> ports) {

  static final String ACCESS_KEY = "training";
  static final String BUCKET = "training";

  /** For one request. A failure fails the image's build, which may be emulated on a busy laptop. */
  static final Duration PATIENCE = Duration.ofMinutes(5);

  private static final int NODES = 3;

  /** Chooses free ports, and creates the certificates, the gateway's key and the mount point. */
  static TrainingCluster prepare(Path directory, boolean withMount) throws IOException {
    List<ServerSocket> sockets = new ArrayList<>();
    try {
      while (sockets.size() < 2 * NODES + 1) {
        sockets.add(new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1")));
      }
      var cluster =
          new TrainingCluster(directory, sockets.stream().map(ServerSocket::getLocalPort).toList());
      PrivateFiles.open(cluster.keys()).close();
      Files.writeString(cluster.keys(), ACCESS_KEY + " " + UUID.randomUUID());
      if (withMount && Platform.usesLinuxInterfaces()) { // A build must not mount NFS on a Mac.
        Files.createDirectory(directory.resolve("mount"));
      }
      Authority authority = Authority.create(cluster.certificates(""), "training");
      for (int i = 0; i < NODES; i++) {
        authority.issue(Role.NODE, "node-" + i);
      }
      authority.issue(Role.ADMIN, "client");
      return cluster;
    } finally {
      for (ServerSocket socket : sockets) {
        socket.close();
      }
    }
  }

  /** Returns the cluster with these {@link #arguments}. */
  public static TrainingCluster of(Path directory, String ports) {
    return new TrainingCluster(
        directory, Stream.of(ports.split(",")).map(Integer::valueOf).toList());
  }

  List<String> arguments() {
    return List.of(
        directory.toString(), ports.stream().map(String::valueOf).collect(Collectors.joining(",")));
  }

  private String address(int index) {
    return "127.0.0.1:" + ports.get(index);
  }

  private String seeds() {
    return IntStream.range(0, NODES).mapToObj(this::address).collect(Collectors.joining(","));
  }

  String dashboard() {
    return address(NODES);
  }

  String gateway() {
    return address(2 * NODES);
  }

  private Path certificates(String name) {
    return directory.resolve("certs").resolve(name);
  }

  private Path keys() {
    return directory.resolve("s3.keys");
  }

  String secret() throws IOException {
    return Files.readString(keys()).substring(ACCESS_KEY.length() + 1);
  }

  MountPoint mountPoint() throws IOException {
    return MountPoint.of(directory.resolve("mount"));
  }

  /** Returns the file that exists once the cluster serves requests. */
  Path ready() {
    return directory.resolve("ready");
  }

  /** Returns a command with the options that connect it to this cluster. */
  List<String> client(String... words) {
    Stream<String> timeout = Stream.of("--timeout=" + PATIENCE.toSeconds());
    return Stream.concat(connected(words).stream(), timeout).toList();
  }

  private List<String> connected(String... words) {
    return Stream.concat(
            Stream.of(words),
            Stream.of("--target", seeds(), "--certs", certificates("client").toString()))
        .toList();
  }

  /** Runs the servers until standard input ends, which it also does if the parent is killed. */
  public void serve(Consumer<List<String>> commands) throws IOException, InterruptedException {
    List<Thread> servers = new ArrayList<>();
    for (int i = 0; i < NODES; i++) {
      servers.add(start(commands, List.of("node", "--config", writeSettings(i).toString())));
    }
    for (int port : ports.subList(0, 2 * NODES)) {
      awaitListener(port, servers);
    }
    Optional<Certificates> own = Optional.of(new Certificates(certificates("client")));
    ClientConfig config = ClientConfig.of(seeds()).withTimeout(PATIENCE);
    try (var client = new SandstoreClient(JvmHost.create(4, Telemetry.NONE, own), config)) {
      client.mkdir("/" + BUCKET, 0777);
    }
    servers.add(
        start(commands, connected("s3", "--listen", gateway(), "--keys", keys().toString())));
    awaitListener(ports.getLast(), servers);
    MountPoint point = mountPoint();
    // The command fails without FUSE or a mount point, and the training continues without it.
    Thread mount = start(commands, client("mount", "--foreground", point.directory().toString()));
    while (mount.isAlive() && !isMounted()) {
      Thread.sleep(Duration.ofMillis(50));
    }
    trainMcp(commands);
    Files.createFile(ready());
    System.in.transferTo(OutputStream.nullOutputStream());
    unmount();
  }

  private static void awaitListener(int port, List<Thread> servers)
      throws IOException, InterruptedException {
    while (servers.stream().allMatch(Thread::isAlive)) {
      try {
        new Socket(InetAddress.ofLiteral("127.0.0.1"), port).close();
        return;
      } catch (ConnectException _) {
        Thread.sleep(Duration.ofMillis(50));
      }
    }
    throw new IOException("a node or the gateway did not start");
  }

  private void trainMcp(Consumer<List<String>> commands) {
    String requests =
        """
        {"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-11-25","capabilities":{},"clientInfo":{"name":"build","version":"1"}}}
        {"jsonrpc":"2.0","id":2,"method":"tools/list","params":{}}
        {"jsonrpc":"2.0","id":3,"method":"tools/call","params":{"name":"read"}}
        {"jsonrpc":"2.0","id":4,"method":"server/discover","params":{"_meta":{"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}}}}
        """;
    InputStream original = System.in;
    System.setIn(new ByteArrayInputStream(requests.getBytes(StandardCharsets.UTF_8)));
    commands.accept(client("mcp", "--allow-write"));
    System.setIn(original);
  }

  boolean isMounted() throws IOException {
    return Platform.usesLinuxInterfaces() && mountPoint().mounted().isPresent();
  }

  void unmount() throws IOException {
    if (isMounted()) {
      mountPoint().unmount(true, false);
    }
  }

  private static Thread start(Consumer<List<String>> commands, List<String> words) {
    return Thread.ofPlatform().name(words.getFirst()).start(() -> commands.accept(words));
  }

  private Path writeSettings(int node) throws IOException {
    String name = "node-" + node;
    String members =
        IntStream.range(0, NODES)
            .mapToObj(i -> "node-" + i + "=" + address(i))
            .collect(Collectors.joining(","));
    return Files.write(
        directory.resolve(name + ".env"),
        List.of(
            "SANDSTORE_NAME=" + name,
            "SANDSTORE_MEMBERS=" + members,
            "SANDSTORE_LISTEN=" + address(node),
            "SANDSTORE_HTTP=" + address(NODES + node),
            "SANDSTORE_DATA_DIR=" + name,
            "SANDSTORE_CERTS=certs/" + name,
            // One node has a Unix socket, so that both the local and the TLS path are recorded.
            "SANDSTORE_SOCKET_DIR=" + (node == 0 ? "sockets" : ""),
            "SANDSTORE_RESERVE_MB=128"));
  }
}
