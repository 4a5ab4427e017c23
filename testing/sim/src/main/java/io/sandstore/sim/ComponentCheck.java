package io.sandstore.sim;

import io.sandstore.component.BlockMedium;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.profile.ChosenComponents;
import io.sandstore.profile.ConfiguredProfile;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.stream.Stream;

/**
 * Checks the medium, codec and policies that a profile names: against their contracts, under
 * crashes, and in simulated clusters. {@code make check-component} runs it, and so can a
 * component's own tests, in a JVM with {@code --add-opens java.base/java.lang=ALL-UNNAMED}.
 */
public final class ComponentCheck {

  /** The largest number of seeds in one check. */
  public static final int SEEDS_MAX = 100_000;

  private static final Duration STAGE_LIMIT = Duration.ofMinutes(2);
  private static final Duration CLUSTER_LIMIT = Duration.ofMinutes(10);
  private static final int CRASH_RUNS_PER_SEED = 20;
  private static final long CLUSTER_STEPS = 10_000;

  /** Seeds that this divides also add and remove nodes, which takes several times as long. */
  private static final int RESIZING = 4;

  /** A broken rule. The message has its name, the seed and the command that replays it. */
  public static final class Failure extends AssertionError {
    private static final long serialVersionUID = 1;

    private Failure(String message, Throwable cause) {
      super(message, cause);
    }
  }

  private final String profileName;
  private final Profile profile;
  private final ChosenComponents components;
  private final Duration stageLimit;
  private final Consumer<String> progress;

  ComponentCheck(String profileName, Duration stageLimit, Consumer<String> progress) {
    this.profileName = profileName;
    this.profile = Profile.named(profileName);
    this.components =
        componentsOf(profile)
            .filter(
                c ->
                    Stream.of(c.medium(), c.codec(), c.eviction(), c.placement())
                        .anyMatch(Optional::isPresent))
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "profile %s names no component: set blocks, codec, eviction or placement to one"
                            .formatted(profileName)));
    this.stageLimit = stageLimit;
    this.progress = progress;
  }

  /**
   * Runs the check, and prints its progress to standard output.
   *
   * @param profile the path of a profile file, whose components are on the class path
   * @param firstSeed 0 or more
   * @param seeds 1 to {@link #SEEDS_MAX}; each takes a few seconds
   * @throws Failure if a component breaks a rule
   * @throws IllegalArgumentException if the profile is invalid or names no component
   */
  public static void run(String profile, int firstSeed, int seeds) throws InterruptedException {
    new ComponentCheck(profile, STAGE_LIMIT, System.out::println).check(firstSeed, seeds);
  }

  /** Takes the arguments of {@link #run}. Exits with 4 for a broken rule, and 64 for bad input. */
  public static void main(String[] args) throws InterruptedException {
    try {
      if (args.length != 3) {
        throw new IllegalArgumentException("usage: ComponentCheck PROFILE SEED SEEDS");
      }
      run(args[0], number("SEED", args[1]), number("SEEDS", args[2]));
      System.exit(0);
    } catch (IllegalArgumentException e) {
      System.err.println("check-component: " + e.getMessage());
      System.exit(64);
    } catch (Failure e) {
      Optional.ofNullable(e.getCause())
          .map(Throwable::getCause)
          .ifPresent(Throwable::printStackTrace);
      System.out.println("FAILED " + e.getMessage());
      System.exit(4);
    }
  }

  private static int number(String name, String value) {
    if (!value.matches("[0-9]{1,9}")) {
      throw new IllegalArgumentException(
          "%s must be a number of at most 9 digits, not '%s'".formatted(name, value));
    }
    return Integer.parseInt(value);
  }

  private static Optional<ChosenComponents> componentsOf(Profile profile) {
    return profile instanceof ConfiguredProfile configured
        ? Optional.of(configured.components())
        : Optional.empty();
  }

  static boolean hasMedium(Profile profile) {
    return componentsOf(profile).flatMap(ChosenComponents::medium).isPresent();
  }

  static boolean hasCodec(Profile profile) {
    return componentsOf(profile).flatMap(ChosenComponents::codec).isPresent();
  }

  void check(long first, int seeds) throws InterruptedException {
    if (first < 0 || seeds < 1 || seeds > SEEDS_MAX) {
      throw new IllegalArgumentException(
          "SEED must be 0 or more and SEEDS from 1 to %d, not %d and %d"
              .formatted(SEEDS_MAX, first, seeds));
    }
    if (!Object.class.getModule().isOpen("java.lang", getClass().getModule())) {
      throw new IllegalArgumentException(
          "the simulator needs the JVM option --add-opens java.base/java.lang=ALL-UNNAMED");
    }
    checkContracts(first, seeds);
    if (hasMedium(profile)) {
      checkCrashes(first, seeds);
    }
    if (hasMedium(profile) || hasCodec(profile) || components.placement().isPresent()) {
      checkClusters(first, seeds);
    }
    progress.accept(
        "PASSED %s with seeds %d to %d".formatted(profileName, first, first + seeds - 1));
  }

  private void stage(String subject, long seed, Duration limit, BrokenRule.Calls calls)
      throws InterruptedException {
    try {
      new Watchdog(limit).run("Contract", calls);
    } catch (BrokenRule broken) {
      throw new Failure(
          "%s, seed %d: %s%nreplay: make check-component PROFILE=%s SEED=%d SEEDS=1"
              .formatted(subject, seed, broken.getMessage(), profileName, seed),
          broken);
    }
  }

  private void checkContract(
      String subject, long first, int seeds, LongFunction<BrokenRule.Calls> calls)
      throws InterruptedException {
    for (long seed = first; seed < first + seeds; seed++) {
      stage(subject, seed, stageLimit, calls.apply(seed));
    }
    progress.accept(subject + ": the contract holds");
  }

  private void checkContracts(long first, int seeds) throws InterruptedException {
    Host host = JvmHost.create(2);
    if (components.eviction().isPresent()) {
      var policy = components.eviction().get();
      checkContract(
          "eviction " + policy.provider().name(),
          first,
          seeds,
          seed ->
              () -> {
                ProviderContract.check(policy.provider(), policy.options());
                new PolicyContract(policy.provider(), policy.options(), seed).check(host.threads());
              });
    }
    if (components.placement().isPresent()) {
      var policy = components.placement().get();
      checkContract(
          "placement " + policy.provider().name(),
          first,
          seeds,
          seed ->
              () -> {
                ProviderContract.check(policy.provider(), policy.options());
                new PlacementContract(policy.provider(), policy.options(), seed).check();
              });
    }
    if (components.codec().isPresent()) {
      var codec = components.codec().get();
      checkContract(
          "codec " + codec.provider().name(),
          first,
          seeds,
          seed ->
              () -> {
                ProviderContract.check(codec.provider(), codec.options());
                new CodecContract(codec.provider(), codec.options(), seed).check(host.threads());
              });
    }
    if (components.medium().isPresent()) {
      BlockMedium.Provider provider = components.medium().get().provider();
      Map<String, String> options = components.medium().get().options();
      checkContract(
          "medium %s on the simulated disk".formatted(provider.name()),
          first,
          seeds,
          seed ->
              () -> {
                ProviderContract.check(provider, options);
                new MediumFaults(provider, options, seed).checkContract();
              });
      checkContract(
          "medium %s on a real disk".formatted(provider.name()),
          first,
          1,
          seed ->
              () -> {
                Path directory = Files.createTempDirectory("sandstore-check");
                try {
                  new MediumContract(provider, options, host, new FileDisk(directory), seed)
                      .check();
                } finally {
                  deleteTree(directory);
                }
              });
    }
  }

  /** Ignores errors, which would hide a broken rule: a failed medium may still be writing. */
  private static void deleteTree(Path directory) {
    try (Stream<Path> paths = Files.walk(directory)) {
      paths.sorted(Comparator.reverseOrder()).forEach(path -> path.toFile().delete());
    } catch (IOException | UncheckedIOException e) {
      // It is in the temporary directory.
    }
  }

  private void checkCrashes(long first, int seeds) throws InterruptedException {
    var medium = components.medium().orElseThrow();
    String subject = "medium %s under crashes".formatted(medium.provider().name());
    AtomicInteger verified = new AtomicInteger();
    for (long seed = first; seed < first + seeds; seed++) {
      MediumFaults faults = new MediumFaults(medium.provider(), medium.options(), seed);
      stage(
          subject,
          seed,
          stageLimit,
          () -> {
            for (int i = 0; i < CRASH_RUNS_PER_SEED; i++) {
              verified.addAndGet(faults.checkCrashes());
            }
          });
    }
    progress.accept(
        "%s: %d crashes, %d synced blocks verified"
            .formatted(
                subject,
                (long) seeds * CRASH_RUNS_PER_SEED * MediumFaults.CRASHES,
                verified.get()));
  }

  private void checkClusters(long first, int seeds) throws InterruptedException {
    for (long seed = first; seed < first + seeds; seed++) {
      long current = seed;
      stage("cluster", seed, CLUSTER_LIMIT, () -> simulate(current));
    }
  }

  private void simulate(long seed) {
    // A policy needs a choice: more than three nodes, or several disks.
    boolean places = components.placement().isPresent();
    boolean resizes = seed % (places ? 2 : RESIZING) == 0 && profile.isResizable();
    Simulation.Summary summary;
    try {
      summary =
          new Simulation(seed, withThreeReplicas(), resizes, true, places && !resizes)
              .run(CLUSTER_STEPS);
    } catch (Simulation.Violation e) {
      throw new BrokenRule("Invariant", e.what());
    }
    Map<String, Integer> faults = new TreeMap<>(summary.faults());
    int corruptions = faults.getOrDefault(Simulation.BLOCK_DAMAGE, 0);
    BrokenRule.require(
        corruptions > 0, "UsesDisk", "no file below blocks/ could be corrupted in the whole run");
    progress.accept(
        "cluster, seed %d: %d operations, %d power losses, %d corrupted files%s"
            .formatted(
                seed,
                summary.acknowledged(),
                count(faults, "power loss|crash at a write"),
                corruptions,
                resizes
                    ? ", %d nodes added".formatted(count(faults, "added node|ninth node"))
                    : ""));
  }

  private static int count(Map<String, Integer> faults, String regex) {
    return faults.entrySet().stream()
        .filter(fault -> fault.getKey().matches(".*(" + regex + ").*"))
        .mapToInt(Map.Entry::getValue)
        .sum();
  }

  /** With fewer replicas, the simulator's faults would lose data on any medium. */
  private Profile withThreeReplicas() {
    String parts = profile.line().replaceFirst(",replicas:[12]\\b", "");
    return parts.equals(profile.line())
        ? profile
        : Profile.of(profile.name(), parts)
            .withOptions(profile.ofNodes().getOrDefault(Profile.OPTIONS, ""));
  }
}
