package io.sandstore.chaos.mixed;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.sandstore.devcluster.LocalCluster;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The entry point of {@code make mixed}. See docs/internals/mixed-test.md. */
@Command(
    name = "mixed",
    description =
        "Run random combinations of features, clients, users and faults on real processes, and compare the results with a reference model. Set CHECKOUT to test another built checkout.",
    mixinStandardHelpOptions = true,
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {"0:no finding", "2:invalid usage", "4:a finding"})
public final class Mixed implements Callable<Integer> {

  @Option(
      names = "--minutes",
      description = "minutes of operations, divided among the seeds (default: ${DEFAULT-VALUE})")
  double minutes = 2;

  @Option(
      names = "--seed",
      description = "first seed; fixes the choices but not the timing (default: random)")
  long seed = new Random().nextInt(1_000_000);

  @Option(
      names = "--seeds",
      description = "number of consecutive seeds (default: one per two minutes)")
  int seeds;

  @Option(names = "--profile", description = "use this profile instead of the seed's")
  String profile = "";

  @Option(
      names = "--features",
      split = ",",
      description = "use these features instead of the seed's")
  List<String> features = List.of();

  @Option(
      names = "--desk",
      description =
          "run real programs on a laptop's mounts instead of the model; one seed by default")
  boolean desk;

  @Option(
      names = "--faults",
      split = ",",
      description = "with --desk, the faults of every round: ${COMPLETION-CANDIDATES}")
  List<DeskFault> faults = List.of();

  @Option(
      names = "--jobs",
      description =
          "with --desk, run only the jobs that match this regular expression, such as git|wal.alone")
  String jobs = "";

  @Option(names = "--keep-going", description = "continue after a finding")
  boolean keepGoing;

  @Option(
      names = "--hang-seconds",
      description = "report a call that takes longer than this (default: ${DEFAULT-VALUE})")
  int hangSeconds = 180;

  @Option(
      names = "--out",
      description = "directory for operations and logs (default: ${DEFAULT-VALUE})")
  Path out = Path.of("target/mixed");

  @Option(names = "--checkout", hidden = true, required = true)
  Path checkout = Path.of("");

  @Option(names = "--programs", hidden = true, required = true)
  Path programs = Path.of("");

  public static void main(String[] args) {
    ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).setLevel(Level.OFF);
    System.exit(
        new CommandLine(new Mixed()).setCaseInsensitiveEnumValuesAllowed(true).execute(args));
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    List<String> known = Plan.allFeatures().stream().map(Feature::name).toList();
    if (!known.containsAll(features)) {
      System.err.println("mixed: unknown feature in " + features + "; choose from " + known);
      return 2;
    }
    if (!(minutes > 0) || seeds < 0 || hangSeconds <= 0) {
      System.err.println("mixed: --minutes, --seeds and --hang-seconds must be positive");
      return 2;
    }
    if (desk ? !features.isEmpty() : !(faults.isEmpty() && jobs.isEmpty())) {
      System.err.println(
          "mixed: use --faults and --jobs only with --desk, and --features only without it");
      return 2;
    }
    int count = seeds > 0 ? seeds : desk ? 1 : (int) Math.ceil(minutes / 2);
    int findings = 0;
    for (int i = 0; i < count && (findings == 0 || keepGoing); i++) {
      findings +=
          run(
              desk ? Plan.forDesk(seed + i, profile) : Plan.draw(seed + i, profile, features),
              Duration.ofMillis((long) (minutes * 60_000 / count)));
    }
    System.out.printf("%d findings; operations and logs are in %s%n", findings, out);
    return findings == 0 ? 0 : 4;
  }

  private int run(Plan plan, Duration duration) throws IOException, InterruptedException {
    System.out.println(plan);
    Path directory = out.toAbsolutePath().resolve("seed-" + plan.seed());
    LocalCluster.wipe(directory);
    Files.createDirectories(directory);
    Journal journal = new Journal(plan.seed(), directory.resolve("operations.log"), keepGoing);
    try (Deployment deployment = new Deployment(checkout, directory, plan, journal)) {
      Thread cleanup = new Thread(deployment::close);
      Runtime.getRuntime().addShutdownHook(cleanup);
      Thread driver = Thread.ofPlatform().daemon().start(() -> drive(deployment, plan, duration));
      while (!driver.join(Duration.ofSeconds(1))) {
        if (journal.idle().toSeconds() >= hangSeconds) {
          journal.report("the last operation has not returned for " + hangSeconds + " s");
          deployment.dumpThreads();
          Thread.sleep(2000);
          break;
        }
      }
      Runtime.getRuntime().removeShutdownHook(cleanup);
    }
    System.out.println("  " + journal.counts());
    return journal.findings();
  }

  private void drive(Deployment deployment, Plan plan, Duration duration) {
    try {
      deployment.bootstrap();
      if (plan.desk()) {
        Desk.Options options =
            new Desk.Options(programs, jobs, faults, Duration.ofSeconds(hangSeconds));
        new Desk(deployment, plan.seed(), options).run(duration);
      } else {
        new World(deployment, plan, duration).run();
      }
    } catch (Throwable thrown) {
      Throwable failure = thrown;
      while (failure instanceof ExecutionException && failure.getCause() != null) {
        failure = failure.getCause();
      }
      if (!(failure instanceof Journal.Stop)) {
        StringWriter trace = new StringWriter();
        failure.printStackTrace(new PrintWriter(trace));
        deployment.journal.report(trace.toString().strip());
      }
    }
  }
}
