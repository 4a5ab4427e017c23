package io.sandstore.experiment;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Creates attempts that format a substrate at a site and run the phases or workloads on it.
 *
 * @param directory of the experiment's results
 * @param device a partition to use instead of a disk image
 */
record SiteAttempts(
    Plan plan,
    Path directory,
    Site site,
    Optional<Device> device,
    OutageWatch watch,
    Cleanup cleanup)
    implements Conductor.Attempts {

  static final Path SUBSTRATES = Checkout.resolve("substrates");

  private static final long GIBIBYTE = 1L << 30;

  /** The work of a run on its substrate. Any thread may close it. */
  interface Work extends AutoCloseable {

    Turn run(int round) throws IOException, InterruptedException;

    @Override
    void close() throws IOException;
  }

  @Override
  public boolean canStart() {
    return site.canStartNodes();
  }

  @Override
  public Conductor.Attempt of(int round, Turn.Pair pair) throws IOException {
    Substrate substrate = plan.substrate(pair.substrate(), SUBSTRATES);
    NodeProfile profile = plan.sweep().resolve(pair.profile(), directory);
    Disk disk = new Disk(site.shell(), site.home(), substrate);
    Path kept = Plan.runDirectory(directory, round, pair);
    LocalCluster.wipe(kept);
    RunSetup run =
        new RunSetup(
            plan,
            pair,
            profile,
            plan.version(pair),
            Files.createDirectories(kept),
            new Surroundings(disk));
    Work work =
        plan.hasWorkloads()
            ? new WorkloadTurn(run, site, disk, watch)
            : new PairTurn(run, disk, site.nodes(run, disk, watch), watch);
    cleanup.hold(work, disk, site);
    return new Conductor.Attempt() {
      @Override
      public Turn measure() throws InterruptedException {
        try {
          site.stopLeftovers(disk);
          String lacks = substrate.lacks(site.shell());
          if (lacks.isEmpty()) {
            lacks = site.mkfs().provide(substrate); // A restarted pod has lost its packages.
          }
          if (!lacks.isEmpty()) {
            return Turn.without(round, pair, lacks, true);
          }
          disk.make(site.mkfs(), device, plan.diskGibibytes() * GIBIBYTE);
          disk.addLayout(site.mkfs(), site.nodesDirectory(), plan.diskGibibytes() * GIBIBYTE);
          return work.run(round).under(pair.version(), run.surroundings().conditions());
        } catch (IOException | IllegalArgumentException e) {
          return Turn.without(round, pair, ErrorText.of(e), false);
        }
      }

      @Override
      public void close() throws IOException {
        work.close();
        disk.close();
      }
    };
  }
}
