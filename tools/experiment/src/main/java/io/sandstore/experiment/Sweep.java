package io.sandstore.experiment;

import io.sandstore.config.NodeConfig;
import io.sandstore.replication.Profile;
import io.sandstore.text.TextFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One key of a profile file with several values. The plan stores the text of each derived profile,
 * so a resumed experiment does not depend on the original files.
 *
 * @param variants one for each profile and value; none without a sweep
 */
record Sweep(String key, List<String> values, List<Variant> variants) {

  static final Sweep NONE = new Sweep("", List.of(), List.of());

  private static final int VALUES_MAX = 16;
  private static final int FILE_BYTES_MAX = 16 << 10;
  private static final Pattern KEY = Pattern.compile("[A-Za-z][\\w.-]{0,127}");
  private static final Pattern VALUE = Pattern.compile("[\\w.:/@%+-]{1,64}");

  /** A built-in profile with another number of replicas, such as {@code raft-r1}. */
  private static final Pattern WITH_REPLICAS = Pattern.compile("(.+)-r([0-9]+)");

  /**
   * A derived profile.
   *
   * @param label its name in results, such as {@code raft replicas=2}
   * @param base the profile that it is derived from
   * @param lines its file
   */
  record Variant(String label, String base, String value, List<String> lines) {}

  /**
   * Derives and validates all profiles.
   *
   * @param argument {@code KEY=VALUE,VALUE...}
   * @param shipped the directory of the built-in profiles
   * @throws IllegalArgumentException if the argument or one of the derived profiles is invalid
   */
  static Sweep of(String argument, List<String> profiles, Path shipped) throws IOException {
    String[] sides = argument.split("=", 2);
    String key = sides[0].strip();
    if (sides.length < 2 || !KEY.matcher(key).matches()) {
      throw new IllegalArgumentException(
          "--sweep must be KEY=VALUE,VALUE..., such as replicas=1,2,3, not '" + argument + "'");
    }
    List<String> values = List.of(sides[1].strip().split("\\s*,\\s*", -1));
    check(values);
    List<Variant> variants = new ArrayList<>();
    for (String base : profiles) {
      List<String> lines = linesOf(base, shipped);
      for (String value : values) {
        String label = "%s %s=%s".formatted(base, key, value);
        variants.add(new Variant(label, base, value, with(lines, key, value)));
      }
    }
    for (Variant variant : variants) {
      validate(variant);
    }
    return new Sweep(key, values, variants);
  }

  private static void check(List<String> values) {
    if (values.size() < 2 || values.size() > VALUES_MAX) {
      throw new IllegalArgumentException(
          "--sweep needs 2 to %d values, not %d".formatted(VALUES_MAX, values.size()));
    }
    for (String value : values) {
      if (!VALUE.matcher(value).matches()) {
        throw new IllegalArgumentException(
            "a value of --sweep must be 1 to 64 letters, digits and _.:/@%+-, not '" + value + "'");
      }
    }
    // Results are stored in files with these names, and macOS ignores their case.
    if (values.stream().map(v -> Plan.fileName(v).toLowerCase(Locale.ROOT)).distinct().count()
        < values.size()) {
      throw new IllegalArgumentException(
          "the values of --sweep must differ in more than case and punctuation: " + values);
    }
  }

  private static List<String> linesOf(String profile, Path shipped) throws IOException {
    Path file = Profile.isFile(profile) ? Path.of(profile) : shipped.resolve(profile + ".conf");
    if (Files.isRegularFile(file)) {
      return TextFile.read(file, FILE_BYTES_MAX);
    }
    Matcher replicas = WITH_REPLICAS.matcher(profile);
    if (replicas.matches()) {
      return with(linesOf(replicas.group(1), shipped), "replicas", replicas.group(2));
    }
    throw new IllegalArgumentException(
        "cannot sweep profile %s: it is not defined by a file".formatted(profile));
  }

  private static List<String> with(List<String> lines, String key, String value) {
    List<String> changed = new ArrayList<>(lines);
    TextFile.Line old = TextFile.assignments("profile", lines).get(key);
    if (old != null) {
      changed.remove(old.number() - 1);
    }
    changed.add(key + " = " + value);
    return changed;
  }

  private static void validate(Variant variant) throws IOException {
    Path directory = Files.createTempDirectory("sweep");
    Path file = directory.resolve("sweep.conf");
    try {
      Files.write(file, variant.lines);
      NodeConfig.environment(Profile.named(file.toString()));
    } catch (IllegalArgumentException e) {
      String reason =
          String.valueOf(e.getMessage())
              .replaceFirst(Pattern.quote(file.toString()) + "(, line \\d+)?: ", "");
      throw new IllegalArgumentException("cannot run %s: %s".formatted(variant.label, reason), e);
    } finally {
      Files.deleteIfExists(file);
      Files.delete(directory);
    }
  }

  Optional<Variant> variant(String label) {
    return variants.stream().filter(variant -> variant.label.equals(label)).findFirst();
  }

  /** Returns the profile that the user named, for the profile of a run. */
  String base(String label) {
    return variant(label).map(Variant::base).orElse(label);
  }

  /** Returns the swept value of a run's profile; empty without a sweep. */
  String value(String label) {
    return variant(label).map(Variant::value).orElse("");
  }

  /** Returns what to start for a run's profile, and writes a derived one below a directory. */
  NodeProfile resolve(String label, Path directory) throws IOException {
    Optional<Variant> variant = variant(label);
    if (variant.isEmpty()) {
      return new NodeProfile(label, label, Map.of());
    }
    Path file =
        Files.createDirectories(directory.resolve("profiles"))
            .resolve("sweep-%d.conf".formatted(variants.indexOf(variant.get()) + 1));
    Files.write(file, variant.get().lines);
    String setting = NodeConfig.environment(Profile.named(file.toString())).get(key);
    return new NodeProfile(
        file.toString(), variant.get().base, setting == null ? Map.of() : Map.of(key, setting));
  }
}
