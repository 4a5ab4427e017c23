package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The machine learning workloads of an experiment.
 *
 * @param options flags of the Python program, without their leading dashes
 * @param memoryMebibytes memory for blocks per node in a memory profile; 0 keeps the profile's
 */
record WorkloadPlan(List<String> names, Map<String, String> options, int memoryMebibytes) {

  static final WorkloadPlan NONE = new WorkloadPlan(List.of(), Map.of(), 0);

  private static final List<String> KNOWN =
      List.of("training", "checkpoint", "model-load", "kvcache");

  /** The experiment chooses the directories, and a peer would not accept its random key. */
  private static final Set<String> RESERVED = Set.of("mount", "local", "peer");

  /** Validates the command line. {@link #check} validates the options' values. */
  static WorkloadPlan of(List<String> names, Map<String, String> options, int memoryMebibytes) {
    for (String name : names) {
      if (!KNOWN.contains(name)) {
        throw new IllegalArgumentException(
            "unknown workload '%s': choose from %s".formatted(name, String.join(", ", KNOWN)));
      }
    }
    for (String option : options.keySet()) {
      if (RESERVED.contains(option)) {
        throw new IllegalArgumentException(
            "cannot set %s in an experiment: run 'python -m workloads' directly".formatted(option));
      }
    }
    if (memoryMebibytes < 0) {
      throw new IllegalArgumentException("--memory must be positive, not " + memoryMebibytes);
    }
    if (names.isEmpty() && (!options.isEmpty() || memoryMebibytes > 0)) {
      throw new IllegalArgumentException("--workload-option and --memory need --workloads");
    }
    return new WorkloadPlan(names.stream().distinct().toList(), options, memoryMebibytes);
  }

  /**
   * Has the workloads validate their options and modules.
   *
   * @param program runs {@code python -m workloads}
   * @throws IllegalArgumentException if an option is invalid or a module is missing
   */
  void check(Shell program) {
    for (String name : names) {
      try {
        program.run(arguments(name, List.of("--check", "--local=.")));
      } catch (IOException e) {
        throw new IllegalArgumentException(ErrorText.of(e).replaceFirst("^" + name + ": ", ""), e);
      }
    }
  }

  /** Returns the program's arguments, in which this plan's options override {@code defaults}. */
  List<String> arguments(String name, List<String> defaults) {
    return Stream.of(List.of(name), defaults, flags()).flatMap(List::stream).toList();
  }

  List<String> flags() {
    return options.entrySet().stream()
        .map(option -> "--" + option.getKey() + "=" + option.getValue())
        .toList();
  }
}
