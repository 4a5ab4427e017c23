package io.sandstore.experiment;

import io.sandstore.client.SandstoreClient;
import io.sandstore.testkit.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Nodes that are processes of this machine. */
final class LocalNodes implements Nodes {

  private static final Duration READY = Duration.ofSeconds(90);

  private final LocalCluster cluster;
  private boolean closed;

  LocalNodes(LocalCluster cluster) {
    this.cluster = cluster;
  }

  @Override
  public void start() throws IOException, InterruptedException {
    synchronized (this) {
      if (closed) {
        throw new IOException("interrupted");
      }
      cluster.startAll();
    }
    cluster.awaitPrimary(cluster.names().size(), READY);
  }

  @Override
  public SandstoreClient client() {
    return cluster.client();
  }

  @Override
  public Duration processorTime() throws IOException {
    Duration sum = Duration.ZERO;
    for (String name : cluster.names()) {
      Optional<Duration> time =
          cluster.process(name).flatMap(node -> node.info().totalCpuDuration());
      sum = sum.plus(time.orElse(Duration.ZERO));
    }
    return sum;
  }

  @Override
  public long primaryProcess() throws IOException, InterruptedException {
    String primary = cluster.awaitPrimary(cluster.names().size(), READY);
    return cluster
        .process(primary)
        .orElseThrow(() -> new IOException(primary + " is no longer running"))
        .pid();
  }

  @Override
  public List<String> lastWords() throws IOException {
    List<String> words = new ArrayList<>();
    for (String name : cluster.names()) {
      Path file = cluster.log(name);
      List<String> log = Files.exists(file) ? Files.readAllLines(file) : List.of();
      if (!log.isEmpty()) {
        words.add(name + " last logged: " + log.getLast());
      }
    }
    return words;
  }

  @Override
  public synchronized void close() throws IOException {
    closed = true;
    cluster.stopAll();
  }
}
