package io.sandstore.cli.internal.connection;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.DirectoryCursor;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.text.internal.ShellPattern;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Patterns of a shell in paths of the cluster: {@code *}, {@code ?}, {@code [a-z]} and {@code
 * [!a-z]} stand for letters of one name, a backslash takes the meaning from the letter behind it. A
 * name that begins with a dot is fitted only by a pattern that does.
 */
public final class Patterns {

  /** The meaning of brackets, which are common in the names of web projects. */
  public enum Brackets {
    /** A set of characters, unless an entry has the very name. */
    SETS,
    /** Part of the name, so that a command that changes files never hits another one. */
    LITERAL
  }

  private final SandstoreClient client;
  private final Brackets brackets;
  private final EntryFailures failures;

  /**
   * @param failures receives the operands that match nothing, and directories that cannot be read
   */
  public Patterns(SandstoreClient client, Brackets brackets, EntryFailures failures) {
    this.client = client;
    this.brackets = brackets;
    this.failures = failures;
  }

  /** Expands each operand. An invalid one fails before any path is returned. */
  public List<String> expand(List<String> operands) throws IOException {
    operands.forEach(FileCommand::absolute);
    List<String> all = new ArrayList<>();
    for (String operand : operands) {
      failures.attempt(FileCommand.absolute(operand), () -> all.addAll(expand(operand)));
    }
    return all;
  }

  /**
   * Returns the absolute path with the very name, or else all that match, sorted by name.
   *
   * @throws PosixException ENOENT if a pattern matches nothing
   */
  public List<String> expand(String operand) throws IOException {
    String absolute = FileCommand.absolute(operand);
    boolean directories = operand.endsWith("/");
    if (!hasWildcard(operand) || exists(absolute)) {
      if (directories && exists(absolute)) {
        FileCommand.checkSlash(operand, ClusterFiles.isDirectory(client, absolute));
      }
      return List.of(absolute);
    }
    List<String> fitting = List.of("/");
    String[] names = replaceEscapes(operand, "%5C$0").substring(1).split("/", -1);
    for (int i = 0; i < names.length && !fitting.isEmpty(); i++) {
      fitting = step(fitting, names[i], directories || i < names.length - 1);
      if (fitting.isEmpty()
          && brackets == Brackets.LITERAL
          && isPattern(names[i])
          && hasSet(names[i])) {
        throw new PosixException(
            Errno.EINVAL,
            "no path matches %s: this command takes brackets literally; for a set of characters, use 'sandstore find DIR -name PATTERN'"
                .formatted(absolute));
      }
    }
    if (fitting.isEmpty()) {
      throw new PosixException(Errno.ENOENT, "no path matches " + absolute);
    }
    return fitting;
  }

  private List<String> step(List<String> directories, String name, boolean more)
      throws IOException {
    List<String> fitting = new ArrayList<>();
    OrderedTasks<List<String>> queries =
        OrderedTasks.ofRequests(client.parts().host(), fitting::addAll);
    for (String directory : directories) {
      queries.add(
          () -> {
            List<String> matches = new ArrayList<>();
            failures.attempt(directory, () -> matches.addAll(matchesIn(directory, name, more)));
            return matches;
          });
    }
    queries.finish();
    return fitting;
  }

  private List<String> matchesIn(String directory, String name, boolean onlyDirectories)
      throws IOException {
    if (name.indexOf('*') < 0 && name.indexOf('?') < 0) {
      String path = ClusterPaths.join(directory, plain(name));
      if (onlyDirectories ? ClusterFiles.isDirectory(client, path) : exists(path)) {
        return List.of(path);
      } else if (!isPattern(name)) {
        return List.of();
      }
    }
    ShellPattern pattern =
        new ShellPattern(brackets == Brackets.SETS ? name : name.replaceAll("\\\\?\\[", "[[]"));
    List<String> matches = new ArrayList<>();
    DirectoryCursor entries =
        new DirectoryCursor((after, limit) -> client.readdir(directory, after, limit));
    for (var entry = entries.next(); entry != null; entry = entries.next()) {
      String path = ClusterPaths.join(directory, entry.name());
      if (pattern.matches(entry.name())
          && (entry.name().charAt(0) != '.' || name.startsWith("."))
          && (!onlyDirectories
              || entry.stat().isDirectory()
              || (entry.stat().isSymlink() && ClusterFiles.isDirectory(client, path)))) {
        matches.add(path);
      }
    }
    return matches;
  }

  private boolean exists(String path) throws IOException {
    return Attempts.run(() -> client.lstat(path), Errno.ENOENT, Errno.ENOTDIR, Errno.ENAMETOOLONG);
  }

  /** True if a pattern such as {@code /*} fits whatever is in the root, without naming any. */
  public static boolean fitsAllOfTheRoot(String absolute) {
    return absolute.matches("/[*?]*\\*[*?]*");
  }

  /** Returns true if an argument is a pattern. An escape in a URL, such as %2A, is literal. */
  public boolean hasWildcard(String argument) {
    return isPattern(replaceEscapes(argument, "_"));
  }

  /** Returns an argument's path after replacing a URL's escaped wildcards and backslashes. */
  private static String replaceEscapes(String argument, String replacement) {
    Location location = Location.parse(argument);
    return location.seeds().isEmpty()
        ? location.path()
        : FileCommand.absolute(argument.replaceAll("(?i)%(2A|3F|5B|5C)", replacement));
  }

  private boolean isPattern(String text) {
    return text.indexOf('*') >= 0
        || text.indexOf('?') >= 0
        || (brackets == Brackets.SETS && text.indexOf('[') >= 0);
  }

  private static boolean hasSet(String name) {
    int open = name.replace("\\[", "__").indexOf('[');
    return open >= 0 && name.indexOf(']', open) > 0;
  }

  private static String plain(String name) {
    return name.replaceAll("\\\\(.)", "$1");
  }
}
