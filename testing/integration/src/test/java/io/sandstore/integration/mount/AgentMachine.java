package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.TestCluster.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs shell scripts as an admin with a home directory of its own and {@code sandstore} on PATH.
 */
final class AgentMachine {

  /** A script that is running. */
  record Started(Process process, Path out, Path err) {
    Run await() throws IOException, InterruptedException {
      try {
        assertThat(process.waitFor(TestCluster.LIMIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
      } finally {
        process.destroyForcibly();
      }
      return new Run(process.exitValue(), Files.readString(out), Files.readString(err));
    }
  }

  final Path home;
  final Map<String, String> environment = new HashMap<>();

  /** The words before {@code sh}. */
  final List<String> prefix = new ArrayList<>();

  AgentMachine(Path home, TestCluster cluster) throws IOException {
    this.home = Files.createDirectories(home);
    List<String> options = List.of("-XX:TieredStopAtLevel=1");
    program(
        "sandstore",
        JvmOptions.command(options, System.getProperty("java.class.path")).stream()
            .collect(Collectors.joining("' '", "exec '", "' \"$@\"")));
    Files.writeString(home.resolve(".gitconfig"), "[user]\nname = a\nemail = a@example.invalid\n");
    environment.put("PATH", home + "/bin:" + System.getenv("PATH"));
    environment.put("HOME", home.toString());
    environment.put("LC_ALL", "C.UTF-8");
    environment.put("GIT_CONFIG_NOSYSTEM", "1");
    environment.put("SANDSTORECONFIG", "off");
    environment.put("SANDSTORE_SEEDS", cluster.nodes.seeds());
    environment.put("SANDSTORE_CERTS", cluster.certificates);
  }

  /** Puts a shell script on PATH. */
  void program(String name, String script) throws IOException {
    Path file = Files.createDirectories(home.resolve("bin")).resolve(name);
    Files.writeString(file, "#!/bin/sh\n" + script + "\n");
    assertThat(file.toFile().setExecutable(true, false)).isTrue();
  }

  /** Runs a script before each git whose arguments match a pattern of the shell. */
  void beforeGit(String pattern, String script) throws IOException {
    program(
        "git",
        "case \"$*\" in %s) %s;; esac; PATH=${PATH#*:} exec git \"$@\"".formatted(pattern, script));
  }

  Started start(String script) throws IOException {
    Path out = Files.createTempFile(home, "out", "");
    Path err = Files.createTempFile(home, "err", "");
    List<String> words = Stream.concat(prefix.stream(), Stream.of("sh", "-ec", script)).toList();
    ProcessBuilder builder = new ProcessBuilder(words).directory(home.toFile());
    builder.environment().clear();
    builder.environment().putAll(environment);
    builder.redirectOutput(out.toFile()).redirectError(err.toFile());
    return new Started(builder.start(), out, err);
  }

  Run run(int code, String script) throws IOException, InterruptedException {
    Run run = start(script).await();
    assertThat(run.code()).as("%s%n%s%s", script, run.out(), run.err()).isEqualTo(code);
    return run;
  }

  /** Returns the standard output of a script that must succeed. */
  String run(String script) throws IOException, InterruptedException {
    return run(0, script).out().strip();
  }

  /** Returns the lines of the mount table for this machine's workspaces. */
  List<String> mounts() throws IOException {
    return Files.readAllLines(Path.of("/proc/mounts")).stream()
        .filter(line -> line.contains(home + "/"))
        .toList();
  }

  /** Returns the names of the files that workspaces and journals have left. */
  List<String> stateFiles() throws IOException {
    return TestCluster.files(home.resolve(".local/state")).stream()
        // The cache of git objects outlives a workspace, and expires by age.
        .filter(file -> !home.relativize(file).toString().contains("/sandstore/git/cache-"))
        .map(file -> file.getFileName().toString())
        .filter(name -> !name.equals(".lock"))
        .toList();
  }
}
