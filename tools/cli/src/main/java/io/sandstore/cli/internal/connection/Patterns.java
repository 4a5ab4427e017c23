package io.sandstore.cli.internal.connection;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.DirectoryCursor;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * Patterns of a shell in paths of the cluster: {@code *}, {@code ?}, {@code [a-z]} and {@code
 * [!a-z]} stand for letters of one name, a backslash takes the meaning from the letter behind it. A
 * name that begins with a dot is fitted only by a pattern that does.
 */
public final class Patterns {

  private Patterns() {}

  /**
   * The paths that are meant, absolute: what has the very name, else all that a pattern fits, in
   * the order of their names.
   *
   * @throws PosixException ENOENT if a pattern fits nothing
   */
  public static List<String> expand(SandstoreClient client, List<String> paths) throws IOException {
    List<String> all = new ArrayList<>();
    for (String path : paths) {
      String absolute = FileCommand.absolute(path);
      boolean directories = path.endsWith("/");
      if (!hasWildcard(path) || exists(client, absolute)) {
        if (directories && exists(client, absolute)) {
          FileCommand.checkSlash(path, ClusterFiles.isDirectory(client, absolute));
        }
        all.add(absolute);
        continue;
      }
      List<String> fitting = List.of("/");
      String[] names = replaceEscapes(path, "%5C$0").substring(1).split("/", -1);
      for (int i = 0; i < names.length && !fitting.isEmpty(); i++) {
        fitting = step(client, fitting, names[i], directories || i < names.length - 1);
      }
      if (fitting.isEmpty()) {
        throw new PosixException(Errno.ENOENT, "no path matches " + absolute);
      }
      all.addAll(fitting);
    }
    return all;
  }

  private static List<String> step(
      SandstoreClient client, List<String> directories, String name, boolean more)
      throws IOException {
    List<String> fitting = new ArrayList<>();
    RequestPipeline<List<String>> queries =
        new RequestPipeline<>(client.parts().host(), fitting::addAll);
    Pattern pattern = compile(name);
    for (String directory : directories) {
      queries.add(() -> matchesIn(client, directory, name, pattern, more));
    }
    queries.finish();
    return fitting;
  }

  private static List<String> matchesIn(
      SandstoreClient client,
      String directory,
      String name,
      Pattern pattern,
      boolean onlyDirectories)
      throws IOException {
    if (!isPattern(name)) {
      String path = ClusterFiles.join(directory, plain(name));
      boolean found =
          onlyDirectories ? ClusterFiles.isDirectory(client, path) : exists(client, path);
      return found ? List.of(path) : List.of();
    }
    List<String> matches = new ArrayList<>();
    DirectoryCursor entries =
        new DirectoryCursor((after, limit) -> client.readdir(directory, after, limit));
    for (var entry = entries.next(); entry != null; entry = entries.next()) {
      String path = ClusterFiles.join(directory, entry.name());
      if (pattern.matcher(entry.name()).matches()
          && (entry.name().charAt(0) != '.' || name.startsWith("."))
          && (!onlyDirectories
              || entry.stat().isDirectory()
              || (entry.stat().isSymlink() && ClusterFiles.isDirectory(client, path)))) {
        matches.add(path);
      }
    }
    return matches;
  }

  private static boolean exists(SandstoreClient client, String path) throws IOException {
    return Attempts.run(() -> client.lstat(path), Errno.ENOENT, Errno.ENOTDIR, Errno.ENAMETOOLONG);
  }

  /** True if a pattern such as {@code /*} fits whatever is in the root, without naming any. */
  public static boolean fitsAllOfTheRoot(String absolute) {
    return absolute.matches("/[*?]*\\*[*?]*");
  }

  /** Returns true if an argument is a pattern. An escape in a URL, such as %2A, is literal. */
  public static boolean hasWildcard(String argument) {
    return isPattern(replaceEscapes(argument, "_"));
  }

  /** Returns an argument's path after replacing a URL's escaped wildcards and backslashes. */
  private static String replaceEscapes(String argument, String replacement) {
    Location location = Location.parse(argument);
    return location.seeds().isEmpty()
        ? location.path()
        : FileCommand.absolute(argument.replaceAll("(?i)%(2A|3F|5B|5C)", replacement));
  }

  private static boolean isPattern(String text) {
    return text.indexOf('*') >= 0 || text.indexOf('?') >= 0 || text.indexOf('[') >= 0;
  }

  private static String plain(String name) {
    return name.replaceAll("\\\\(.)", "$1");
  }

  /**
   * A pattern for one name.
   *
   * @throws IllegalArgumentException if a set of letters is none, as {@code [z-a]}
   */
  public static Pattern compile(String pattern) {
    StringBuilder regex = new StringBuilder();
    for (int i = 0; i < pattern.length(); i++) {
      char c = pattern.charAt(i);
      int end = c == '[' ? endOfSet(pattern, i) : -1;
      if (end > 0) {
        regex.append(set(pattern.substring(i + 1, end)));
        i = end;
      } else if (c == '*') {
        regex.append(".*");
      } else if (c == '?') {
        regex.append('.');
      } else {
        boolean escaped = c == '\\' && i + 1 < pattern.length();
        int letter = pattern.codePointAt(escaped ? ++i : i);
        regex.append(Pattern.quote(Character.toString(letter)));
        i += Character.charCount(letter) - 1;
      }
    }
    try {
      return Pattern.compile(regex.toString(), Pattern.DOTALL);
    } catch (PatternSyntaxException e) {
      throw new IllegalArgumentException("invalid pattern: " + pattern, e);
    }
  }

  /** Where the set that begins at {@code begin} ends; -1 if it does not: then [ is a letter. */
  private static int endOfSet(String pattern, int begin) {
    int first = begin + 1;
    if (first < pattern.length()
        && (pattern.charAt(first) == '!' || pattern.charAt(first) == '^')) {
      first++;
    }
    return pattern.indexOf(']', first + 1); // one that comes first is a letter of the set
  }

  private static String set(String letters) {
    boolean not = letters.startsWith("!") || letters.startsWith("^");
    String inner = not ? letters.substring(1) : letters;
    return (not ? "[^" : "[") + inner.replaceAll("[\\[\\]\\\\^&]", "\\\\$0") + "]";
  }
}
