package io.sandstore.workspaces.git;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.rpc.PosixException;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs the installed git on a local repository. It reads no configuration but the given one, runs
 * no hook, and reaches no other repository. Immutable.
 */
record Git(Scratch scratch, Path directory, Map<String, String> variables) {

  /** Bounds what is read into the heap at once. */
  static final long MEMORY_BYTES_MAX = 256 << 20;

  /** A small pack can expand without bound, so a long command must leave this much of the disk. */
  private static final long FREE_BYTES_MIN = 1 << 30;

  private static final int USAGE_ERROR = 129;
  private static final Duration TIME_MAX = Duration.ofMinutes(10);
  private static final int MESSAGE_CHARS_MAX = 1000;

  /** A relative entry would find the programs among a workspace's files. */
  private static final List<String> SEARCH_PATH =
      Stream.of(System.getenv().getOrDefault("PATH", "").split(":", -1))
          .filter(entry -> entry.startsWith("/"))
          .toList();

  /** The end of a command. */
  record Exit(int code, Path output, String errors) {
    String text() throws IOException {
      if (Files.size(output) > MEMORY_BYTES_MAX) {
        throw refusal(
            "the repository is too large: git lists more than " + Text.bytes(MEMORY_BYTES_MAX));
      }
      return new String(Files.readAllBytes(output), UTF_8);
    }

    /** Returns the fields of the option {@code -z}. */
    List<String> fields() throws IOException {
      List<String> fields = List.of(text().split("\0", -1));
      return fields.subList(0, fields.size() - 1);
    }
  }

  static Optional<Path> installed(String program) {
    return SEARCH_PATH.stream()
        .map(entry -> Path.of(entry, program))
        .filter(Files::isExecutable)
        .findFirst();
  }

  static Path program() throws PosixException {
    return installed("git")
        .orElseThrow(
            () ->
                refusal(
                    "git is not installed here: run 'sandstore workspace' on a machine with git 2.39 or later"));
  }

  /** Returns a git outside any repository that reads the user's own configuration. */
  static Git ofUser(Scratch scratch) throws IOException {
    Map<String, String> variables = new HashMap<>(System.getenv());
    variables.keySet().removeIf(name -> !name.startsWith("GIT_CONFIG"));
    variables.put("GIT_DIR", "/dev/null");
    return new Git(scratch, scratch.newDirectory(), variables);
  }

  /** Returns a git with an empty working tree. */
  static Git of(Scratch scratch, Path repository, Map<String, String> settings) throws IOException {
    Map<String, String> variables = new HashMap<>(System.getenv());
    variables.keySet().removeIf(name -> !name.matches("GIT_(AUTHOR|COMMITTER)_(NAME|EMAIL)"));
    variables.put("GIT_DIR", repository.toString());
    variables.put("GIT_CONFIG_GLOBAL", "/dev/null");
    variables.put("GIT_CONFIG_NOSYSTEM", "1");
    variables.put("GIT_ATTR_NOSYSTEM", "1");
    variables.put("GIT_NO_REPLACE_OBJECTS", "1");
    variables.put("GIT_ALLOW_PROTOCOL", "none");
    int count = 0;
    for (Map.Entry<String, String> setting : settings.entrySet()) {
      variables.put("GIT_CONFIG_KEY_" + count, setting.getKey());
      variables.put("GIT_CONFIG_VALUE_" + count++, setting.getValue());
    }
    variables.put("GIT_CONFIG_COUNT", Integer.toString(count));
    return new Git(scratch, repository, variables).inNewTree();
  }

  Git with(String variable, String value) {
    Map<String, String> changed = new HashMap<>(variables);
    changed.put(variable, value);
    return new Git(scratch, directory, changed);
  }

  /** Returns a git with another working tree, which is empty. */
  Git inNewTree() throws IOException {
    Path tree = scratch.newDirectory();
    return new Git(scratch, tree, variables).with("GIT_WORK_TREE", tree.toString());
  }

  /** Returns a git with another index, which has the entries of a tree or commit. */
  Git withIndexOf(String tree) throws IOException {
    Git other = with("GIT_INDEX_FILE", scratch.newPath().toString());
    other.run("read-tree", tree);
    return other;
  }

  /** Returns the output without its final line feed. */
  String run(String... arguments) throws IOException {
    return feed("", arguments).text().stripTrailing();
  }

  List<String> lines(String... arguments) throws IOException {
    return run(arguments).lines().toList();
  }

  List<String> fields(String... arguments) throws IOException {
    return feed("", arguments).fields();
  }

  /** Returns the output, or empty if the exit code is 1. */
  Optional<String> ask(String... arguments) throws IOException {
    Exit exit = attempt("", arguments);
    return exit.code == 0 ? Optional.of(exit.text().strip()) : Optional.empty();
  }

  Optional<String> commitOf(String name) throws IOException {
    return ask("rev-parse", "--quiet", "--verify", "--end-of-options", name + "^{commit}");
  }

  boolean isAncestor(String older, String newer) throws IOException {
    return ask("merge-base", "--is-ancestor", older, newer).isPresent();
  }

  Exit feed(String input, String... arguments) throws IOException {
    return feed(store(input.getBytes(UTF_8)), arguments);
  }

  Exit feed(Path input, String... arguments) throws IOException {
    return execute(input, 0, arguments);
  }

  /** Like {@link #feed}, but the exit code 1 is no failure. */
  Exit attempt(String input, String... arguments) throws IOException {
    return execute(store(input.getBytes(UTF_8)), 1, arguments);
  }

  /** Returns a new file with these contents. */
  Path store(byte[] bytes) throws IOException {
    return bytes.length == 0 ? Path.of("/dev/null") : Files.write(scratch.newPath(), bytes);
  }

  /** Returns the input for the option {@code -z}. */
  static String terminated(Collection<String> fields) {
    return fields.stream().map(field -> field + "\0").collect(Collectors.joining());
  }

  private Exit execute(Path input, int codeMax, String... arguments) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(program().toString());
    builder.command().addAll(List.of(arguments));
    builder.environment().keySet().removeIf(name -> name.startsWith("GIT_"));
    builder.environment().putAll(variables);
    builder.environment().put("PATH", String.join(":", SEARCH_PATH));
    builder.environment().put("LC_ALL", "C");
    Path output = scratch.newPath();
    Path errors = scratch.newPath();
    builder.directory(directory.toFile()).redirectInput(input.toFile());
    Process process =
        builder.redirectOutput(output.toFile()).redirectError(errors.toFile()).start();
    try {
      for (int seconds = 1; !process.waitFor(Duration.ofSeconds(1)); seconds++) {
        if (seconds >= TIME_MAX.toSeconds()) {
          throw refusal(
              "git %s took over %d minutes".formatted(arguments[0], TIME_MAX.toMinutes()));
        } else if (directory.toFile().getUsableSpace() < FREE_BYTES_MIN) {
          throw refusal(
              "git %s was stopped, because the disk of %s is almost full"
                  .formatted(arguments[0], directory));
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted during git " + arguments[0]);
    } finally {
      process.destroyForcibly();
    }
    String message = new String(Files.readAllBytes(errors), UTF_8).strip();
    if (process.exitValue() == USAGE_ERROR) {
      throw refusal(
          "git %s lacks an option: workspaces need git 2.39 or later".formatted(arguments[0]));
    } else if (process.exitValue() > codeMax) {
      String start = message.substring(0, Math.min(message.length(), MESSAGE_CHARS_MAX));
      throw refusal("git %s failed: %s".formatted(arguments[0], start.replace('\n', ' ')));
    }
    return new Exit(process.exitValue(), output, message);
  }

  static PosixException refusal(String message) {
    return new PosixException(Errno.EINVAL, message);
  }
}
