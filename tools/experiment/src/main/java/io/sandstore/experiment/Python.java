package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;

/** Runs clients/python/benchmarks/workloads on this machine. */
final class Python {

  private Python() {}

  /**
   * Returns the program. It uses $PYTHON, or else an environment that is installed on first use.
   */
  static Shell workloads() throws IOException {
    String interpreter = Shell.HERE.run(Checkout.resolve(".ci/python-env").toString(), "workloads");
    String path =
        Checkout.resolve("clients/python/src")
            + ":"
            + Checkout.resolve("clients/python/benchmarks");
    return Shell.HERE.through("env", "PYTHONPATH=" + path, interpreter, "-m", "workloads");
  }
}
