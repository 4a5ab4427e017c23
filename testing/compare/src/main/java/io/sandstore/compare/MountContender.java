package io.sandstore.compare;

import io.sandstore.devcluster.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Sand Store through 'sandstore mount', its nodes on disks like those of GlusterFS's bricks. */
final class MountContender extends DirectoryContender {

  private static final Pattern KEEPER = Pattern.compile("supervised by process (\\d+)");

  private final SandstoreContender nodes;
  private final boolean cached;
  private Optional<ProcessHandle> keeper = Optional.empty();

  MountContender(String profile, boolean cached) {
    this.nodes = new SandstoreContender(profile, Map.of());
    this.cached = cached;
  }

  @Override
  public String guarantees() {
    return "FUSE, nodes on ext4 on loop devices: "
        + nodes.guarantees()
        + (cached
            ? "; --cache: writers use the page cache too"
            : "; coherent caching in the kernel");
  }

  @Override
  public void requireMachine() throws IOException {
    Rig.requireRoot();
    nodes.requireMachine();
  }

  @Override
  Path mount(Rig rig) throws IOException, InterruptedException {
    LocalCluster cluster = nodes.cluster(rig.path("nodes"));
    for (String name : cluster.names()) {
      rig.ext4("nodes/" + name);
    }
    rig.setUp(cluster::startAll, cluster::stopAll);
    cluster.awaitPrimary(COPIES, Duration.ofSeconds(60));
    Path point = Files.createDirectory(rig.path("mounted"));
    rig.setUp(
        () -> mountInBackground(rig, cluster.seeds(), point),
        () -> {
          rig.unmount(point);
          keeper.ifPresent(Rig::awaitEnd);
        });
    return point;
  }

  /** As users have it: --foreground would be spared the notes for a successor. */
  private void mountInBackground(Rig rig, String seeds, Path point) throws IOException {
    String said =
        rig.run(
            "%s -cp %s io.sandstore.cli.Main mount --target %s --log %s %s"
                + (cached ? " --cache" : ""),
            Path.of(System.getProperty("java.home"), "bin", "java"),
            System.getProperty("java.class.path"),
            seeds,
            rig.path("mount.log"),
            point);
    keeper = keeper(said);
  }

  /** Returns the supervising process that the output of 'sandstore mount' names. */
  static Optional<ProcessHandle> keeper(String output) {
    return KEEPER
        .matcher(output)
        .results()
        .findFirst()
        .flatMap(pid -> ProcessHandle.of(Long.parseLong(pid.group(1))));
  }
}
