package io.sandstore.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * Three nodes with TLS and an S3 gateway on loopback, from which the generators read what only a
 * running product can report. Not thread-safe: commands run in this JVM and replace its streams.
 */
public final class SampleCluster implements AutoCloseable {

  /** The outcome of a command. */
  record Result(int code, String out, String err) {}

  /** The gateway's access key and secret, valid only for the life of this cluster. */
  final String accessKey = "sample " + UUID.randomUUID();

  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final int PORTS = 14;
  private static final int GATEWAY_PORT_OFFSET = 5;

  private final Path directory;
  private final int basePort;
  private final LocalCluster nodes;
  private final LocalServer gateway;
  private final List<Process> processes = new ArrayList<>();
  private final HttpClient http = HttpClient.newHttpClient();

  private SampleCluster() throws IOException {
    directory = Files.createTempDirectory("sandstore-sample");
    basePort = freePorts();
    nodes =
        new LocalCluster(directory, basePort, Map.of("SANDSTORE_RESERVE_MB", "128"))
            .withPages()
            .withOptions("-XX:TieredStopAtLevel=1");
    Map<String, String> keys = Map.of("SANDSTORE_S3_KEYS", accessKey);
    gateway = LocalServer.gateway(directory, words -> builder(keys, words.toArray(String[]::new)));
  }

  /** Starts the processes and returns once the nodes are ready and know the gateway. */
  public static SampleCluster start() throws IOException, InterruptedException {
    SampleCluster cluster = new SampleCluster();
    try {
      cluster.startProcesses();
      return cluster;
    } catch (IOException | InterruptedException | RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  private void startProcesses() throws IOException, InterruptedException {
    nodes.secure();
    nodes.startAll();
    nodes.awaitPrimary(nodes.names().size(), TIMEOUT);
    gateway.start(List.of("--listen", gateway().getAuthority()));
    gateway.awaitReady(TIMEOUT);
    long end = System.nanoTime() + TIMEOUT.toNanos();
    try (SandstoreClient client = client()) {
      while (client.status().getNodesList().stream()
          .allMatch(node -> node.getStatus().getDoorsCount() == 0)) {
        if (System.nanoTime() - end > 0) {
          throw new IOException("no node lists the gateway: " + Files.readString(gateway.log()));
        }
        Thread.sleep(100);
      }
    }
    status(gateway().resolve("/bucket")); // Request metrics appear with the first request.
  }

  private static int freePorts() throws IOException {
    return IntStream.generate(() -> ThreadLocalRandom.current().nextInt(29_800, 32_000))
        .limit(100)
        .filter(base -> IntStream.range(base, base + PORTS).allMatch(SampleCluster::isFree))
        .findFirst()
        .orElseThrow(() -> new IOException("no " + PORTS + " consecutive free ports on loopback"));
  }

  private static boolean isFree(int port) {
    try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      return socket.isBound();
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns a path in the cluster's temporary directory. */
  Path file(String name) {
    return directory.resolve(name);
  }

  Path certificates() {
    return LocalCluster.certificates(directory);
  }

  String adminCertificate() {
    return LocalCluster.clientCertificates(directory).orElseThrow().toString();
  }

  /** Returns the variables with which a client reaches the cluster as an admin. */
  public Map<String, String> clientEnvironment() {
    return Map.of("SANDSTORE_SEEDS", nodes.seeds(), "SANDSTORE_CERTS", adminCertificate());
  }

  SandstoreClient client() {
    return nodes.client();
  }

  /** Returns the HTTP address of each node. */
  List<URI> nodes() {
    return nodes.names().stream().map(n -> URI.create(nodes.dashboard(n)).resolve("/")).toList();
  }

  URI gateway() {
    return URI.create("http://127.0.0.1:" + (basePort + GATEWAY_PORT_OFFSET) + "/");
  }

  /** Returns the status code of a GET without reading the body, which may be an endless stream. */
  int status(URI page) throws IOException, InterruptedException {
    HttpResponse<InputStream> response = http.send(get(page), BodyHandlers.ofInputStream());
    response.body().close();
    return response.statusCode();
  }

  String body(URI page) throws IOException, InterruptedException {
    return http.send(get(page), BodyHandlers.ofString()).body();
  }

  private static HttpRequest get(URI page) {
    return HttpRequest.newBuilder(page).timeout(TIMEOUT).build();
  }

  /** Runs a command against this cluster as an admin. */
  Result run(String... words) {
    List<String> all = new ArrayList<>(List.of(words));
    all.addAll(List.of("--target", nodes.seeds(), "--certs", adminCertificate()));
    return runLocally(all.toArray(String[]::new));
  }

  /** Runs a command in its own JVM, with this cluster's gateway as the other S3 store. */
  Result runWithOrigin(String... words) throws IOException {
    String[] key = accessKey.split(" ");
    Map<String, String> origin =
        Map.of(
            "AWS_ENDPOINT_URL_S3",
            gateway().toString(),
            "AWS_ACCESS_KEY_ID",
            key[0],
            "AWS_SECRET_ACCESS_KEY",
            key[1],
            "AWS_SESSION_TOKEN",
            "");
    return runToEnd(builder(origin, words));
  }

  /** Runs a command in its own JVM, with a context file in this cluster's directory. */
  Result runWithContexts(String... words) throws IOException {
    return runToEnd(builder(Map.of("SANDSTORECONFIG", file("contexts").toString()), words));
  }

  /** Runs a command in its own JVM, with the given standard input. */
  Result runWithInput(String input, String... words) throws IOException {
    Path file = Files.writeString(file("in"), input);
    return runToEnd(builder(Map.of(), words).redirectInput(file.toFile()));
  }

  private Result runToEnd(ProcessBuilder builder) throws IOException {
    Process process =
        builder.redirectOutput(file("out").toFile()).redirectError(file("err").toFile()).start();
    processes.add(process);
    int code = process.onExit().orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS).join().exitValue();
    return new Result(code, Files.readString(file("out")), Files.readString(file("err")));
  }

  /** Runs a command that needs no cluster. */
  static Result runLocally(String... words) {
    PrintStream realOut = System.out;
    PrintStream realErr = System.err;
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    try {
      System.setOut(new PrintStream(out, true, UTF_8));
      System.setErr(new PrintStream(err, true, UTF_8));
      int code = Main.commandLine(words).execute(words);
      return new Result(code, out.toString(UTF_8), err.toString(UTF_8));
    } finally {
      System.setOut(realOut);
      System.setErr(realErr);
    }
  }

  /**
   * Starts a command in a JVM of its own. It finds the cluster and the admin's certificate through
   * its environment, to which {@code variables} are added.
   */
  Process spawn(Map<String, String> variables, String... words) throws IOException {
    processes.add(
        builder(variables, words)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(file("log").toFile()))
            .start());
    return processes.getLast();
  }

  private ProcessBuilder builder(Map<String, String> variables, String... words) {
    List<String> command = new ArrayList<>(LocalCluster.command("-XX:TieredStopAtLevel=1"));
    command.removeLast(); // "node"
    command.addAll(List.of(words));
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(name -> name.startsWith("SANDSTORE_"));
    builder.environment().putAll(clientEnvironment());
    builder.environment().putAll(variables);
    return builder;
  }

  /** Kills the processes and deletes their files. */
  @Override
  public void close() throws IOException {
    http.shutdownNow();
    gateway.kill();
    processes.stream()
        .filter(Process::isAlive)
        .forEach(process -> process.destroyForcibly().onExit().join());
    for (String name : nodes.names()) {
      nodes.kill(name);
    }
    LocalCluster.wipe(directory);
  }
}
