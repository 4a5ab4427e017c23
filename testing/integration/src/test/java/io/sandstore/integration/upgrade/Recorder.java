package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.upgrade.Recording.Role;
import io.sandstore.wire.NodeStatus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Runs clusters of released versions, kills them under load, and saves them as fixtures. {@code
 * testing/record-clusters.sh} starts it. Only the old release's own programs touch the data: this
 * build only queries the status.
 */
final class Recorder {

  private enum Option {
    /** Every node has a log snapshot. Otherwise, its log starts with the first entry. */
    LOG_SNAPSHOT,
    /** The release's S3 gateway and CSI controller store data, as far as it has them. */
    SERVICES,
    /** The level rises after the upgrade. */
    FINALIZED
  }

  /**
   * How one recording is created.
   *
   * @param founder the release that creates the cluster and writes what is listed
   * @param release the release that runs when the cluster is backed up and killed
   */
  private record Plan(
      String name, String profile, String founder, String release, Set<Option> options) {}

  private static final int BACKUP_LEVEL = 8;

  /** Add each new release. A plan whose fixture exists is not run again. */
  private static final List<Plan> PLANS =
      List.of(
          fresh("0.1.0", "raft", Option.LOG_SNAPSHOT),
          fresh("0.2.0", "raft", Option.SERVICES),
          fresh("0.2.0", "flash", Option.LOG_SNAPSHOT),
          upgraded("0.1.0", "0.2.0", "raft", "level-0", Option.LOG_SNAPSHOT),
          fresh("0.3.0", "raft", Option.LOG_SNAPSHOT, Option.SERVICES),
          fresh("0.3.0", "flash"),
          fresh("0.3.0", "large", Option.LOG_SNAPSHOT),
          fresh("0.4.0", "raft", Option.LOG_SNAPSHOT),
          fresh("0.4.0", "flash", Option.SERVICES),
          fresh("0.4.0", "large", Option.LOG_SNAPSHOT),
          fresh("0.5.0", "raft"),
          fresh("0.5.0", "flash", Option.LOG_SNAPSHOT),
          fresh("0.5.0", "large", Option.LOG_SNAPSHOT, Option.SERVICES),
          upgraded("0.4.0", "0.5.0", "large", "level-11"),
          upgraded("0.1.0", "0.5.0", "raft", "from-0.1.0", Option.FINALIZED));

  private final Plan plan;
  private final Path directory;
  private final MixedCluster cluster;

  private Recorder(Plan plan, Path directory, MixedCluster cluster) {
    this.plan = plan;
    this.directory = directory;
    this.cluster = cluster;
  }

  private static Plan fresh(String release, String profile, Option... options) {
    return new Plan(release + "-" + profile, profile, release, release, Set.of(options));
  }

  private static Plan upgraded(
      String founder, String release, String profile, String suffix, Option... options) {
    String name = String.join("-", release, profile, suffix);
    return new Plan(name, profile, founder, release, Set.of(options));
  }

  /**
   * The arguments are a scratch directory and, optionally, the releases to record. Logs of all
   * processes stay in that directory.
   */
  public static void main(String[] arguments) throws Exception {
    List<String> releases = List.of(arguments).subList(1, arguments.length);
    for (Plan plan : PLANS) {
      if (Files.exists(Recording.archive(plan.name()))
          || (!releases.isEmpty() && !releases.contains(plan.release()))) {
        continue;
      }
      System.out.println("recording " + plan.name());
      Path directory = Files.createDirectory(Path.of(arguments[0], plan.name()));
      try (MixedCluster cluster = MixedCluster.ofThree(directory, plan.profile())) {
        new Recorder(plan, directory, cluster).record().save(plan.name(), directory);
      }
    }
  }

  private Recording record() throws Exception {
    Release founder = Release.of(plan.founder());
    cluster.startAll(founder);
    int listedAt = cluster.level();
    writeFilesAndAccounts(founder, listedAt);
    boolean services = plan.options().contains(Option.SERVICES);
    List<String> objects = services ? writeObjects(founder, listedAt) : List.of();
    boolean hasVolume = services && listedAt >= ClusterListing.SNAPSHOTS_LEVEL;
    if (hasVolume) {
      CsiVolumes.record(cluster, founder, directory);
    }
    Map<String, String> listing = list(founder, listedAt);

    Release release = Release.of(plan.release());
    if (!release.equals(founder)) {
      cluster.restartAll(release);
    }
    if (plan.options().contains(Option.FINALIZED)) {
      cluster.run(release, "finalize");
    }
    int level = cluster.level();
    if (level >= BACKUP_LEVEL) {
      cluster.run(release, "backup", "/", directory.resolve(Recording.BACKUP).toString());
    }
    if (plan.options().contains(Option.LOG_SNAPSHOT)) {
      runProgram(release, "fill");
      cluster.await(
          "every node has a log snapshot",
          () -> cluster.statuses().values().stream().allMatch(node -> node.getSnapshots() > 0));
    }

    Load load = new Load(cluster, release, "/load", Duration.ofMillis(20));
    Map<Role, Recording.Node> nodes = killUnder(load);
    return new Recording(
        plan.profile(), level, listedAt, nodes, listing, objects, hasVolume, load.acknowledged());
  }

  private void runProgram(Release release, String... tasks) throws Exception {
    Load.spawnProgram(cluster, release, tasks).awaitSuccess();
  }

  private void writeFilesAndAccounts(Release release, int level) throws Exception {
    List<String> tasks = new ArrayList<>(List.of("files"));
    if (level >= ClusterListing.ACCOUNTS_LEVEL) {
      tasks.addAll(List.of("posix", "accounts"));
    }
    if (level >= ClusterListing.SNAPSHOTS_LEVEL) {
      tasks.add("snapshots");
    }
    runProgram(release, tasks.toArray(String[]::new));
    if (level >= ClusterListing.SNAPSHOTS_LEVEL) {
      cluster.run(release, "clone", "/data", "/draft", "--max-files=1000", "--max-bytes=64MiB");
      cluster.put(release, "/draft/new");
    }
  }

  private List<String> writeObjects(Release release, int level) throws Exception {
    try (S3Gateway gateway = new S3Gateway(cluster, release, directory)) {
      gateway.putObjects();
      if (level >= ClusterListing.SNAPSHOTS_LEVEL) {
        gateway.putSettings();
      }
      return gateway.verifyObjects();
    }
  }

  private Map<String, String> list(Release release, int level) throws Exception {
    Path file = directory.resolve("listing");
    runProgram(release, "list", Integer.toString(level), file.toString());
    Map<String, String> listing = new TreeMap<>();
    for (String line : Files.readAllLines(file)) {
      String[] fields = line.split("\t", 2);
      listing.put(fields[0], fields[1]);
    }
    return listing;
  }

  /** Kills the nodes one after the other, so that the last one has no quorum. */
  private Map<Role, Recording.Node> killUnder(Load load) throws Exception {
    Map<String, NodeStatus> statuses = cluster.statuses();
    if (!plan.options().contains(Option.LOG_SNAPSHOT)) {
      assertThat(statuses.values()).as("no log snapshot").allMatch(n -> n.getSnapshots() == 0);
    }
    String primary = statuses.get(cluster.names().getFirst()).getPrimary();
    List<String> order = new ArrayList<>(cluster.names());
    order.remove(primary);
    order.add(primary);
    Map<Role, Recording.Node> nodes = new EnumMap<>(Role.class);
    for (Role role : Role.values()) {
      String name = order.removeFirst();
      nodes.put(role, new Recording.Node(name, statuses.get(name).getMemberId()));
    }

    cluster.kill(nodes.get(Role.LAGGING).name());
    load.awaitProgress();
    cluster.kill(nodes.get(Role.FOLLOWER).name());
    cluster.await(
        "the primary has uncommitted entries",
        () -> {
          NodeStatus status = cluster.statuses().get(primary);
          return status.getLastIndex() > status.getCommitIndex();
        });
    cluster.kill(primary);
    load.kill();
    return nodes;
  }
}
