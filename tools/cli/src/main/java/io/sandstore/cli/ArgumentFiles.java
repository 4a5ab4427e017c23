package io.sandstore.cli;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.text.Escapes;
import io.sandstore.text.TextFile;
import io.sandstore.text.internal.ShellSyntax;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.StreamTokenizer;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;

/**
 * Decides whether {@code @FILE} stands for the arguments in a local file, or is a name such as
 * {@code @types}. It is a name after {@code --}, and if there is no such local file.
 */
final class ArgumentFiles {

  private ArgumentFiles() {}

  /** Returns true if the arguments refer to local files, and none of those follows {@code --}. */
  static boolean areUsed(String[] args) {
    boolean used = false;
    boolean onlyNames = false;
    for (String argument : args) {
      onlyNames |= argument.equals("--");
      if (refersToLocalFile(argument)) {
        if (onlyNames) {
          return false;
        }
        used = true;
        warnOfShellSyntax(Path.of(argument.substring(1)));
      }
    }
    return used;
  }

  /** Expands the files that start with a byte order mark, which picocli would misread. */
  static String[] expandMarked(String[] args) {
    if (Arrays.stream(args).noneMatch(ArgumentFiles::isMarked) || !areUsed(args)) {
      return args;
    }
    return Arrays.stream(args)
        .flatMap(argument -> isMarked(argument) ? words(argument).stream() : Stream.of(argument))
        .toArray(String[]::new);
  }

  private static boolean isMarked(String argument) {
    if (!refersToLocalFile(argument) || !new File(argument.substring(1)).isFile()) {
      return false; // A pipe can be read only once.
    }
    try (InputStream in = Files.newInputStream(Path.of(argument.substring(1)))) {
      return HexFormat.of().formatHex(in.readNBytes(4)).matches("(efbbbf|fffe|feff|0000feff).*");
    } catch (IOException _) {
      return false; // The argument parser reports an unreadable file.
    }
  }

  /** Splits a file by picocli's rules. */
  private static List<String> words(String argument) {
    try {
      byte[] bytes = Files.readAllBytes(Path.of(argument.substring(1)));
      String text = String.join("\n", TextFile.decode(argument, bytes, bytes.length));
      StreamTokenizer tokens = new StreamTokenizer(new StringReader(text));
      tokens.resetSyntax();
      tokens.wordChars(' ' + 1, 255);
      tokens.whitespaceChars(0, ' ');
      tokens.quoteChar('"');
      tokens.quoteChar('\'');
      tokens.commentChar('#');
      List<String> words = new ArrayList<>();
      while (tokens.nextToken() != StreamTokenizer.TT_EOF) {
        words.add(tokens.sval);
      }
      return words;
    } catch (IOException _) {
      return List.of(argument); // The argument parser reports an unreadable file.
    }
  }

  /** Only warns, because a list of names may well contain {@code Outer$Inner.class}. */
  private static void warnOfShellSyntax(Path file) {
    if (!Files.isRegularFile(file)) {
      return; // A pipe can be read only once.
    }
    try (Stream<String> lines = Files.lines(file, StandardCharsets.ISO_8859_1)) {
      if (lines.anyMatch(
          line ->
              !line.startsWith("#")
                  && (ShellSyntax.hasSubstitution(line) || line.matches("(.*[\\s=])?~/.*")))) {
        Output.warn("$, ` and ~ in " + Escapes.value(file.toString()) + " are not expanded");
      }
    } catch (IOException | UncheckedIOException _) {
      // The argument parser reports an unreadable file.
    }
  }

  private static boolean refersToLocalFile(String argument) {
    if (!argument.startsWith("@")) {
      return false;
    }
    File file = new File(argument.substring(1));
    return file.canRead() && !file.isDirectory();
  }
}
