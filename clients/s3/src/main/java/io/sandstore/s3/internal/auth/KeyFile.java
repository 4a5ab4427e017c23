package io.sandstore.s3.internal.auth;

import io.sandstore.text.TextFile;
import io.sandstore.text.internal.ShellSyntax;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.SequencedMap;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Parses lines of an access key and its secret. Any two words would make a key with full access, so
 * headings and lines of other formats are rejected. No message repeats a line.
 */
public final class KeyFile {

  public static final int BYTES_MAX = 16 << 20;

  private static final Logger log = LoggerFactory.getLogger(KeyFile.class);

  private static final String LABEL =
      "(aws|s3|your|access|secret|key|id|name|user|login|account|password|token|value){1,6}";

  /** Matches a line in lower case, without punctuation. */
  private static final Pattern HEADING =
      Pattern.compile(
          LABEL
              + " "
              + LABEL
              + "|ak sk|\\w* (keys|secrets|credentials)| "
              + "|(awsaccesskeyid|awssecretaccesskey) .*|(export|set) aws.*");

  /** As the only line, words such as "key secret" are a test setup and not a heading. */
  private static final Pattern TEST_KEY = Pattern.compile("[a-z0-9]+ [a-z0-9]+");

  private static final Pattern SHELL_COMMAND =
      Pattern.compile(
          "(export|set) (\\w+=[^=].*|[-+][a-z]+|[A-Z_]+)|(source|\\.) ([~.$].*|.*\\.\\w+|/etc/.*)|\\S+ \\\\");

  private KeyFile() {}

  /**
   * Returns the secrets by access key, in the file's order.
   *
   * @throws IllegalArgumentException naming the source and the line
   */
  public static SequencedMap<String, String> parse(Collection<String> decoded, String source) {
    SequencedMap<String, String> secrets = new LinkedHashMap<>();
    List<TextFile.Line> lines = TextFile.lines(source, decoded);
    for (TextFile.Line line : lines) {
      List<String> words = line.words();
      if (words.size() != 2
          || !words.getFirst().matches("[\\w.-]{1,128}")
          || words.getLast().isEmpty()) {
        throw line.error(
            "invalid access key: expected KEY SECRET; quote a secret that starts with # or contains spaces");
      }
      String pair = String.join(" ", words);
      if (isHeading(pair)) {
        if (lines.size() > 1 || !TEST_KEY.matcher(pair).matches()) {
          throw line.error("this is a heading, not an access key: remove it or start it with #");
        }
        log.warn("{}: the only access key looks like a heading, and anyone can guess it", line);
      }
      checkShellSyntax(line, words.getFirst(), words.getLast());
      if (!line.text().endsWith(words.getLast()) && words.getLast().matches("[^\\s#,;\"'$`]+")) {
        log.warn("{}: the quotes are not part of the secret; until release 0.2.0 they were", line);
      }
      if (pair.codePoints().anyMatch(c -> Character.getType(c) == Character.FORMAT)) {
        throw line.error("the secret contains an invisible character: type it again");
      }
      if (words.getLast().matches(".*[#,;].*") && line.text().endsWith(words.getLast())) {
        log.warn(
            "{}: the secret includes a #, comma or semicolon; quote it if that is intended", line);
      }
      if (secrets.put(words.getFirst(), words.getLast()) != null) {
        throw line.error("duplicate access key: remove one of the lines");
      }
    }
    if (secrets.isEmpty()) {
      throw new IllegalArgumentException(
          source + " has no access key: add a line of the form KEY SECRET");
    }
    return secrets;
  }

  /**
   * Taken literally, {@code admin $SECRET} or {@code set -e} would be a key that anyone can guess.
   */
  private static void checkShellSyntax(TextFile.Line line, String key, String secret) {
    if (line.text().endsWith("'" + secret + "'")) {
      return;
    }
    if (ShellSyntax.isSubstitution(secret) || SHELL_COMMAND.matcher(key + " " + secret).matches()) {
      throw line.error(
          "no shell reads this file: write KEY SECRET, with the secret in single quotes if it is meant literally");
    }
    if (ShellSyntax.hasSubstitution(secret) || secret.contains("\\")) {
      log.warn(
          "{}: the secret includes a $, ` or backslash; put it in single quotes if that is intended",
          line);
    }
  }

  private static boolean isHeading(String pair) {
    return HEADING.matcher(pair.toLowerCase(Locale.ROOT).replaceAll("\\p{Punct}", "")).matches();
  }
}
