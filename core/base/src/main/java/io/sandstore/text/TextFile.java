package io.sandstore.text;

import io.sandstore.text.internal.ShellSyntax;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.io.input.XmlStreamReader;

/**
 * Reads the files that people write by hand: profiles, substrates, access keys and tokens.
 *
 * <p>A file is UTF-8, or UTF-16 or UTF-32 with a byte order mark, with any line ends. A {@code #}
 * at the start of a word begins a comment. Quotes around a word or value are removed, and protect
 * the spaces and {@code #} inside. Errors are {@link IllegalArgumentException}s that name the file
 * and the line. Only {@link #assignments} and {@link #settings} repeat text in an error, so other
 * files may hold secrets.
 */
public final class TextFile {

  private static final String BYTE_ORDER_MARK = Character.toString(0xfeff);
  private static final char UNDECODABLE = 0xfffd;

  /** Straight quotes, and the typographic ones that editors substitute. */
  private static final String QUOTED = "(?:\"[^\"]*\"|'[^']*'|“[^”]*”|‘[^’]*’)(?=\\s|$)";

  private static final Pattern WORD = Pattern.compile(QUOTED + "|\\S+");
  private static final Pattern QUOTED_OR_COMMENT =
      Pattern.compile("(?<![^\\s=])" + QUOTED + "|(?<!\\S)(#)");

  /**
   * A line without its comment, or the value of an assignment.
   *
   * @param origin the file, for errors
   * @param number counted from 1
   */
  public record Line(String origin, int number, String text) {

    /** Returns an error that names this line. */
    public IllegalArgumentException error(String reason) {
      return new IllegalArgumentException("%s, line %d: %s".formatted(origin, number, reason));
    }

    /** Splits the text at white space, and removes quotes. */
    public List<String> words() {
      List<String> words = WORD.matcher(text).results().map(word -> word.group()).toList();
      if (words.stream().anyMatch(word -> word.matches("[\"'“‘„].*") && !word.matches(QUOTED))) {
        throw error("a quote is not closed; to start a word with a quote, put it in other quotes");
      }
      return words.stream().map(TextFile::unquote).toList();
    }

    /** Omits the text, which may be a secret. */
    @Override
    public String toString() {
      return origin + ", line " + number;
    }
  }

  private TextFile() {}

  /** Reads and decodes a file of at most {@code maxBytes}. */
  public static List<String> read(Path file, int maxBytes) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return decode(file.toString(), in.readNBytes(maxBytes + 1), maxBytes);
    }
  }

  /** Splits a file's bytes into lines. {@link #lines} reports those that could not be decoded. */
  public static List<String> decode(String origin, byte[] bytes, int maxBytes) {
    if (bytes.length > maxBytes) {
      throw new IllegalArgumentException(
          "%s: the file exceeds the limit of %d bytes".formatted(origin, maxBytes));
    }
    // Despite its name, this reader decodes any text: by its byte order mark, or else as UTF-8.
    try (Reader text = XmlStreamReader.builder().setByteArray(bytes).get()) {
      return text.readAllLines();
    } catch (IOException e) {
      throw new IllegalArgumentException(origin + ": cannot decode the file: " + e.getMessage(), e);
    }
  }

  /** Returns the lines that contain more than white space and a comment. */
  public static List<Line> lines(String origin, Collection<String> decoded) {
    List<Line> lines = new ArrayList<>();
    int number = 0;
    for (String raw : decoded) {
      String spaced = raw.replace(BYTE_ORDER_MARK, "").replaceAll("[\\h&&[^\\t]]", " ");
      Line line = new Line(origin, ++number, withoutComment(spaced).strip());
      if (line.text.indexOf(UNDECODABLE) >= 0) {
        throw new IllegalArgumentException(
            "%s: the file is not valid UTF-8 in line %d: save it as UTF-8"
                .formatted(origin, number));
      }
      if (line.text.chars().anyMatch(c -> Character.isISOControl(c) && c != '\t')) {
        throw line.error("the line contains a control character: save it as plain UTF-8 text");
      }
      if (!line.text.isEmpty()) {
        lines.add(line);
      }
    }
    return lines;
  }

  private static String withoutComment(String line) {
    for (Matcher found = QUOTED_OR_COMMENT.matcher(line); found.find(); ) {
      if (found.group(1) != null) {
        return line.substring(0, found.start());
      }
    }
    return line;
  }

  private static String unquote(String text) {
    return text.matches(QUOTED) ? text.substring(1, text.length() - 1) : text;
  }

  /** Parses {@code key = value} lines, and returns the values by key in the file's order. */
  public static Map<String, Line> assignments(String origin, Collection<String> decoded) {
    return parse(origin, decoded, (_, _) -> {});
  }

  /**
   * Like {@link #assignments}, for a file that users may write like a shell script. Rejects shell
   * syntax in a value that is not in single quotes.
   *
   * @param freeText the keys whose values are not checked
   */
  public static Map<String, Line> settings(
      String origin, Collection<String> decoded, String... freeText) {
    return parse(
        origin,
        decoded,
        (key, value) -> {
          Optional<String> syntax = shellSyntax(value.text);
          if (syntax.isPresent() && !List.of(freeText).contains(key)) {
            throw value.error(
                ("%s contains %s, but no shell reads this file: write the final value,"
                        + " or put it in single quotes to use it literally")
                    .formatted(key, syntax.get()));
          }
        });
  }

  private static Optional<String> shellSyntax(String value) {
    if (!value.matches(QUOTED)) {
      return ShellSyntax.inUnquoted(value);
    }
    return value.matches("['‘].*") ? Optional.empty() : ShellSyntax.inDoubleQuoted(unquote(value));
  }

  /** {@code check} gets the key and the value as they were typed. */
  private static Map<String, Line> parse(
      String origin, Collection<String> decoded, BiConsumer<String, Line> check) {
    Map<String, Line> values = new LinkedHashMap<>();
    for (Line line : lines(origin, decoded)) {
      int equals = line.text.indexOf('=');
      String key = line.text.substring(0, Math.max(0, equals)).strip();
      if (key.isEmpty()) {
        throw line.error("'%s' is not key = value".formatted(line.text));
      }
      String typed = line.text.substring(equals + 1).strip();
      check.accept(key, new Line(origin, line.number, typed));
      String value = unquote(typed);
      Line earlier = values.putIfAbsent(key, new Line(origin, line.number, value));
      if (earlier != null) {
        throw line.error("duplicate key %s: already set on line %d".formatted(key, earlier.number));
      }
    }
    return values;
  }
}
