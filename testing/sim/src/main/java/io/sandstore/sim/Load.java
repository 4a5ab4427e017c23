package io.sandstore.sim;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * What a client of a simulation does until it is told to come to an end, and what it checks then.
 */
abstract class Load {

  final Simulation simulation;
  final SimProcess process;
  private final String name;
  private boolean finishing;
  private boolean done;
  private @Nullable Throwable failure;

  /**
   * @param name for people
   */
  Load(Simulation simulation, SimProcess process, String name) {
    this.simulation = simulation;
    this.process = process;
    this.name = name;
  }

  /** Returns when {@link #isFinishing} and all has been looked at once more. */
  abstract void work() throws IOException;

  void begin() {
    process.host.threads().start("workload", this::run);
  }

  private void run() {
    try {
      work();
      done = true;
    } catch (IOException | RuntimeException | Error e) {
      failure = e;
    }
  }

  void finish() {
    finishing = true;
  }

  boolean isFinishing() {
    return finishing;
  }

  boolean isDone() {
    return done;
  }

  boolean hasFailed() {
    return failure != null;
  }

  /** Ends the process as by kill -9, from one of its own threads. */
  void die() {
    done = true;
    process.kill();
    simulation.network.drop(process);
    process.killSelf();
  }

  void rethrow() {
    if (failure instanceof Error error) {
      throw error;
    }
    if (failure != null) {
      Simulation.Violation violation = simulation.violation(name + ": " + failure);
      violation.initCause(failure);
      throw violation;
    }
  }
}
