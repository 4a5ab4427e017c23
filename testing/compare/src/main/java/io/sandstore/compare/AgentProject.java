package io.sandstore.compare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** A generated git repository with ignored dependencies, and an agent's first commands in it. */
final class AgentProject {
  static final int FILES_PER_PACKAGE = 20;

  private static final String PADDING = "# a line of a generated module\n".repeat(64);
  private static final Pattern TIME = Pattern.compile("(?m)^done at (\\d+)$");

  /** The test loads one source file and one package. The times exclude what follows the script. */
  private static final String AGENT =
      """
      set -eu
      loaded=0
      for file in src/p0/m0.sh deps/p0/*.sh; do . "./$file"; done
      [ "$loaded" = %d ]
      date '+done at %%s%%3N'
      changes=$(git status --porcelain)
      [ -z "$changes" ]
      date '+done at %%s%%3N'
      """
          .formatted(1 + FILES_PER_PACKAGE);

  /** Changes the 20 files of one package, and commits them. */
  private static final String EDIT =
      """
      set -eu
      for file in "src/p$1"/*.sh; do echo "# $SANDSTORE_WORKSPACE" >>"$file"; done
      git -c user.name=agent -c user.email=agent@example.invalid commit -qam edit
      """;

  private static final String WORKTREE =
      """
      set -eu
      git -C "$1" worktree add --quiet "$2"
      cp -r "$1/deps" "$2/"
      cd "$2"
      exec sh "$3"
      """;

  /** Also that of its directory in the rig. */
  final String name;

  final Path script;
  final Path edit;

  private final Rig rig;
  private final Path worktreeScript;
  private final Commands commands;

  AgentProject(Rig rig, String name, int sources, int dependencies)
      throws IOException, InterruptedException {
    this.rig = rig;
    this.name = name;
    script = Files.writeString(rig.path(name + "-agent.sh"), AGENT);
    edit = Files.writeString(rig.path(name + "-edit.sh"), EDIT);
    worktreeScript = Files.writeString(rig.path(name + "-worktree.sh"), WORKTREE);
    commands = new Commands(rig.path(name + "-home"));
    Path top = rig.path(name);
    write(top.resolve("src"), sources);
    write(top.resolve("deps"), dependencies);
    Files.writeString(top.resolve(".gitignore"), "/deps/\n");
    String git = "git -c gc.auto=0 -c user.name=agent -c user.email=agent@example.invalid ";
    for (String arguments : List.of("init -q", "add .", "commit -qm start", "gc -q")) {
      commands.run(top, (Object[]) (git + arguments).split(" "));
    }
  }

  private static void write(Path directory, int files) throws IOException {
    for (int i = 0; i < files; i++) {
      Path parent = Files.createDirectories(directory.resolve("p" + i / FILES_PER_PACKAGE));
      Files.writeString(
          parent.resolve("m" + i + ".sh"), "loaded=$((loaded + 1)) # " + i + "\n" + PADDING);
    }
  }

  void copyTo(Path root) throws IOException, InterruptedException {
    commands.run(rig.path(""), "cp", "-r", name, root);
  }

  /** Keeps the user's git configuration and state directory out of a command. */
  void isolate(ProcessBuilder command) {
    Map<String, String> environment = command.environment();
    environment.keySet().removeIf(variable -> variable.matches("(GIT|XDG)_.*"));
    environment.put("GIT_CONFIG_GLOBAL", "/dev/null");
    environment.put("GIT_CONFIG_NOSYSTEM", "1");
    environment.put("XDG_STATE_HOME", rig.path("state").toString());
  }

  /** Runs {@link #script} in a new worktree of this project's copy in a directory. */
  String startInWorktree(Path root, String agent) throws IOException {
    return rig.runWithin(
        Duration.ofMinutes(30),
        "sh %s %s %s %s",
        worktreeScript,
        root.resolve(name),
        root.resolve(agent),
        script);
  }

  /** Returns the two times in the output of {@link #script}, in milliseconds since 1970. */
  static List<Long> times(String output) throws IOException {
    List<Long> times = TIME.matcher(output).results().map(m -> Long.valueOf(m.group(1))).toList();
    if (times.size() != 2) {
      throw new IOException("the agent's script did not report two times: " + output);
    }
    return times;
  }
}
