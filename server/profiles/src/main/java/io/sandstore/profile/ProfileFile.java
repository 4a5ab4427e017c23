package io.sandstore.profile;

import io.sandstore.replication.Profile;
import io.sandstore.text.TextFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** Parses a profile: {@code key = value} lines in a {@link TextFile}. */
final class ProfileFile {

  static final String SUFFIX = ".conf";

  /** Bytes of a file: more of them are no profile. */
  static final int BYTES_MAX = 16 << 10;

  /** Characters of a line. */
  static final int LINE_MAX = 1024;

  private static final String DESCRIPTION = "description";
  private static final String SETTING = "SANDSTORE_";

  private ProfileFile() {}

  /**
   * Reads a file.
   *
   * @throws IllegalArgumentException with the line that is wrong and what to write instead, or why
   *     the file cannot be read
   */
  static ConfiguredProfile read(Path file) {
    String name = String.valueOf(file.getFileName());
    if (!name.endsWith(SUFFIX)) {
      throw new IllegalArgumentException(
          "%s is not a profile file: its name must end with %s".formatted(file, SUFFIX));
    }
    if (!Files.isRegularFile(file)) { // a pipe would have us wait
      throw new IllegalArgumentException("cannot read profile %s: no such file".formatted(file));
    }
    try (InputStream in = Files.newInputStream(file)) {
      return parse(
          file.toString(),
          name.substring(0, name.length() - SUFFIX.length()),
          in.readNBytes(BYTES_MAX + 1));
    } catch (IOException e) {
      throw new IllegalArgumentException(
          "cannot read profile %s: %s".formatted(file, e.getMessage()), e);
    }
  }

  /**
   * Makes a profile of its text.
   *
   * @param origin where it comes from, for words about it
   * @throws IllegalArgumentException with the line that is wrong and what to write instead
   */
  static ConfiguredProfile parse(String origin, String name, byte[] text) {
    List<String> lines = TextFile.decode(origin, text, BYTES_MAX);
    if (!Profile.isName(name)) {
      throw refused(
          origin,
          "invalid profile name '%s': use 1 to 32 characters from a-z, 0-9 and -".formatted(name));
    }
    for (int i = 0; i < lines.size(); i++) {
      if (lines.get(i).length() > LINE_MAX) {
        throw new TextFile.Line(origin, i + 1, "")
            .error("the line has more than %d characters".formatted(LINE_MAX));
      }
    }
    return profile(origin, name, TextFile.settings(origin, lines, DESCRIPTION));
  }

  private static ConfiguredProfile profile(
      String origin, String name, Map<String, TextFile.Line> entries) {
    Map<String, String> chosen = new TreeMap<>();
    Map<String, String> tuning = new TreeMap<>();
    Map<String, String> options = new TreeMap<>();
    entries.forEach(
        (key, entry) -> {
          if (entry.text().isBlank() && !key.equals(DESCRIPTION)) {
            throw entry.error(key + " has no value: set one, or remove the line");
          }
          if (Parts.KEYS.contains(key)) {
            chosen.put(key, entry.text().toLowerCase(Locale.ROOT));
          } else if (ChosenComponents.isPolicy(key)) {
            options.put(key, entry.text().toLowerCase(Locale.ROOT));
          } else if (ChosenComponents.isOption(key)) {
            options.put(key, entry.text());
          } else if (key.startsWith(SETTING)) {
            tuning.put(key, entry.text());
          } else if (!key.equals(DESCRIPTION)) {
            throw entry.error(
                "unknown key '%s'; valid keys are %s, eviction, placement, %s, options (codec.level...) and settings (%s...)"
                    .formatted(key, String.join(", ", Parts.KEYS), DESCRIPTION, SETTING));
          }
        });
    try {
      TextFile.Line description = entries.get(DESCRIPTION);
      return ConfiguredProfile.of(
              name, description == null ? "" : description.text(), Parts.of(chosen), tuning)
          .withOptions(options);
    } catch (Refused e) {
      TextFile.Line entry = entries.get(e.key());
      String why = String.valueOf(e.getMessage());
      throw entry == null ? refused(origin, why) : entry.error(why);
    } catch (IllegalArgumentException e) {
      throw refused(origin, String.valueOf(e.getMessage())); // of settings that do not go together
    }
  }

  private static IllegalArgumentException refused(String origin, String why) {
    return new IllegalArgumentException(origin + ": " + why);
  }
}
