package io.sandstore.cli;

import io.sandstore.cli.internal.training.TrainingCluster;
import io.sandstore.cli.internal.training.TrainingCommands;
import java.nio.file.Path;
import java.util.List;

/** The main class of the JVMs that record an AOT cache. Runs several commands in one process. */
final class TrainingRun {

  private TrainingRun() {}

  /**
   * @param args {@code servers} or {@code commands}, the cluster's directory, and its ports
   */
  public static void main(String[] args) {
    int status = 1;
    try {
      var _ = Main.setUpProcess();
      TrainingCluster cluster = TrainingCluster.of(Path.of(args[1]), args[2]);
      if (args[0].equals("servers")) {
        cluster.serve(TrainingRun::execute);
      } else {
        TrainingCommands.run(cluster, TrainingRun::execute);
      }
      status = 0;
    } catch (Exception e) {
      System.err.println("training failed: " + e);
    } finally {
      Runtime.getRuntime().halt(status);
    }
  }

  private static void execute(List<String> words) {
    int status = Main.run(words.toArray(String[]::new));
    if (status != 0) {
      throw new IllegalStateException("%s exited with %d".formatted(words, status));
    }
  }
}
