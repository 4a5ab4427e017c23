package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Load;
import io.sandstore.bench.internal.load.LoadResult;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.devcluster.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Nodes that are processes of this machine. */
final class LocalNodes implements Nodes {

  private static final Duration READY = Duration.ofSeconds(90);

  private final LocalCluster cluster;
  private final Disk disk;
  private boolean closed;

  LocalNodes(LocalCluster cluster, Disk disk) {
    this.disk = disk;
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
  public LoadResult load(Plan plan) throws IOException, InterruptedException {
    Map<String, Long> processes = new TreeMap<>();
    for (String name : cluster.names()) {
      processes.put(
          name,
          cluster
              .process(name)
              .orElseThrow(() -> new IOException(name + " is no longer running"))
              .pid());
    }
    return Load.run(
        plan.load(), cluster.host(32), cluster.seeds(), Shell.HERE, disk.placement(processes));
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
