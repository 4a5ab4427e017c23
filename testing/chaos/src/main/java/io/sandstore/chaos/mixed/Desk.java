package io.sandstore.chaos.mixed;

import io.sandstore.chaos.FinalCheck;
import io.sandstore.client.AccountBook;
import io.sandstore.client.Snapshots;
import io.sandstore.host.Subject;
import io.sandstore.testkit.faults.Laptop;
import io.sandstore.testkit.faults.SlowDisks;
import io.sandstore.testkit.faults.SlowLink;
import io.sandstore.wire.Account;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;

/**
 * Runs one seed with real programs in place of the model. They work on a laptop's mounts and on a
 * mount next to the nodes, in rounds that each have new files and some faults.
 */
final class Desk {

  /** The first round has no fault that outlasts a timeout, so that it fits into the gate. */
  private static final List<List<DeskFault>> ROUNDS =
      List.of(
          List.of(
              DeskFault.SHORT_OUTAGE, DeskFault.SHORT_SLEEP, DeskFault.SHORT_STALL, DeskFault.KILL),
          List.of(DeskFault.SLEEP),
          List.of(DeskFault.OUTAGE),
          List.of(DeskFault.WEAK_LINK, DeskFault.KILL, DeskFault.KILL, DeskFault.KILL),
          List.of(DeskFault.SUSPEND),
          List.of(DeskFault.KILL_IN_OUTAGE),
          List.of(DeskFault.STALL));

  /** A further round starts only if this much time is left. */
  private static final Duration ROUND_TIME = Duration.ofMinutes(2);

  /**
   * @param programs the directory of the Python package {@code desk}
   * @param jobs a regular expression that selects jobs by a part of their name
   * @param faults of every round, or empty for the standard rounds
   * @param patience how long a program may go without progress while no fault is in effect
   */
  record Options(Path programs, String jobs, List<DeskFault> faults, Duration patience) {}

  final Deployment deployment;
  final SplittableRandom random;
  final Laptop laptop;

  private final Journal journal;
  private final Options options;
  private final List<SupervisedMount> laptopMounts;

  Desk(Deployment deployment, long seed, Options options) throws Exception {
    this.deployment = deployment;
    this.options = options;
    journal = deployment.journal;
    random = new SplittableRandom(seed);
    deployment.nodes.forEach(node -> deployment.disks.delay(node, SlowDisks.CONSUMER_SSD));
    deployment.certify(Subject.Role.READER, Actor.READER.account);
    new AccountBook(deployment.admin())
        .addUser(
            Actor.READER.account,
            Account.User.newBuilder().setRole("reader").setUid(Actor.READER.uid));
    laptop =
        new Laptop(
            deployment.directory.resolve("laptop"),
            deployment.nodes.stream().map(deployment.cluster::address).toList(),
            SlowLink.Speed.WIFI);
    deployment.closeAtEnd(laptop::close);
    laptopMounts =
        List.of(
            new SupervisedMount(deployment, "default", Actor.ANN, laptop::host),
            new SupervisedMount(deployment, "writeback", Actor.ANN, laptop::host, "--writeback"),
            new SupervisedMount(deployment, "reader", Actor.READER, laptop::host));
    new SupervisedMount(deployment, "server", Actor.ANN, UnaryOperator.identity()).awaitReady();
    for (SupervisedMount mount : laptopMounts) {
      mount.awaitReady();
    }
  }

  void run(Duration duration) throws Exception {
    long lastStartNanos = System.nanoTime() + duration.minus(ROUND_TIME).toNanos();
    int round = 0;
    do {
      runRound(round++);
    } while (System.nanoTime() - lastStartNanos < 0);
    List<String> problems = FinalCheck.problems(deployment.admin(), journal::progress);
    journal.check(problems.isEmpty(), String.join("; ", problems));
  }

  private void runRound(int number) throws Exception {
    List<DeskFault> faults =
        options.faults().isEmpty() ? ROUNDS.get(number % ROUNDS.size()) : options.faults();
    String name = "round-" + number;
    String directory = Tree.ROOT + "/" + name;
    journal.log(name + " with " + faults);
    Snapshots snapshots = new Snapshots(deployment.admin());
    Programs programs = new Programs(deployment, options, name, random.nextInt(1_000_000));
    programs.run("prepare");
    programs.start(laptop);
    // The first pass aims at open transactions. The next leaves the moment to chance.
    boolean aimed = number / ROUNDS.size() % 2 == 0;
    programs.awaitProgress();
    Duration workTime = Duration.ofSeconds(number == 0 ? 1 : 8);
    Thread.sleep(workTime);
    for (DeskFault fault : faults) {
      inject(fault, programs, aimed);
      programs.awaitProgress();
    }
    Thread.sleep(workTime);
    programs.copyLedgers();
    snapshots.create(directory, "busy");
    programs.stop();
    deployment.awaitHealthy();
    programs.run("verify");
    snapshots.create(directory, "idle");
    programs.run("verify-read-only");
    programs.count();
    List<String> findings = programs.findings();
    journal.check(
        findings.isEmpty(), name + " with " + faults + ":\n  " + String.join("\n  ", findings));
  }

  private void inject(DeskFault fault, Programs programs, boolean aimed) throws Exception {
    if (aimed && fault.expiresLocks()) {
      programs.holdTransactions();
    }
    Thread.sleep(random.nextInt(700, 2000));
    String name = fault.name().toLowerCase(Locale.ROOT);
    journal.log("fault " + name);
    journal.count(name);
    programs.duringFault(() -> fault.inject(this));
  }

  void killLaptopMounts() throws Exception {
    for (SupervisedMount mount : laptopMounts) {
      mount.killServer();
    }
  }
}
