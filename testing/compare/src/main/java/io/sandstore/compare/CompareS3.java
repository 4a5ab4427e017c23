package io.sandstore.compare;

import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code make compare WORKLOADS=s3}: PUTs and GETs on S3 servers, in alternating rounds. */
@Command(
    name = "s3",
    description =
        "Run S3 workloads on Sand Store's gateway, SeaweedFS and MinIO in alternating rounds, and "
            + "print medians and ratios. See docs/internals/benchmarking.md.",
    mixinStandardHelpOptions = true)
final class CompareS3 implements Callable<Integer> {

  /** A workload must end within the rig's time limit for a command. */
  private static final int MAX_SCALE = 10;

  private enum Peer {
    SANDSTORE,
    SEAWEEDFS,
    MINIO;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Option(names = "--peers", split = ",", description = "${COMPLETION-CANDIDATES} (default: all)")
  private Set<Peer> peers = EnumSet.allOf(Peer.class);

  @Option(
      names = "--workloads",
      split = ",",
      description = "${COMPLETION-CANDIDATES} (default: all)")
  private Set<S3Workload> workloads = EnumSet.allOf(S3Workload.class);

  @Option(
      names = "--scale",
      description = "factor for the number of keys and for the 6 s per workload (default: 1)")
  private double scale = 1;

  @Mixin private final Comparison comparison = new Comparison();

  @Option(names = "--csv", description = "file for each measured rate (default: ${DEFAULT-VALUE})")
  private Path csv = Path.of("target/compare-s3.csv");

  @Override
  public Integer call() throws Exception {
    comparison.checkOptions(scale, MAX_SCALE, peers, workloads);
    requireMachine();
    try (Writer rows = Files.newBufferedWriter(csv);
        Rig rig = new Rig(comparison.directory.resolve("s3").toAbsolutePath())) {
      // All peers keep running between rounds, so that the JVMs stay warm.
      Map<String, Comparison.Rates> runs = new LinkedHashMap<>();
      for (Peer peer : EnumSet.copyOf(peers)) {
        S3Runner runner = new S3Runner(rig, start(peer, rig), EnumSet.copyOf(workloads), scale);
        runner.prepare();
        runs.put(peer.toString(), runner::round);
      }
      comparison.run("compare-s3", runs, rows, Peer.SEAWEEDFS.toString(), Peer.MINIO.toString());
    }
    return 0;
  }

  private void requireMachine() throws IOException {
    Rig.requireInstalled("wrk util-linux", "wrk", "setsid");
    if (peers.contains(Peer.SEAWEEDFS)) {
      SeaweedContender.requireProgram();
    }
    if (peers.contains(Peer.MINIO)) {
      Minio.requireMachine();
    }
  }

  private S3Endpoint start(Peer peer, Rig rig) throws IOException, InterruptedException {
    return switch (peer) {
      case SANDSTORE -> new DefaultCluster(rig, comparison.profile).startGateway();
      case SEAWEEDFS -> new SeaweedContender(false).startS3(rig);
      case MINIO -> Minio.start(rig);
    };
  }
}
