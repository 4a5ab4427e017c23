package io.sandstore.devcluster;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * One etcd beside nodes on this machine, for profiles that cannot do without: Debian's package
 * {@code etcd-server}, or brew's {@code etcd}. It keeps its ports, so that nodes find it again.
 */
public final class LocalEtcd {

  private static final Duration START_LIMIT = Duration.ofSeconds(30);

  private final Path directory;
  private final String host;

  /**
   * @param directory where its data, log, ports and process id go
   * @param host address to listen on, of this machine
   */
  public LocalEtcd(Path directory, String host) {
    this.directory = directory;
    this.host = host;
  }

  /** Where nodes reach it. */
  public String endpoint() throws IOException {
    Path file = directory.resolve("endpoint");
    if (!Files.exists(file)) {
      Files.createDirectories(directory);
      Files.writeString(file, url(freePort()));
    }
    return Files.readString(file);
  }

  private String url(int port) {
    return "http://" + host + ":" + port;
  }

  private int freePort() throws IOException {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName(host))) {
      return socket.getLocalPort();
    }
  }

  /**
   * Starts it unless it runs, and returns when it listens.
   *
   * @throws IOException if it is not installed or does not start, with what to do
   */
  public void start() throws IOException {
    ProcessFile running = new ProcessFile(directory.resolve("pid"));
    if (running.process().isPresent()) {
      return;
    }
    String endpoint = endpoint();
    String peers = url(freePort()); // of which there are none
    while (peers.equals(endpoint)) { // The endpoint's port is still free too.
      peers = url(freePort());
    }
    Path log = directory.resolve("log");
    ProcessBuilder builder =
        new ProcessBuilder(
            List.of(
                "etcd",
                "--name=one",
                "--data-dir=" + directory.resolve("data"),
                "--listen-client-urls=" + endpoint,
                "--advertise-client-urls=" + endpoint,
                "--listen-peer-urls=" + peers,
                "--initial-advertise-peer-urls=" + peers,
                "--initial-cluster=one=" + peers));
    builder.redirectErrorStream(true);
    builder.redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
    Process process;
    try {
      process = builder.start();
    } catch (IOException e) {
      throw new IOException(
          "this profile needs etcd, which could not be run: install it (apt install "
              + "etcd-server, or brew install etcd), or set SANDSTORE_ETCD=http://host:port",
          e);
    }
    running.write(process.toHandle());
    awaitListening(process, URI.create(endpoint), log);
  }

  private static void awaitListening(Process process, URI endpoint, Path log) throws IOException {
    long end = System.nanoTime() + START_LIMIT.toNanos();
    while (true) {
      try (Socket socket = new Socket()) {
        socket.connect(new InetSocketAddress(endpoint.getHost(), endpoint.getPort()), 1000);
        return;
      } catch (IOException e) {
        if (!process.isAlive() || System.nanoTime() > end) {
          throw new IOException("etcd failed to start; see " + log, e);
        }
      }
      try {
        Thread.sleep(20);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("interrupted while waiting for etcd to start", e);
      }
    }
  }

  /** Removes its data, if there is any: another etcd's has no such endpoint beside it. */
  void wipe() throws IOException {
    if (Files.exists(directory.resolve("endpoint"))) {
      LocalCluster.wipe(directory);
    }
  }

  /** Ends it, if it runs; its data stays. */
  public void stop() throws IOException {
    new ProcessFile(directory.resolve("pid")).end(LocalCluster.ENDS_WITHIN);
  }
}
