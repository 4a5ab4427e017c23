package io.sandstore.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.etcd.EtcdClient;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** A real etcd of one member, as the package {@code etcd-server} (or {@code brew}) brings it. */
final class Etcd implements AutoCloseable {

  private final Path directory;
  private final String endpoint;
  private final String peer;
  private final Optional<Path> certificates;
  private Optional<Process> process = Optional.empty();

  Etcd(Path directory) throws IOException {
    this(directory, Optional.empty());
  }

  Etcd(Path directory, Optional<Path> certificates) throws IOException {
    this.directory = directory;
    this.certificates = certificates;
    // Both are open at once, or the kernel could choose the same port twice.
    try (ServerSocket clients = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        ServerSocket peers = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String prefix = certificates.isPresent() ? "https://localhost:" : "http://127.0.0.1:";
      this.endpoint = prefix + clients.getLocalPort();
      this.peer = "http://127.0.0.1:" + peers.getLocalPort();
    }
  }

  String endpoint() {
    return endpoint;
  }

  void start() throws Exception {
    List<String> command =
        new ArrayList<>(
            List.of(
                "etcd",
                "--name=one",
                "--data-dir=" + directory,
                "--listen-client-urls=" + endpoint,
                "--advertise-client-urls=" + endpoint,
                "--listen-peer-urls=" + peer,
                "--initial-advertise-peer-urls=" + peer,
                "--initial-cluster=one=" + peer));
    certificates.ifPresent(
        own ->
            command.addAll(
                List.of(
                    "--client-cert-auth",
                    "--cert-file=" + own.resolve("cert.pem"),
                    "--key-file=" + own.resolve("key.pem"),
                    "--trusted-ca-file=" + own.resolve("ca.pem"))));
    Path log = directory.resolveSibling("etcd.log");
    try {
      process =
          Optional.of(
              new ProcessBuilder(command)
                  .redirectErrorStream(true)
                  .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
                  .start());
    } catch (IOException e) {
      throw new AssertionError("install etcd: apt install etcd-server, or brew install etcd", e);
    }
    try (EtcdClient client =
        new EtcdClient(List.of(endpoint), certificates.orElse(directory), Duration.ofSeconds(2))) {
      long end = System.nanoTime() + Duration.ofSeconds(60).toNanos();
      while (true) {
        try {
          client.get("/");
          return;
        } catch (IOException e) {
          assertThat(System.nanoTime()).as(Files.readString(log)).isLessThan(end);
          Thread.sleep(50);
        }
      }
    }
  }

  void kill() {
    process.ifPresent(running -> running.destroyForcibly().onExit().join());
    process = Optional.empty();
  }

  void wipe() throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  @Override
  public void close() {
    kill();
  }
}
