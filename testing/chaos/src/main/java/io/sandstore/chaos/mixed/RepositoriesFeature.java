package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Lets two clones of a git repository edit one file while the other features and faults run,
 * updates one and merges both with the command line. Git judges the result. The repository is
 * outside the model.
 */
final class RepositoriesFeature implements Feature {
  private static final String SOURCE = "/repository";
  private static final List<String> CLONES = List.of("/repository-0", "/repository-1");

  @Override
  public int period() {
    return 400;
  }

  @Override
  public boolean isReady(World world) {
    return !world.faulty && !world.full;
  }

  @Override
  public void run(World world) throws Exception {
    CliClient cli = new CliClient(Actor.ADMIN, world.deployment);
    Path local = Files.createTempDirectory(world.deployment.directory, "git");
    sh(
        world,
        local,
        "git init -q --template= start; cd start; seq 9 >text; git add text; git commit -qm start");
    cli.run("put", local + "/start", SOURCE);
    for (String clone : CLONES) {
      new WorkspaceService(world.admin()).clone(SOURCE, clone, Optional.empty());
    }
    write(world, CLONES.get(0) + "/text", "first\n2\n3\n4\n5\n6\n7\n8\n9\n");
    write(world, CLONES.get(1) + "/new", "second\n");
    world.work(10);
    merge(cli, CLONES.get(0));
    world.work(10);
    if (world.random.nextBoolean()) {
      cli.run("workspace", "update", CLONES.get(1));
      write(world, CLONES.get(1) + "/text", "first\n2\n3\n4\n5\n6\n7\n8\nlast\n");
    } else {
      write(world, CLONES.get(1) + "/text", "1\n2\n3\n4\n5\n6\n7\n8\nlast\n");
    }
    merge(cli, CLONES.get(1));
    cli.run("get", SOURCE, local + "/end");
    String found =
        sh(
            world,
            local,
            "cd end; git fsck --strict --no-dangling; git status --porcelain; grep -h '[a-z]' new text");
    world.journal.check(
        found.equals("second\nfirst\nlast\n"), "after two merges, git finds " + found);
    cli.run("rm", "-r", "--no-snapshot", SOURCE);
    world.journal.count("git merge");
  }

  private static void merge(CliClient cli, String clone) throws Exception {
    cli.run("workspace", "review", clone);
    cli.run("workspace", "merge", "--no-snapshot", clone);
  }

  private static void write(World world, String path, String text) throws IOException {
    var _ = new AtomicFile(world.admin(), path).mode(0644).write(text.getBytes(UTF_8));
  }

  /** Returns both outputs of a script that must succeed. */
  private static String sh(World world, Path directory, String script) throws Exception {
    ProcessBuilder command = new ProcessBuilder("sh", "-ec", script).directory(directory.toFile());
    command.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
    for (String role : List.of("GIT_AUTHOR_", "GIT_COMMITTER_")) {
      command
          .environment()
          .putAll(Map.of(role + "NAME", "mixed", role + "EMAIL", "mixed@localhost"));
    }
    Process process = world.deployment.start(command.redirectErrorStream(true));
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    world.journal.check(process.waitFor() == 0, script + " failed: " + output);
    return output;
  }
}
