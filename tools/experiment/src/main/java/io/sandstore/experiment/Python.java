package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The interpreter that runs clients/python/benchmarks/workloads. */
record Python(String interpreter) {

  /** Uses $PYTHON, or else an environment that is installed on first use. */
  static Python find() throws IOException {
    return new Python(Shell.HERE.run(Checkout.resolve(".ci/python-env").toString(), "workloads"));
  }

  /** Throws IllegalArgumentException if an option is invalid or a module is missing. */
  void check(WorkloadPlan plan) {
    for (String name : plan.names()) {
      try {
        Shell.HERE.run(command(name, List.of("--check", "--local=."), plan));
      } catch (IOException e) {
        throw new IllegalArgumentException(ErrorText.of(e).replaceFirst("^env: ", ""), e);
      }
    }
  }

  /** Returns a command line in which the plan's options override {@code flags}. */
  List<String> command(String workload, List<String> flags, WorkloadPlan plan) {
    String path =
        Checkout.resolve("clients/python/src")
            + ":"
            + Checkout.resolve("clients/python/benchmarks");
    List<String> command =
        new ArrayList<>(
            List.of("env", "PYTHONPATH=" + path, interpreter, "-m", "workloads", workload));
    command.addAll(flags);
    command.addAll(plan.flags());
    return command;
  }
}
