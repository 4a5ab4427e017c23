package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Load;
import io.sandstore.bench.internal.load.LoadJob;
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
import java.util.Optional;
import java.util.TreeMap;

/** Nodes that are processes of this machine. */
final class LocalNodes implements Nodes {

  private static final Duration READY = Duration.ofSeconds(90);

  private final LocalCluster cluster;
  private final Disk disk;
  private final Optional<BuiltVersion> version;
  private boolean closed;

  LocalNodes(LocalCluster cluster, Disk disk) {
    this.disk = disk;
    this.cluster = cluster;
    this.version = Optional.empty();
  }

  /** Runs the nodes and the load of another version. */
  LocalNodes(LocalCluster cluster, Disk disk, BuiltVersion version) {
    this.disk = disk;
    this.cluster = cluster.withLauncher(version.launcher());
    this.version = Optional.of(version);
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
    LoadJob job = new LoadJob(plan.load(), disk.placement(processes), cluster.seeds(), "");
    if (version.isPresent()) {
      return version.get().load(job);
    }
    return Load.run(job.plan(), cluster.host(32), job.seeds(), Shell.HERE, job.placement());
  }

  @Override
  public void keep(Path directory) throws IOException {
    for (String name : cluster.names()) {
      if (Files.exists(cluster.log(name))) {
        Files.copy(cluster.log(name), directory.resolve(name + ".log"));
      }
    }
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
    BuiltVersion.loadProcess(disk).stop();
    cluster.stopAll();
  }
}
