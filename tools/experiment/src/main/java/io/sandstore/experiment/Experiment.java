package io.sandstore.experiment;

import io.sandstore.bench.Bench;
import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.experiment.internal.runner.Machine;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Shell;
import io.sandstore.testkit.ErrorText;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code make experiment}: profiles on file systems, here or on Kubernetes, in turns. */
@Command(
    name = "run",
    description =
        "Benchmark each profile on each substrate. Each run creates a file system, starts "
            + "three nodes, warms up, runs the phases, kills the primary and cleans up. Every "
            + "round runs all combinations, so that drift in machine speed affects them equally. "
            + "A failed run is reported and the others continue.",
    mixinStandardHelpOptions = true)
final class Experiment implements Callable<Integer> {

  private static final Path SUBSTRATES = Checkout.resolve("substrates");
  private static final long GIBIBYTE = 1L << 30;
  private static final int FAILED = 1;
  private static final int INTERRUPTED = 130;

  private static final Path LOCAL_IMAGES = Checkout.resolve("target/experiment-disk");
  private static final Duration TIDY_PATIENCE = Duration.ofSeconds(10);
  private static final Duration TIDY_PAUSE = Duration.ofMillis(200);

  /** Of what was measured on: where it was. */
  private static final String WHERE = "file systems";

  enum Where {
    LOCAL,
    K8S
  }

  @Option(
      names = "--where",
      description =
          "local, or k8s for the cluster of KUBE_CONTEXT with the images in REGISTRY_URL "
              + "(default: local)")
  Where where = Where.LOCAL;

  @Option(
      names = "--profiles",
      split = ",",
      description = "profiles to measure (default: ${DEFAULT-VALUE})")
  List<String> profiles = List.of("raft");

  @Option(
      names = "--substrates",
      split = ",",
      description =
          "names in substrates/, or .conf files; 'plain' is the existing file system "
              + "(default: ${DEFAULT-VALUE})")
  List<String> substrates = List.of("plain");

  @Option(
      names = "--workloads",
      split = ",",
      paramLabel = "NAME",
      description = "run these instead of the phases: training, checkpoint, model-load, kvcache")
  List<String> workloads = List.of();

  @Option(
      names = {"-W", "--workload-option"},
      paramLabel = "NAME=VALUE",
      description = "option of the workloads, such as step-ms=50; see docs/guides/experiments.md")
  Map<String, String> workloadOptions = new LinkedHashMap<>();

  @Option(
      names = "--memory",
      paramLabel = "MIB",
      description =
          "with --workloads, each node's memory for blocks in a memory profile "
              + "(default: the profile's)")
  int memoryMebibytes;

  @Option(names = "--rounds", description = "runs per combination (default: ${DEFAULT-VALUE})")
  int rounds = 3;

  @Option(names = "--phases", split = ",", description = "phases to run: ${COMPLETION-CANDIDATES}")
  Set<Bench.Phase> phases =
      EnumSet.of(
          Bench.Phase.CREATE,
          Bench.Phase.SMALL_FILE,
          Bench.Phase.STAT,
          Bench.Phase.SEQ_WRITE,
          Bench.Phase.SEQ_READ);

  @Option(
      names = "--concurrency",
      split = ",",
      description = "operations in flight; a list measures each value (default: 8)")
  List<Integer> concurrencies = List.of(8);

  @Option(names = "--duration", description = "seconds per phase (default: ${DEFAULT-VALUE})")
  int seconds = 6;

  @Option(
      names = "--warm-up",
      description = "seconds of warm-up per run (default: ${DEFAULT-VALUE})")
  int warmUpSeconds = 30;

  @Option(
      names = "--files",
      description = "empty files to create before the phases (default: ${DEFAULT-VALUE})")
  long files;

  @Option(
      names = "--aged",
      description = "age each file system first: fill it to 80 %% and overwrite it twice")
  boolean aged;

  @Option(
      names = "--disk-size",
      description = "size of each disk image in GiB, at least 4 (default: 12; 20 with --workloads)")
  Optional<Integer> diskSize = Optional.empty();

  @Option(
      names = "--device",
      paramLabel = "DEVICE",
      description =
          "use this spare partition instead of disk images; erases it, and requires --yes")
  Optional<String> device = Optional.empty();

  @Option(names = "--yes", description = "confirm that --device may be erased")
  boolean yes;

  @Option(
      names = "--dir",
      description =
          "directory for disk images (default: target/experiment-disk in the checkout; on Kubernetes, the "
              + "directory of the local-path provisioner)")
  Optional<Path> images = Optional.empty();

  @Option(
      names = "--out",
      description = "directory for reports (default: target/experiments in the checkout)")
  Path out = Checkout.resolve("target/experiments");

  @Option(
      names = "--port",
      description =
          "base port; the nodes use the next three, a gateway the fourth (default: ${DEFAULT-VALUE})")
  int port = 9370;

  @Option(names = "--question", description = "title of the report")
  String question = "";

  @Option(
      names = "--resume",
      paramLabel = "ID",
      description =
          "resume an interrupted experiment; repeat only --where, --device, --yes and --dir")
  Optional<String> resume = Optional.empty();

  /** What there is to be taken away if somebody ends us now. */
  private List<AutoCloseable> open = List.of();

  private volatile boolean ending;

  /** How to go on after an interruption; empty until there is a plan. */
  private volatile String goOn = "";

  public static void main(String[] args) {
    CommandLine line =
        new CommandLine(new Experiments())
            .addSubcommand(new Experiment())
            .addSubcommand(new CompareReports())
            .addSubcommand(new History())
            .addSubcommand(new TablesCommand())
            .addSubcommand(new WorkloadsCommand())
            .addSubcommand(new PageCommand())
            .setCaseInsensitiveEnumValuesAllowed(true)
            .setExecutionExceptionHandler(
                (e, command, parsed) -> {
                  command.getErr().println("experiment: " + ErrorText.of(e));
                  return e instanceof IllegalArgumentException ? 2 : FAILED;
                });
    System.exit(line.execute(args));
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    Site site =
        switch (where) {
          case LOCAL ->
              new LocalSite(images.orElse(LOCAL_IMAGES).toAbsolutePath().normalize(), port);
          case K8S -> new KubernetesSite(images);
        };
    Thread working = Thread.currentThread();
    Thread tidier = new Thread(() -> tidy(working));
    Runtime.getRuntime().addShutdownHook(tidier);
    try (site) {
      hold(site);
      return conduct(site);
    } catch (IOException | InterruptedException e) {
      if (ending) {
        return INTERRUPTED;
      }
      throw e;
    } finally {
      if (!ending) {
        Runtime.getRuntime().removeShutdownHook(tidier);
      }
    }
  }

  private int conduct(Site site) throws IOException, InterruptedException {
    Plan plan = resume.isPresent() ? resumed(site, resume.get()) : plan(site);
    confirmDevice(site.shell());
    String id = resume.orElse(plan.id());
    Path directory = out.resolve(id);
    plan.write(directory);
    goOn = "; continue with --resume " + id + (where == Where.K8S ? " --where k8s" : "");
    run(site, plan, directory);
    if (ending) {
      return INTERRUPTED;
    }
    System.out.println("report: " + Report.write(directory).toAbsolutePath());
    return isComplete(Plan.turns(directory)) ? 0 : FAILED;
  }

  /** What could not be tried here is no failure, unless nothing could. */
  static boolean isComplete(List<Turn> turns) {
    return turns.stream().allMatch(turn -> turn.problem().isEmpty() || turn.skipped())
        && turns.stream().anyMatch(turn -> turn.problem().isEmpty());
  }

  /**
   * Opens the site. Returns what must be the same for all turns, or they say nothing of each other.
   */
  private Map<String, String> enter(Site site, List<Turn.Pair> pairs) throws IOException {
    Map<String, String> facts =
        new LinkedHashMap<>(site.open(pairs.stream().map(Turn.Pair::profile).distinct().toList()));
    String place = device.map(name -> "on " + name).orElse("in " + site.directory());
    facts.put(WHERE, where == Where.K8S ? place + " of the node" : place);
    return facts;
  }

  private Plan resumed(Site site, String id) throws IOException {
    Plan plan = Plan.read(out.resolve(id));
    checkWorkloads(plan.workloads());
    for (Map.Entry<String, String> now : enter(site, plan.pairs()).entrySet()) {
      String before = plan.machine().getOrDefault(now.getKey(), now.getValue());
      if (!before.equals(now.getValue())) {
        throw new IllegalArgumentException(
            ("cannot resume: %s was %s and is now %s; use the same images, --where, "
                    + "--device and --dir")
                .formatted(now.getKey(), before, now.getValue()));
      }
    }
    return plan;
  }

  private Plan plan(Site site) throws IOException {
    WorkloadPlan workloadPlan = WorkloadPlan.of(workloads, workloadOptions, memoryMebibytes);
    checkWorkloads(workloadPlan);
    int diskGibibytes = diskSize.orElse(workloads.isEmpty() ? 12 : 20);
    if (rounds < 1 || seconds < 1 || warmUpSeconds < 0 || diskGibibytes < 4 || files < 0) {
      throw new IllegalArgumentException(
          "--rounds and --duration must be at least 1, --disk-size at least 4, and "
              + "--warm-up and --files must not be negative");
    }
    List<Turn.Pair> pairs = new ArrayList<>();
    List<Substrate> described = new ArrayList<>();
    for (String substrate : substrates) {
      Substrate read = Substrate.read(SUBSTRATES, substrate);
      described.add(read);
      if (aged && read.isPlain()) {
        throw new IllegalArgumentException(
            "--aged fills a file system to 80 % and cannot be used with "
                + substrate
                + ", which is the host's own file system");
      }
      String name = read.name();
      for (String profile : profiles) {
        io.sandstore.replication.Profile.named(profile); // or it is said what is wrong
        pairs.add(new Turn.Pair(profile, name));
      }
    }
    Map<String, String> machine = enter(site, pairs);
    machine.putAll(
        new Machine(site.shell()).describe("below the images", site.directory(), profiles));
    for (Substrate read : described) {
      machine.put("substrate " + read.name(), read.description() + ": " + read.mkfs());
    }
    if (memoryMebibytes > 0) {
      machine.put("memory for blocks", memoryMebibytes + " MiB per node in memory profiles");
    }
    String title =
        question.isEmpty()
            ? "%s on %s".formatted(String.join(", ", profiles), String.join(", ", substrates))
            : question;
    String id =
        LocalDateTime.now(ZoneId.systemDefault())
            .format(DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss"));
    return new Plan(
        id,
        title,
        pairs,
        described,
        rounds,
        phases,
        concurrencies,
        seconds,
        warmUpSeconds,
        diskGibibytes,
        files,
        aged,
        machine,
        workloadPlan);
  }

  private void checkWorkloads(WorkloadPlan plan) throws IOException {
    if (plan.names().isEmpty()) {
      return;
    }
    if (where == Where.K8S) {
      throw new IllegalArgumentException(
          "cannot run workloads with --where k8s: they need a local mount and a local "
              + "directory on the substrate");
    }
    WorkloadCluster.requireFuse();
    Python.find().check(plan);
  }

  /** Nobody loses a partition by a wrong letter. */
  private void confirmDevice(Shell shell) throws IOException {
    if (device.isEmpty()) {
      return;
    }
    String name = device.get();
    String shown = shell.run("lsblk", "--output", "NAME,SIZE,FSTYPE,LABEL,MOUNTPOINTS,MODEL", name);
    if (!shell.ask("findmnt", "--noheadings", "--source", name).isEmpty()
        || !shell.ask("lsblk", "--noheadings", "--output", "MOUNTPOINTS", name).isBlank()) {
      throw new IllegalArgumentException(name + " is mounted; nothing was changed\n" + shown);
    }
    if (!yes) {
      throw new IllegalArgumentException(
          "this would erase %s; add --yes to confirm. It contains:%n%s".formatted(name, shown));
    }
  }

  private void run(Site site, Plan plan, Path directory) throws IOException, InterruptedException {
    int turn = 0;
    for (Runner.Slot<Turn.Pair> slot : Runner.schedule(plan.rounds(), plan.pairs())) {
      int round = slot.index() + 1;
      Turn.Pair pair = slot.peer();
      turn++;
      if (ending || Plan.has(directory, round, pair)) {
        continue;
      }
      Substrate substrate = plan.substrate(pair.substrate(), SUBSTRATES);
      System.out.printf("run %d of %d: %s%n", turn, plan.rounds() * plan.pairs().size(), pair);
      Turn taken = take(site, plan, round, pair, substrate);
      if (!ending) {
        Plan.keep(directory, taken);
        System.out.println("  " + summary(taken));
      }
    }
  }

  private static String summary(Turn turn) {
    if (!turn.problem().isEmpty()) {
      return (turn.skipped() ? "skipped: " : "FAILED: ") + turn.problem();
    }
    if (!turn.workloads().isEmpty()) {
      return String.join("\n  ", turn.workloads().stream().map(WorkloadResult::summary).toList());
    }
    return String.join(
        ", ",
        turn.phases().stream()
            .map(
                phase ->
                    "%s %s%s"
                        .formatted(
                            phase.name(),
                            Report.number(Results.rate(phase)),
                            phase.userBytes() > 0 ? " MB/s" : "/s"))
            .toList());
  }

  private Turn take(Site site, Plan plan, int round, Turn.Pair pair, Substrate substrate)
      throws IOException, InterruptedException {
    String lacks = substrate.lacks(site.shell());
    if (!lacks.isEmpty()) {
      return Turn.without(round, pair, lacks, true);
    }
    Disk disk = new Disk(site.shell(), site.home(), substrate);
    if (plan.hasWorkloads()) {
      WorkloadTurn turn = new WorkloadTurn(plan, pair, disk, port);
      hold(turn, disk, site);
      try (disk;
          turn) {
        WorkloadCluster.stopLeftovers(disk);
        disk.make(device, plan.diskGibibytes() * GIBIBYTE);
        return turn.run(round);
      } catch (IOException | IllegalArgumentException e) {
        return Turn.without(round, pair, ErrorText.of(e), false);
      }
    }
    Nodes nodes = site.nodes(pair.profile(), disk);
    List<String> problems = new ArrayList<>();
    hold(nodes, disk, site);
    try (disk;
        nodes) {
      try {
        disk.make(device, plan.diskGibibytes() * GIBIBYTE);
        return new PairTurn(plan, disk, nodes).run(round, pair);
      } catch (IOException | IllegalArgumentException e) {
        problems.add(ErrorText.of(e));
        problems.addAll(nodes.lastWords());
      }
    } catch (IOException e) {
      problems.add(ErrorText.of(e));
    }
    return Turn.without(round, pair, String.join("; ", problems), false);
  }

  /** From now on these are taken away if somebody ends us, in this order. */
  private synchronized void hold(AutoCloseable... things) throws IOException {
    if (ending) {
      throw new IOException("interrupted");
    }
    open = List.of(things);
  }

  /** Ctrl-C: what is there is taken away, while whoever works may still be at it for a moment. */
  private void tidy(Thread working) {
    List<AutoCloseable> left;
    synchronized (this) {
      ending = true;
      left = open;
    }
    System.err.println("experiment: cleaning up");
    working.interrupt();
    String problem = takeAway(left);
    long end = System.nanoTime() + TIDY_PATIENCE.toNanos();
    while (!problem.isEmpty() && System.nanoTime() < end) {
      try {
        Thread.sleep(TIDY_PAUSE);
      } catch (InterruptedException e) {
        break;
      }
      problem = takeAway(left);
    }
    System.err.println(
        "experiment: interrupted, %s%s"
            .formatted(
                problem.isEmpty()
                    ? "nothing is left running or mounted"
                    : "cleanup failed: " + problem,
                goOn));
  }

  /** What went wrong; empty: nothing. */
  private static String takeAway(List<AutoCloseable> things) {
    String problem = "";
    for (AutoCloseable thing : things) {
      try {
        thing.close();
      } catch (Exception e) { // whatever a close may throw
        problem = ErrorText.of(e);
      }
    }
    return problem;
  }

  /** The names below which the commands stand. */
  @Command(
      name = "experiment",
      description = "Benchmark profiles on local file systems, and report and compare the results.",
      mixinStandardHelpOptions = true)
  static final class Experiments {}
}
