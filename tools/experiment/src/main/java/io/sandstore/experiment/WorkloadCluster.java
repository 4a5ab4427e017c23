package io.sandstore.experiment;

import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * Three nodes with TLS, an HTTPS gateway, a mount, and the program that uses them. Any thread may
 * close it, and nothing starts after that.
 */
interface WorkloadCluster extends AutoCloseable {

  Duration RUN_LIMIT = Duration.ofHours(2);

  Nodes nodes();

  void start() throws IOException, InterruptedException;

  /**
   * Runs {@code python -m workloads} with the mount, and with a directory on the substrate for the
   * control. Returns the JSON that it prints.
   */
  String run(List<String> arguments) throws IOException, InterruptedException;

  /** Stops all processes. The next cluster on the same substrate starts without data. */
  @Override
  void close() throws IOException;
}
