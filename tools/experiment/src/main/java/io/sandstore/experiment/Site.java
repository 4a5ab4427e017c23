package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Where an experiment takes place. It can be closed at any time, and more than once. */
interface Site extends AutoCloseable {

  /**
   * The needs of an experiment.
   *
   * @param owner identifies the experiment; what an earlier process left under it is removed
   * @param earlier the stored facts on a resume, and otherwise empty
   */
  record Setup(
      String owner,
      List<String> profiles,
      List<Version> versions,
      WorkloadPlan workloads,
      Map<String, String> earlier) {}

  /** Resolves a name of {@code --versions}, before the site is opened. */
  default Version version(String name) throws IOException {
    return Version.ofGit(name);
  }

  /** Prepares the site, before the calls below. Returns facts about the code that will run. */
  Map<String, String> open(Setup setup) throws IOException;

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

  /** Returns the directory that has the nodes' own, relative to a substrate's. */
  default String nodesDirectory() {
    return "";
  }

  /** Nodes that do not run yet. */
  Nodes nodes(RunSetup run, Disk disk, OutageWatch watch) throws IOException;

  /** A cluster for one workload, which does not run yet. */
  WorkloadCluster workloadCluster(RunSetup run, Disk disk, OutageWatch watch) throws IOException;

  /** Stops the processes that a killed experiment left on a substrate. */
  void stopLeftovers(Disk disk) throws IOException;

  @Override
  void close() throws IOException;
}
