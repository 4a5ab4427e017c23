package io.sandstore.cli;

import io.sandstore.cli.internal.admin.NodeCommand;
import java.nio.file.Path;
import java.util.Objects;
import picocli.CommandLine;

/**
 * Runs {@code sandstore node} on a {@link HaltingDisk}. The system property {@code
 * sandstore.test.halt} names the disk's order file.
 */
final class HaltingNode {

  private HaltingNode() {}

  public static void main(String[] args) {
    Path order = Path.of(System.getProperty("sandstore.test.halt"));
    CommandLine line = Main.commandLine(args);
    NodeCommand node = Objects.requireNonNull(line.getSubcommands().get("node")).getCommand();
    node.diskWrapper = disk -> new HaltingDisk(disk, order);
    System.exit(line.execute(args));
  }
}
