package io.sandstore.cli.internal.local;

import io.sandstore.cli.internal.admin.MembershipProgress;
import io.sandstore.cli.internal.connection.Target;
import io.sandstore.client.SandstoreClient;
import io.sandstore.control.MemberView;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.replication.Profile;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Converts a running cluster to another profile, one node at a time. */
@Command(
    name = "change",
    description =
        "Convert a running raft or flash cluster to the profile large, in place and node by node. "
            + "It restarts the nodes of a local cluster; for any other, it names each node that "
            + "you have to restart. The change cannot be undone. After an interruption, run the "
            + "same command again. Needs the admin role. See docs/operations/scaling.md.")
public final class ProfileChangeCommand implements Callable<Integer> {

  private static final Path LOCAL = Path.of(".cluster");
  private static final Pattern REPLICAS_SUFFIX = Pattern.compile("-r[12]$");

  @Parameters(
      paramLabel = "PROFILE",
      description = "large, or a file with metadata = rocksdb and blocks = segments")
  String requested = "";

  @Option(
      names = "--dir",
      description =
          "directory of a local cluster (default: .cluster, unless another is the target)")
  @Nullable Path directory;

  @Option(
      names = "--no-wait",
      description = "restart no node, and return as soon as all may be restarted")
  boolean noWait;

  @Option(
      names = "--memory-added",
      description = "skip the check of memory, because the restart raises each node's limit")
  boolean memoryAdded;

  @Mixin final Target target = new Target();

  /** The local nodes listen on the next ports. Tests change it. */
  int basePort = 9070;

  @Override
  public Integer call() throws Exception {
    Profile.named(requested); // An unknown name needs no connection.
    Optional<Path> home = localDirectory();
    if (home.isPresent()) {
      return ClusterCommand.alone(home.get(), () -> changeLocal(home.get()));
    }
    target.where.announce();
    try (SandstoreClient client = target.connect()) {
      MembershipProgress progress = progress(client);
      Profile profile = Profile.named(prepare(client, progress));
      if (!noWait) {
        progress.await(view -> instruction(new ConversionOrder(view, profile.name())));
        finish(progress, profile);
      }
    }
    return 0;
  }

  private LocalCluster cluster(Path home, Map<String, String> environment) {
    return new LocalCluster(home.toAbsolutePath(), basePort, environment).withPages();
  }

  private Optional<Path> localDirectory() throws IOException {
    if (directory != null) {
      if (!cluster(directory, Map.of()).isRunning()) {
        throw new IllegalArgumentException(
            "no cluster is running in %s: start it first (sandstore cluster up)"
                .formatted(directory));
      }
      return Optional.of(directory);
    }
    if (target.seeds().equals(LocalCluster.SEEDS)) {
      Path checkout = Path.of(System.getProperty("sandstore.checkout", ""));
      for (Path home : List.of(LOCAL, checkout.resolve(LOCAL))) {
        if (cluster(home, Map.of()).isRunning()) {
          return Optional.of(home);
        }
      }
    }
    return Optional.empty();
  }

  private static MembershipProgress progress(SandstoreClient client) {
    return new MembershipProgress(client, Duration.ofSeconds(MembershipProgress.STALL_SECONDS));
  }

  /** Records the change, waits until all nodes know it, and returns the profile's name or file. */
  private String prepare(SandstoreClient client, MembershipProgress progress)
      throws IOException, InterruptedException {
    NodeStatus node = progress.current(Duration.ofSeconds(target.timeoutSeconds)).source();
    // A deployment that restarts the nodes itself uses the name that it gave.
    String name = noWait ? requested : withReplicasOf(node.getProfile());
    Profile profile = Profile.named(name);
    // Only its deployment can restart a node that an earlier attempt left down.
    boolean resumes = noWait && !node.getConversion().getTargetProfile().isEmpty();
    client.members().changeProfile(profile.name(), profile.line(), memoryAdded);
    progress.await(view -> new ConversionOrder(view, profile.name()).unprepared(resumes));
    System.out.println("all nodes may restart with profile " + profile.name() + ", one at a time");
    return name;
  }

  /** Turns {@code large} into {@code large-r1} for a cluster of {@code raft-r1}. */
  private String withReplicasOf(String running) {
    Matcher suffix = REPLICAS_SUFFIX.matcher(running);
    return requested.equals("large") && suffix.find() ? requested + suffix.group() : requested;
  }

  private static String instruction(ConversionOrder order) {
    return order.obstacle().isEmpty()
        ? order
            .next()
            .map(
                name ->
                    "next: set SANDSTORE_PROFILE to %s on %s, and restart that node"
                        .formatted(order.profile(), name))
            .orElse("")
        : order.obstacle();
  }

  private static void finish(MembershipProgress progress, Profile profile)
      throws IOException, InterruptedException {
    progress.await(view -> new ConversionOrder(view, profile.name()).blockFiles());
    System.out.println("the cluster runs profile " + profile.name());
  }

  private int changeLocal(Path home) throws IOException, InterruptedException {
    StartSettings settings = new StartSettings(home);
    Map<String, String> before = settings.all();
    String running = before.getOrDefault("SANDSTORE_PROFILE", "raft");
    String former = Profile.named(running).name();
    // An interrupted run may have stopped a node, and has then written the new settings already.
    LocalNodes.complete(cluster(home, before), running).startAll();
    try (SandstoreClient client = cluster(home, before).client()) {
      MembershipProgress progress = progress(client);
      String name = prepare(client, progress);
      if (noWait) {
        return 0;
      }
      Profile profile = Profile.named(name);
      Map<String, String> kept = new TreeMap<>(before);
      kept.remove(Profile.OPTIONS, Profile.named(running).ofNodes().get(Profile.OPTIONS));
      Map<String, String> environment = LocalNodes.environment(name, 0, kept);
      if (!former.equals(profile.name())) {
        settings.recordChange(former, environment.getOrDefault("SANDSTORE_PROFILE", name));
      }
      settings.write(environment);
      restartAll(cluster(home, environment), progress, profile);
      finish(progress, profile);
    }
    return 0;
  }

  private static void restartAll(LocalCluster cluster, MembershipProgress progress, Profile profile)
      throws IOException, InterruptedException {
    while (true) {
      MemberView view;
      try {
        view = progress.await(now -> obstacle(cluster, new ConversionOrder(now, profile.name())));
      } catch (UncheckedIOException e) {
        throw e.getCause();
      }
      Optional<String> next = new ConversionOrder(view, profile.name()).next();
      if (next.isEmpty()) {
        return;
      }
      System.out.println("converting " + next.get());
      cluster.stop(next.get());
      cluster.start(next.get());
    }
  }

  /** Fails if a node has exited, since nothing would start it again. */
  private static String obstacle(LocalCluster cluster, ConversionOrder order) {
    try {
      for (String name : cluster.names()) {
        if (cluster.process(name).isEmpty()) {
          throw new IOException(
              "%s has exited: see %s, then run the same command again"
                  .formatted(name, cluster.log(name)));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return order.obstacle();
  }
}
