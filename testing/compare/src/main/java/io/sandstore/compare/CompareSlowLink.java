package io.sandstore.compare;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.rpc.Addresses;
import io.sandstore.testkit.faults.Laptop;
import io.sandstore.testkit.faults.SlowDisks;
import io.sandstore.testkit.faults.SlowLink;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The step {@code slow-link} of {@code make benchmarks}. */
@Command(
    name = "slow-link",
    description =
        "Compare the mounts with SeaweedFS, and the tree commands with rsync, across a link of "
            + "5 ms and 400 Mbit/s. Needs root. See docs/internals/benchmarking.md.",
    mixinStandardHelpOptions = true)
final class CompareSlowLink implements Callable<Integer> {
  private static final int MAX_SCALE = 5;
  private static final int RSYNC_PORT = 9370;
  private static final String RSYNC = "127.0.0.1:" + RSYNC_PORT;

  @Option(names = "--scale", description = "factor for file counts (default: 1)")
  private double scale = 1;

  @Mixin private final Comparison comparison = new Comparison();

  @Option(names = "--csv", description = "file for each measured rate (default: ${DEFAULT-VALUE})")
  private Path csv = Path.of("target/compare-slow-link.csv");

  @Override
  public Integer call() throws Exception {
    comparison.checkOptions(scale, MAX_SCALE);
    new SeaweedContender(false).requireMachine();
    Rig.requireInstalled("rsync gcc iproute2 util-linux", "rsync", "gcc", "ip", "nsenter");
    try (Writer rows = Files.newBufferedWriter(csv);
        Rig rig = new Rig(comparison.directory.resolve("slow-link").toAbsolutePath())) {
      comparison.run("compare-slow-link", start(rig), rows, "seaweedfs", "rsync");
    }
    return 0;
  }

  private Map<String, Comparison.Rates> start(Rig rig) throws IOException, InterruptedException {
    DefaultCluster cluster = startCluster(rig);
    Path near = new SeaweedContender(false).mount(rig);
    Path served = startRsync(rig);
    List<String> endpoints = new ArrayList<>(SeaweedContender.endpoints());
    endpoints.addAll(Addresses.split(LocalCluster.SEEDS));
    endpoints.add(RSYNC);
    Laptop laptop = new Laptop(rig.path("laptop"), endpoints, SlowLink.Speed.WIFI);
    rig.setUp(() -> {}, laptop::close);

    SlowLinkWorkloads workloads = new SlowLinkWorkloads(rig, laptop, scale);
    Map<String, Comparison.Rates> peers = new LinkedHashMap<>();
    for (String name : List.of("mount", "mount_writeback")) {
      Path point = rig.with(laptop::host, () -> cluster.mount(name, !name.equals("mount")));
      SlowLinkWorkloads.Loader put = (tree, to) -> cluster.run("put -q %s /%s", tree, to);
      peers.put(name, round -> workloads.onMount(point, name + round, put));
    }
    Path far =
        rig.with(
            laptop::host,
            () -> SeaweedContender.addMount(rig, "far", rig.path(SeaweedContender.STORAGE)));
    SlowLinkWorkloads.Loader copy = (tree, to) -> rig.run("cp -r %s %s", tree, near.resolve(to));
    peers.put("seaweedfs", round -> workloads.onMount(far, "round" + round, copy));
    peers.put("commands", round -> workloads.withCommands(cluster, "/tree" + round));
    peers.put(
        "rsync", round -> workloads.withRsync("rsync://" + RSYNC + "/trees/" + round, served));
    return peers;
  }

  private DefaultCluster startCluster(Rig rig) throws IOException, InterruptedException {
    List<String> nodes = LocalCluster.standard(rig.path("sandstore"), Map.of()).names();
    SlowDisks disks = new SlowDisks(rig.path("disks"), nodes);
    nodes.forEach(node -> disks.delay(node, SlowDisks.CONSUMER_SSD));
    return rig.with(
        command -> {
          disks.addTo(command.environment());
          // The launcher loads the library too, and gives each node its own name.
          command.environment().put("SANDSTORE_NAME", nodes.getFirst());
        },
        () -> new DefaultCluster(rig, comparison.profile));
  }

  /** Returns the directory of the daemon, which writes as the user nobody. */
  private static Path startRsync(Rig rig) throws IOException, InterruptedException {
    Path served = Files.createDirectory(rig.path("rsync"));
    rig.run("chown nobody %s", served);
    String settings =
        """
        reverse lookup = false
        [trees]
        path = %s
        read only = false
        """
            .formatted(served);
    Path file = Files.writeString(rig.path("rsyncd.conf"), settings);
    rig.daemon(
        "rsync",
        "rsync --daemon --no-detach --address=127.0.0.1 --port=%s --config=%s",
        RSYNC_PORT,
        file);
    rig.await(() -> rig.run("rsync rsync://%s/", RSYNC));
    return served;
  }
}
