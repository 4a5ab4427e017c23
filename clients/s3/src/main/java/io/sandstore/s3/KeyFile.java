package io.sandstore.s3;

import io.sandstore.text.TextFile;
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
final class KeyFile {

  static final int BYTES_MAX = 16 << 20;

  private static final Logger log = LoggerFactory.getLogger(KeyFile.class);

  /** Matches a line in lower case, without punctuation. */
  private static final Pattern HEADING =
      Pattern.compile(
          "((aws|s3|your|my)?(access)?key(id|name)?|id|name|user(name)?)"
              + " ((aws|s3|your|my)?secret(access)?(key)?|password|value)"
              + "|\\w* (keys|secrets|credentials)|(access|secret) key| "
              + "|(awsaccesskeyid|awssecretaccesskey) .*|(export|set) aws.*");

  /** As the only line, this is a test setup and not a heading. */
  private static final String TEST_KEY = "key secret";

  private KeyFile() {}

  /**
   * Returns the secrets by access key, in the file's order.
   *
   * @throws IllegalArgumentException naming the source and the line
   */
  static SequencedMap<String, String> parse(Collection<String> decoded, String source) {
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
      if (isHeading(pair) && !(lines.size() == 1 && pair.equals(TEST_KEY))) {
        throw line.error("this is a heading, not an access key: remove it or start it with #");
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

  private static boolean isHeading(String pair) {
    return HEADING.matcher(pair.toLowerCase(Locale.ROOT).replaceAll("\\p{Punct}", "")).matches();
  }
}
