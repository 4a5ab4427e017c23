package io.sandstore.cli.internal.training;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/**
 * Runs the most common commands once. The JVM loads every class in a cache when it starts, so a
 * command that is added here delays all others.
 */
public final class TrainingCommands {

  private TrainingCommands() {}

  public static void run(TrainingCluster cluster, Consumer<List<String>> commands)
      throws IOException {
    Path local = Files.createDirectory(cluster.directory().resolve("commands"));
    Path file = Files.write(local.resolve("file"), new byte[100_000]);
    Path tree = local.resolve("tree");
    for (int i = 0; i < 4; i++) {
      Files.write(Files.createDirectories(tree.resolve("d" + i)).resolve("file"), new byte[20_000]);
    }
    List.of(
            List.of("--help"),
            List.of("--version"),
            List.of("ls", "--help"),
            List.of("certs", "create", local.resolve("certs").toString(), "--node", "a"),
            List.of("cluster", "down", "--dir", local.toString()),
            List.of("profile", "check", "raft"),
            cluster.client("status"),
            cluster.client("mkdir", "/commands"),
            cluster.client("put", file.toString(), "/commands/file"),
            cluster.client("ls", "/"),
            cluster.client("ls", "-l", "/commands/*"),
            cluster.client("stat", "/commands/file"),
            cluster.client("get", "/commands/file", local.resolve("copy").toString()),
            cluster.client("put", tree.toString(), "/commands/tree"),
            cluster.client("sync", tree.toString(), "sand:/commands/tree"),
            cluster.client("get", "/commands/tree", local.resolve("tree-copy").toString()),
            cluster.client("find", "/commands"),
            cluster.client("mv", "/commands/file", "/commands/moved"),
            cluster.client("rm", "-r", "/commands"))
        .forEach(commands);
    Files.createFile(done(cluster));
  }

  /** Returns the file that exists once the commands no longer need the cluster. */
  static Path done(TrainingCluster cluster) {
    return cluster.directory().resolve("commands.done");
  }
}
