package io.sandstore.experiment;

import io.sandstore.bench.Bench;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.experiment.internal.runner.Machine;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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
import java.util.UUID;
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

  private static final int FAILED = 1;
  private static final int INTERRUPTED = 130;

  private static final Path LOCAL_IMAGES = Checkout.resolve("target/experiment-disk");

  private static final int DEFAULT_MAX_ROUNDS = 12;

  /** Of what was measured on: where it was. */
  private static final String WHERE = "file systems";

  enum Where {
    LOCAL,
    K8S
  }

  enum LoadPlace {
    WORKSTATION,
    POD
  }

  @Option(
      names = "--where",
      description =
          "local, or k8s for the cluster of KUBE_CONTEXT with the images in REGISTRY_URL "
              + "(default: local)")
  Where where = Where.LOCAL;

  @Option(
      names = "--load",
      description =
          "with --where k8s, where the load runs: pod, on the nodes' machine, or workstation, "
              + "through the NodePort (default: workstation)")
  LoadPlace load = LoadPlace.WORKSTATION;

  @Option(
      names = "--sweep",
      paramLabel = "KEY=VALUE,...",
      description =
          "run each profile with 2 to 16 values of one key of a profile file, such as "
              + "replicas=1,2,3")
  Optional<String> sweep = Optional.empty();

  @Option(
      names = "--cold-reads",
      description = "add sequential and random reads of 1 MiB that come from the device")
  boolean coldReads;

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
      description =
          "option of the workloads, such as step-ms=50; see docs/reference/experiments.md")
  Map<String, String> workloadOptions = new LinkedHashMap<>();

  @Option(
      names = "--memory",
      paramLabel = "MIB",
      description =
          "with --workloads, each node's memory for blocks in a memory profile "
              + "(default: the profile's)")
  int memoryMebibytes;

  @Option(
      names = "--versions",
      split = ",",
      paramLabel = "VERSION",
      description =
          "compare versions of the code with the first: git commits, or . for the working tree; "
              + "a single one, such as HEAD, is compared with the working tree")
  List<String> versionNames = List.of();

  @Option(
      names = "--rounds",
      description = "runs per combination (default: 3, and more until each comparison is decided)")
  Optional<Integer> fixedRounds = Optional.empty();

  @Option(
      names = "--max-rounds",
      description =
          "add rounds up to this limit while a comparison is undecided (default: 12; with --rounds, add none)")
  Optional<Integer> roundLimit = Optional.empty();

  @Option(names = "--flight-recorder", description = "profile the nodes with Java Flight Recorder")
  boolean flightRecorder;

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
          "do the missing, failed, skipped and disturbed runs of an experiment; repeat only --where, --device, --yes and --dir")
  Optional<String> resume = Optional.empty();

  private final Cleanup cleanup = new Cleanup();

  /** What {@code --device} named when the site was opened. */
  private Optional<Device> erased = Optional.empty();

  public static void main(String[] args) {
    CommandLine line =
        new CommandLine(new Experiments())
            .addSubcommand(new Experiment())
            .addSubcommand(new CompareReports())
            .addSubcommand(new History())
            .addSubcommand(new TablesCommand())
            .addSubcommand(new WorkloadsCommand())
            .addSubcommand(new DisksCommand())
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
    Thread hook = new Thread(cleanup::run);
    Runtime.getRuntime().addShutdownHook(hook);
    try (site) {
      cleanup.hold(site);
      return conduct(site);
    } catch (IOException | InterruptedException e) {
      if (cleanup.hasStarted()) {
        return INTERRUPTED;
      }
      throw e;
    } finally {
      if (!cleanup.hasStarted()) {
        Runtime.getRuntime().removeShutdownHook(hook);
      }
    }
  }

  private int conduct(Site site) throws IOException, InterruptedException {
    if (resume.isPresent()) {
      Path directory = out.resolve(resume.get());
      Plan plan = Plan.read(directory);
      try (FileChannel _ = lock(directory)) {
        requireSameSetup(site, plan);
        confirmDevice(site.shell());
        return conduct(site, plan, resume.get());
      }
    }
    Plan plan = plan(site);
    confirmDevice(site.shell());
    try (FileChannel _ = lock(Files.createDirectories(out.resolve(plan.id())))) {
      return conduct(site, plan, plan.id());
    }
  }

  private int conduct(Site site, Plan plan, String id) throws IOException, InterruptedException {
    Path directory = out.resolve(id);
    plan.write(directory);
    String advice = "; to continue, repeat the command with RESUME=%s (or --resume)".formatted(id);
    cleanup.advise(advice);
    System.out.println("experiment " + id);
    try (OutageWatch watch =
        new OutageWatch(site::isReachable, System::currentTimeMillis, OutageWatch.PERIOD)) {
      watch.start();
      SiteAttempts attempts = new SiteAttempts(plan, directory, site, erased, watch, cleanup);
      new Conductor(plan, directory, attempts, watch, cleanup).run();
    } catch (IOException e) {
      throw new IOException(ErrorText.of(e) + advice, e);
    }
    System.out.println("report: " + Report.write(directory).toAbsolutePath());
    return isComplete(Plan.turns(directory)) ? 0 : FAILED;
  }

  /** Excludes a second process, whose resume would remove this one's nodes as leftovers. */
  private static FileChannel lock(Path directory) throws IOException {
    FileChannel file =
        FileChannel.open(
            directory.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    if (file.tryLock() == null) {
      file.close();
      throw new IllegalArgumentException("the experiment in " + directory + " is still running");
    }
    return file;
  }

  /** What could not be tried here is no failure, unless nothing could. */
  static boolean isComplete(List<Turn> turns) {
    return turns.stream().allMatch(turn -> turn.problem().isEmpty() || turn.skipped())
        && turns.stream().anyMatch(turn -> turn.problem().isEmpty());
  }

  /**
   * Opens the site. Returns what must be the same for all turns, or they say nothing of each other.
   */
  private Map<String, String> enter(Site site, Site.Setup setup) throws IOException {
    Map<String, String> facts = new LinkedHashMap<>(site.open(setup));
    String place = device.map(name -> "on " + name).orElse("in " + site.directory());
    facts.put(WHERE, where == Where.K8S ? place + " of the node" : place);
    if (device.isPresent()) {
      erased = Optional.of(Device.find(site.shell(), device.get()));
      facts.put("device", erased.get().identity());
    }
    return facts;
  }

  private void requireSameSetup(Site site, Plan plan) throws IOException {
    Site.Setup setup =
        new Site.Setup(
            plan.owner(), plan.profiles(), plan.versions(), plan.workloads(), plan.machine());
    for (Map.Entry<String, String> now : enter(site, setup).entrySet()) {
      String before = plan.machine().getOrDefault(now.getKey(), now.getValue());
      if (!before.equals(now.getValue())) {
        throw new IllegalArgumentException(
            ("cannot resume: %s was %s and is now %s; use the same code, NAMESPACE, --where, "
                    + "--device and --dir")
                .formatted(now.getKey(), before, now.getValue()));
      }
    }
  }

  private Plan plan(Site site) throws IOException {
    WorkloadPlan workloadPlan = WorkloadPlan.of(workloads, workloadOptions, memoryMebibytes);
    int diskGibibytes = diskSize.orElse(workloads.isEmpty() ? 12 : 20);
    int rounds = fixedRounds.orElse(Comparison.FEWEST_ROUNDS);
    int maxRounds = roundLimit.or(() -> fixedRounds).orElse(DEFAULT_MAX_ROUNDS);
    if (maxRounds < rounds) {
      throw new IllegalArgumentException(
          "--max-rounds must be at least %d, not %d".formatted(rounds, maxRounds));
    }
    if (rounds < 1 || seconds < 1 || warmUpSeconds < 0 || diskGibibytes < 4 || files < 0) {
      throw new IllegalArgumentException(
          "--rounds and --duration must be at least 1, --disk-size at least 4, and "
              + "--warm-up and --files must not be negative");
    }
    if (concurrencies.stream().anyMatch(concurrency -> concurrency < 1)) {
      throw new IllegalArgumentException("--concurrency must be at least 1, not " + concurrencies);
    }
    if (load == LoadPlace.POD && where != Where.K8S) {
      throw new IllegalArgumentException("--load pod needs --where k8s");
    }
    if (coldReads && !workloads.isEmpty()) {
      throw new IllegalArgumentException("--cold-reads adds phases, which --workloads replaces");
    }
    profiles.forEach(Profile::named);
    Sweep swept =
        sweep.isPresent()
            ? Sweep.of(sweep.get(), profiles, Checkout.resolve("profiles"))
            : Sweep.NONE;
    if (memoryMebibytes > 0 && swept.key().equals("SANDSTORE_MEMORY_MB")) {
      throw new IllegalArgumentException("--memory would override the swept SANDSTORE_MEMORY_MB");
    }
    List<String> labels =
        sweep.isPresent() ? swept.variants().stream().map(Sweep.Variant::label).toList() : profiles;
    List<Substrate> described = new ArrayList<>();
    for (String substrate : substrates) {
      Substrate read = Substrate.read(SiteAttempts.SUBSTRATES, substrate);
      described.add(read);
      if (!read.layout().isEmpty() && (aged || !workloads.isEmpty())) {
        throw new IllegalArgumentException(
            "--aged and --workloads need a substrate without disks, not " + substrate);
      }
      if (aged && read.isPlain()) {
        throw new IllegalArgumentException(
            "--aged fills a file system to 80 % and cannot be used with "
                + substrate
                + ", which is the host's own file system");
      }
    }
    String owner = UUID.randomUUID().toString();
    boolean inPod = load == LoadPlace.POD || (where == Where.K8S && !workloads.isEmpty());
    List<Version> versions = Sides.versions(versionNames, site);
    Map<String, String> machine =
        enter(
            site,
            new Site.Setup(
                owner, profiles.stream().distinct().toList(), versions, workloadPlan, Map.of()));
    if (where == Where.K8S) {
      machine.put(
          "load",
          inPod
              ? "from a pod on the nodes' machine" + (workloads.isEmpty() ? ", with TLS" : "")
              : "from the workstation through the NodePort, with TLS");
    }
    versions.forEach(
        version -> machine.putIfAbsent("version " + version.label(), version.description()));
    new Machine(site.shell())
        .describe("below the images", site.directory(), profiles)
        .forEach(machine::putIfAbsent);
    if (!versions.isEmpty()) {
      machine.remove("commit"); // No side runs the checkout's build.
    }
    if (inPod) {
      machine.remove("Java of the client"); // The image has its own.
    }
    for (Substrate read : described) {
      machine.put("substrate " + read.name(), read.description() + ": " + read.mkfs());
    }
    if (memoryMebibytes > 0) {
      machine.put("memory for blocks", memoryMebibytes + " MiB per node in memory profiles");
    }
    String title =
        question.isEmpty()
            ? "%s on %s".formatted(String.join(", ", profiles), String.join(", ", substrates))
                + (sweep.isPresent() ? ", by " + swept.key() : "")
                + (versions.isEmpty() ? "" : ", by version")
            : question;
    String id =
        LocalDateTime.now(ZoneId.systemDefault())
            .format(DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss"));
    return new Plan(
        id,
        title,
        Sides.of(labels, described, versions),
        described,
        rounds,
        List.copyOf(phases),
        concurrencies,
        seconds,
        warmUpSeconds,
        diskGibibytes,
        files,
        aged,
        machine,
        workloadPlan,
        swept,
        coldReads,
        inPod,
        owner,
        maxRounds,
        versions,
        flightRecorder);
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

  /** The names below which the commands stand. */
  @Command(
      name = "experiment",
      description = "Benchmark profiles on local file systems, and report and compare the results.",
      mixinStandardHelpOptions = true)
  static final class Experiments {}
}
