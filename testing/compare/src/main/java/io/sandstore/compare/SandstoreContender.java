package io.sandstore.compare;

import io.sandstore.bench.Bench;
import io.sandstore.bench.SandstoreSubject;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Three nodes as 'make up' starts them. */
final class SandstoreContender implements Contender {

  private static final int BASE_PORT = 9270;
  private final String profile;
  private final Map<String, String> environment;
  private final boolean tls;
  private Optional<LocalCluster> cluster = Optional.empty();

  /**
   * @param profile of the nodes, or its file
   * @param more variables of the nodes
   */
  SandstoreContender(String profile, Map<String, String> more) {
    this(profile, more, false);
  }

  SandstoreContender(String profile, Map<String, String> more, boolean tls) {
    this.profile = profile;
    this.tls = tls;
    environment = new HashMap<>(more);
    environment.putAll(Profile.localEnvironment(profile, Map.of("SANDSTORE_RESERVE_MB", "128")));
  }

  @Override
  public String guarantees() {
    String transport = tls ? "TLS and local sockets" : "no TLS";
    return Profile.named(profile).survivesRestart()
        ? "metadata and data forced on a majority of three (data: on all that answer in time) "
            + "before the acknowledgement; reads linearizable; "
            + transport
        : "metadata and data in the memory of all members before the acknowledgement; reads "
            + "linearizable; gone when all processes are; "
            + transport;
  }

  @Override
  public void requireMachine() throws IOException {
    if (Profile.named(profile).needsViews()) {
      Rig.requireInstalled("etcd-server", "etcd");
    }
  }

  @Override
  public Set<Bench.Phase> phases() {
    return EnumSet.allOf(Bench.Phase.class);
  }

  /** The nodes, not yet started. */
  LocalCluster cluster(Path directory) {
    return new LocalCluster(directory, BASE_PORT, environment)
        .withEtcd(Profile.named(profile).needsViews());
  }

  @Override
  public void start(Path directory) throws IOException, InterruptedException {
    LocalCluster started = cluster(directory);
    cluster = Optional.of(started);
    if (tls) {
      Files.createDirectories(directory);
      started.secure();
    }
    started.startAll();
    started.awaitPrimary(3, Duration.ofSeconds(60));
  }

  @Override
  public Bench.Subject connect(int blockBytes) throws IOException {
    SandstoreClient client = cluster.orElseThrow().client();
    SandstoreSubject subject = new SandstoreSubject(client, blockBytes);
    return new Bench.Subject() {
      @Override
      public void prepare(Bench.Phase phase) throws IOException {
        subject.prepare(phase);
      }

      @Override
      public Bench.Operation operation(Bench.Phase phase) throws IOException {
        return subject.operation(phase);
      }

      @Override
      public void close() throws IOException {
        client.close(); // all of it is wiped with the cluster
      }
    };
  }

  @Override
  public void close() throws IOException {
    if (cluster.isPresent()) {
      cluster.get().stopAll();
      cluster.get().wipe();
    }
  }
}
