package io.sandstore.experiment;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.bench.Bench;
import io.sandstore.bench.internal.load.LoadPlan;
import io.sandstore.experiment.internal.runner.ResultFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * What an experiment asks, kept beside its answers, so that it can be gone on with.
 *
 * @param substrates as they were described when it began; none in a plan of an older release
 * @param warmUpSeconds of each turn, shared by the phases: a Java process begins slowly
 * @param diskGibibytes of each image
 * @param files that there are before the phases: how a store does when it has grown
 * @param aged the substrate was filled and overwritten before
 * @param machine hardware, kernel, Java, commit
 * @param workloads run instead of the phases; none in a plan of an older release
 * @param loadInPod true if the load runs on the nodes' machine in Kubernetes
 * @param owner marks what the experiment creates in Kubernetes, so that a resume can remove it
 * @param maxRounds the limit up to which rounds are added to {@code rounds}
 * @param versions none unless the experiment compares versions; the first is the baseline
 * @param flightRecorder true to record a profile of each run
 */
record Plan(
    String id,
    String question,
    List<Turn.Pair> pairs,
    List<Substrate> substrates,
    int rounds,
    List<Bench.Phase> phases,
    List<Integer> concurrencies,
    int seconds,
    int warmUpSeconds,
    int diskGibibytes,
    long files,
    boolean aged,
    Map<String, String> machine,
    WorkloadPlan workloads,
    Sweep sweep,
    boolean coldReads,
    boolean loadInPod,
    String owner,
    int maxRounds,
    List<Version> versions,
    boolean flightRecorder) {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String FILE = "plan.json";

  /** Of the plan and its runs. Releases up to 0.4.0 wrote version 1, without the field. */
  private static final int VERSION = 3;

  Plan {
    substrates = Objects.requireNonNullElse(substrates, List.of());
    workloads = Objects.requireNonNullElse(workloads, WorkloadPlan.NONE);
    sweep = Objects.requireNonNullElse(sweep, Sweep.NONE);
    owner = Objects.requireNonNullElseGet(owner, () -> UUID.randomUUID().toString());
    maxRounds = Math.max(rounds, maxRounds);
    versions = Objects.requireNonNullElse(versions, List.of());
  }

  Optional<Version> version(Turn.Pair pair) {
    return versions.stream().filter(version -> version.label().equals(pair.version())).findFirst();
  }

  LoadPlan load() {
    return new LoadPlan(
        phases, concurrencies, seconds, warmUpSeconds, files, coldReads, flightRecorder);
  }

  /** Returns the profiles as the user named them, without those that a sweep derives. */
  List<String> profiles() {
    return pairs.stream().map(pair -> sweep.base(pair.profile())).distinct().toList();
  }

  /**
   * @param shipped where it is looked for if the plan does not have it
   */
  Substrate substrate(String name, Path shipped) throws IOException {
    Optional<Substrate> kept = substrates.stream().filter(s -> s.name().equals(name)).findFirst();
    return kept.isPresent() ? kept.get() : Substrate.read(shipped, name);
  }

  boolean hasWorkloads() {
    return !workloads.names().isEmpty();
  }

  void write(Path directory) throws IOException {
    ObjectNode stored = JSON.createObjectNode().put("version", VERSION);
    stored.setAll(JSON.<ObjectNode>valueToTree(this));
    ResultFile.writeAtomically(directory.resolve(FILE), stored);
  }

  static Plan read(Path directory) throws IOException {
    Path file = directory.resolve(FILE);
    if (!Files.exists(file)) {
      throw new IllegalArgumentException(
          directory + " contains no experiment (missing " + FILE + ")");
    }
    ObjectNode stored = JSON.readValue(file.toFile(), ObjectNode.class);
    int version = stored.path("version").asInt(1);
    if (version > VERSION) {
      throw new IllegalArgumentException(
          "%s has version %d, but this release reads up to %d: use a later release"
              .formatted(file, version, VERSION));
    }
    stored.remove("version");
    return JSON.treeToValue(stored, Plan.class);
  }

  /** Keeps a turn; a run that is killed meanwhile has it wholly or not at all. */
  static void keep(Path directory, Turn turn) throws IOException {
    ResultFile.writeAtomically(file(directory, turn.round(), turn.side()), turn);
  }

  private static Path file(Path directory, int round, Turn.Pair pair) {
    return directory.resolve("turns").resolve(runName(round, pair) + ".json");
  }

  /** Returns the directory of a run's logs, metrics and recordings. */
  static Path runDirectory(Path directory, int round, Turn.Pair pair) {
    return directory.resolve("runs").resolve(runName(round, pair));
  }

  private static String runName(int round, Turn.Pair pair) {
    return "%03d-%s-%s".formatted(round, fileName(pair.profile()), pair.substrate())
        + (pair.version().isEmpty() ? "" : "-" + fileName(pair.version()));
  }

  static String fileName(String text) {
    return text.replaceAll("[^A-Za-z0-9-]", "_");
  }

  /** Returns true if a run has a stored result, and was not failed, skipped or disturbed. */
  static boolean isFinished(Path directory, int round, Turn.Pair pair) throws IOException {
    Path file = file(directory, round, pair);
    if (!Files.exists(file)) {
      return false;
    }
    Turn turn = JSON.readValue(file.toFile(), Turn.class);
    return turn.problem().isEmpty() && !turn.wasDisturbed();
  }

  /** All turns that were taken, in their order. */
  static List<Turn> turns(Path directory) throws IOException {
    Path turns = directory.resolve("turns");
    if (!Files.exists(turns)) {
      return List.of();
    }
    List<Turn> all = new ArrayList<>();
    try (Stream<Path> files = Files.list(turns)) {
      for (Path file : files.filter(f -> f.toString().endsWith(".json")).sorted().toList()) {
        all.add(JSON.readValue(file.toFile(), Turn.class));
      }
    }
    return all;
  }
}
