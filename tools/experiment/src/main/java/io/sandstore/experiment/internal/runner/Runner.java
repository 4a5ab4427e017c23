package io.sandstore.experiment.internal.runner;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/**
 * Runs the workloads of one benchmark on its peers in alternating rounds. The result file is
 * updated after every measured run, so an interrupted benchmark keeps the runs that it completed.
 *
 * <p>With {@code -Dbench.quick=true}, every workload runs one round and no warm-up round.
 *
 * <p>Not thread-safe.
 */
public final class Runner {

  /** Measures one peer once. An exception ends the benchmark. */
  @FunctionalInterface
  public interface Workload<P> {
    void measure(P peer, Run run) throws Exception;
  }

  /** The number of rounds that are discarded, and of those that follow and count. */
  public record Rounds(int warmUp, int measured) {
    public static final Rounds ONE = new Rounds(0, 1);

    public Rounds {
      if (measured < 1) {
        throw new IllegalArgumentException("rounds must be at least 1, not " + measured);
      }
      if (warmUp < 0) {
        throw new IllegalArgumentException("warm-up rounds must be at least 0, not " + warmUp);
      }
    }
  }

  /** A place in the schedule. {@code index} is the number of earlier rounds. */
  public record Slot<P>(int index, P peer) {}

  /** The key in the setup that marks the result of a quick run. */
  static final String QUICK = "quick";

  private final ResultFile file;
  private final String name;
  private final List<String> baselines;
  private final Map<String, String> setup;
  private final CpuTicks ticksAtStart;
  private final Set<String> peerNames = new LinkedHashSet<>();
  private final List<Result.Sample> samples = new ArrayList<>();

  /** Creates a runner that uses the checkout's result file. */
  public Runner(String name, Path disk, String... baselines) throws IOException {
    this(ResultFile.standard(), name, disk, baselines);
  }

  /**
   * Creates a runner whose first measured run replaces the result of the same name.
   *
   * @param disk an existing directory on the file system that holds the peers' data
   * @param baselines names of the peers to compare the others with
   */
  public Runner(ResultFile file, String name, Path disk, String... baselines) throws IOException {
    var _ = file.read(); // An unreadable file must not fail only after a long run.
    this.file = file;
    this.name = name;
    this.baselines = List.of(baselines);
    this.setup = new Machine(Shell.HERE).describe("disk", disk, List.of());
    setup.put("started", Instant.now().truncatedTo(ChronoUnit.SECONDS).toString());
    if (isQuick()) {
      setup.put(QUICK, "one round without warm-up");
    }
    this.ticksAtStart = CpuTicks.now(Shell.HERE);
  }

  /** Returns true if benchmarks only have to show that they work. */
  public static boolean isQuick() {
    return Boolean.getBoolean("bench.quick");
  }

  /** Lists every peer once per round. The order rotates, because the machine's speed drifts. */
  public static <P> List<Slot<P>> schedule(int rounds, List<P> peers) {
    List<Slot<P>> slots = new ArrayList<>();
    for (int index = 0; index < rounds; index++) {
      for (int place = 0; place < peers.size(); place++) {
        slots.add(new Slot<>(index, peers.get((index + place) % peers.size())));
      }
    }
    return slots;
  }

  /** Runs a workload on one peer, which its {@code toString} names. */
  public <P> void run(Rounds rounds, P peer, Workload<P> workload) throws Exception {
    compare(rounds, List.of(peer), Object::toString, workload);
  }

  /** Runs a workload on all peers, and adds its samples to those of earlier calls. */
  public <P> void compare(
      Rounds rounds, List<P> peers, Function<P, String> nameOf, Workload<P> workload)
      throws Exception {
    Rounds actual = isQuick() ? Rounds.ONE : rounds;
    peers.stream().map(nameOf).forEach(peerNames::add);
    for (Slot<P> slot : schedule(actual.warmUp + actual.measured, peers)) {
      Run run = new Run(slot.index, actual.warmUp, nameOf.apply(slot.peer));
      workload.measure(slot.peer, run);
      if (!run.isWarmUp()) {
        samples.addAll(run.samples);
        double steal = CpuTicks.now(Shell.HERE).since(ticksAtStart).stealPercent();
        setup.put("CPU steal", String.format(Locale.ROOT, "%.1f%%", steal));
        file.put(new Result(name, setup, List.copyOf(peerNames), baselines, samples));
      }
    }
  }

  /** Returns this benchmark's tables as Markdown, generated from the result file. */
  public String tables() throws IOException {
    return peerNames.isEmpty() ? "" : file.read(name).markdown();
  }
}
