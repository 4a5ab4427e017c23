package io.sandstore.compare;

import io.sandstore.devcluster.LocalCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Sand Store through 'sandstore mount', its nodes on disks like those of GlusterFS's bricks. */
final class MountContender extends DirectoryContender {

  private final SandstoreContender nodes;
  private final boolean cached;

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
    String target = "--target=" + cluster.seeds();
    return rig.mountSandstore("mounted", cached ? List.of(target, "--cache") : List.of(target));
  }
}
