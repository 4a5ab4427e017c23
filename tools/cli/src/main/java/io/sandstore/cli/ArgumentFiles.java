package io.sandstore.cli;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.text.Escapes;
import io.sandstore.text.TextFile;
import io.sandstore.text.internal.ShellSyntax;
import java.io.File;
import java.io.IOException;
import java.io.StreamTokenizer;
import java.io.StringReader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Replaces {@code @FILE} with the arguments in a local file. It stays a name, such as {@code
 * @types}, after {@code --} and if there is no such local file. The syntax is picocli's, which
 * cannot read the files itself because it misreads a byte order mark.
 */
final class ArgumentFiles {
  private static final int BYTES_MAX = 1 << 30;
  private static final char UNDECODABLE = 0xfffd;

  private ArgumentFiles() {}

  /**
   * Returns the arguments with those of their files.
   *
   * @throws IllegalArgumentException if a file is not text
   */
  static String[] expand(String[] args) throws IOException {
    if (!areUsed(args)) {
      return args;
    }
    List<String> expanded = new ArrayList<>();
    for (String argument : args) {
      add(argument, expanded, new HashSet<>());
    }
    return expanded.toArray(String[]::new);
  }

  /** Returns true if the arguments refer to local files, and none of those follows {@code --}. */
  private static boolean areUsed(String[] args) {
    boolean used = false;
    boolean onlyNames = false;
    for (String argument : args) {
      onlyNames |= argument.equals("--");
      if (refersToLocalFile(argument)) {
        if (onlyNames) {
          return false;
        }
        used = true;
      }
    }
    return used;
  }

  /** A file may refer to other files, each of which is read once. */
  private static void add(String argument, List<String> expanded, Set<Path> read)
      throws IOException {
    if (argument.startsWith("@@")) {
      expanded.add(argument.substring(1));
    } else if (!refersToLocalFile(argument)) {
      expanded.add(argument);
    } else {
      Path file = Path.of(argument.substring(1));
      if (read.add(file.toAbsolutePath())) {
        for (String word : words(file)) {
          add(word, expanded, read);
        }
      }
    }
  }

  private static List<String> words(Path file) throws IOException {
    List<String> lines = TextFile.read(file, BYTES_MAX);
    // Only a warning, because a list of names may well contain Outer$Inner.class.
    if (lines.stream().anyMatch(ArgumentFiles::hasShellSyntax)) {
      Output.warn("$, ` and ~ in " + Escapes.value(file.toString()) + " are not expanded");
    }
    StreamTokenizer tokens = new StreamTokenizer(new StringReader(String.join("\n", lines)));
    tokens.resetSyntax();
    tokens.wordChars(' ' + 1, 255);
    tokens.whitespaceChars(0, ' ');
    tokens.quoteChar('"');
    tokens.quoteChar('\'');
    tokens.commentChar('#');
    List<String> words = new ArrayList<>();
    while (tokens.nextToken() != StreamTokenizer.TT_EOF) {
      if (tokens.sval.indexOf(UNDECODABLE) >= 0) {
        throw new IllegalArgumentException(
            "%s: the file is not valid UTF-8 in line %d: save it as UTF-8"
                .formatted(file, tokens.lineno()));
      }
      words.add(tokens.sval);
    }
    return words;
  }

  private static boolean hasShellSyntax(String line) {
    return !line.startsWith("#")
        && (ShellSyntax.hasSubstitution(line) || line.matches("(.*[\\s=])?~/.*"));
  }

  private static boolean refersToLocalFile(String argument) {
    if (!argument.startsWith("@")) {
      return false;
    }
    File file = new File(argument.substring(1));
    return file.canRead() && !file.isDirectory();
  }
}
