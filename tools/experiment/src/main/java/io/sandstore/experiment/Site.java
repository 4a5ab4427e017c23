package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Where an experiment takes place. It can be closed at any time, and more than once. */
interface Site extends AutoCloseable {

  /**
   * Prepares the site, before any other call. Returns facts about the code that will run.
   *
   * @param owner identifies the experiment; what an earlier process left under it is removed
   */
  Map<String, String> open(List<String> profiles, String owner) throws IOException;

  /** Probes the connection to the site, within seconds. */
  boolean isReachable();

  /** Probes what else a run needs in order to start nodes. */
  default boolean canStartNodes() {
    return true;
  }

  /** Of the machine that has the disk. */
  Shell shell();

  /** Returns the means to create file systems on that machine. */
  Mkfs mkfs();

  /** On that machine, on the disk that is asked about. */
  Path directory();

  /** Below that directory; removed before and after each turn, so nobody else's has this name. */
  Path home();

  /** Nodes that do not run yet. */
  Nodes nodes(NodeProfile profile, Disk disk, OutageWatch watch) throws IOException;

  /** Stops the processes that a killed experiment left on a substrate. */
  void stopLeftovers(Disk disk) throws IOException;

  @Override
  void close() throws IOException;
}
