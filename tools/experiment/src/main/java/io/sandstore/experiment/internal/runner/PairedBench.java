package io.sandstore.experiment.internal.runner;

import static java.nio.file.StandardOpenOption.APPEND;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import io.sandstore.bench.MachineCeilings;
import io.sandstore.bench.SandstoreSubject;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Option;

/**
 * Runs the phases of {@code sandstore bench} on several running clusters from one process, for
 * {@code make parity}. Each phase runs on all clusters back to back, so that the machine's drift
 * and the client's warm-up cancel out of a ratio. {@code sandstore ratios} reads the results.
 */
public final class PairedBench implements Callable<Integer> {
  private static final int BLOCK_BYTES = 1 << 20;

  @Option(names = "--cluster", arity = "3", required = true, paramLabel = "LABEL ADDRESS CERTS")
  List<String> clusterWords = new ArrayList<>();

  @Option(names = "--phases", split = ",", required = true)
  List<Bench.Phase> phases = new ArrayList<>();

  @Option(names = "--csv", required = true)
  Path csv = Path.of("");

  @Option(names = "--pairs", required = true)
  int pairs;

  @Option(names = "--concurrency", required = true)
  int concurrency;

  @Option(names = "--duration", required = true)
  double seconds;

  @Option(names = "--warm-up", required = true)
  double warmUpSeconds;

  private record Cluster(String label, SandstoreClient client, SandstoreSubject subject) {}

  public static void main(String[] args) {
    System.exit(
        new CommandLine(new PairedBench()).setCaseInsensitiveEnumValuesAllowed(true).execute(args));
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (pairs < 1 || concurrency < 1 || seconds <= 0 || warmUpSeconds < 0) {
      System.err.println(
          "pairs, concurrency and duration must be positive, and the warm-up must not be negative");
      return CommandLine.ExitCode.USAGE;
    }
    if (!Files.exists(csv)) {
      Files.write(csv, List.of(BenchResult.CSV_HEADER));
    }
    MachineCeilings machine = MachineCeilings.measure(csv.toAbsolutePath().resolveSibling(""));
    List<Cluster> clusters = new ArrayList<>();
    for (int i = 0; i < clusterWords.size(); i += 3) {
      SandstoreClient client = connect(clusterWords.get(i + 1), clusterWords.get(i + 2));
      clusters.add(
          new Cluster(clusterWords.get(i), client, new SandstoreSubject(client, BLOCK_BYTES)));
    }
    warmUp(clusters);
    long errors = 0;
    for (int pair = 0; pair < pairs; pair++) {
      System.out.printf("pair %d of %d%n", pair + 1, pairs);
      for (Bench.Phase phase : phases) {
        for (int place = 0; place < clusters.size(); place++) {
          Cluster cluster = clusters.get((pair + place) % clusters.size());
          BenchResult result = run(cluster, phase, seconds);
          Files.write(csv, List.of(result.csv(cluster.label, machine)), APPEND);
          errors += result.errors();
        }
      }
    }
    for (Cluster cluster : clusters) {
      cluster.subject.close();
      cluster.client.close();
    }
    if (errors > 0) {
      System.err.printf("%d operations failed; see %s%n", errors, csv);
    }
    return errors == 0 ? 0 : 1;
  }

  private void warmUp(List<Cluster> clusters) throws IOException, InterruptedException {
    for (Bench.Phase phase : phases) {
      for (Cluster cluster : clusters) {
        run(cluster, phase, Math.max(0.1, warmUpSeconds / phases.size()));
      }
    }
  }

  private BenchResult run(Cluster cluster, Bench.Phase phase, double phaseSeconds)
      throws IOException, InterruptedException {
    Duration duration = Duration.ofMillis(Math.round(phaseSeconds * 1000));
    return new Bench(cluster.subject, BLOCK_BYTES)
        .run(phase, new Bench.Shape(concurrency, duration, 0));
  }

  /** An empty {@code certs} means a cluster without TLS. */
  private static SandstoreClient connect(String address, String certs) {
    Optional<Certificates> certificates =
        certs.isEmpty() ? Optional.empty() : Optional.of(new Certificates(Path.of(certs)));
    return new SandstoreClient(
        JvmHost.create(32, Telemetry.NONE, certificates), ClientConfig.of(address));
  }
}
