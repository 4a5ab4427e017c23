package io.sandstore.profile;

import io.sandstore.host.ClassLocation;
import io.sandstore.replication.Profile;
import io.sandstore.replication.ProfileSource;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipFile;

/** Profiles as files: those that lie in {@code profiles/} beside this class, and anybody's. */
public final class ProfileFiles implements ProfileSource {

  private static final String FOLDER = "profiles/";

  /** What this class came with is the same while it runs. */
  private static final List<String> NAMES = find();

  /** Built in since 0.3.0, so a cluster may already have a profile of its own with such a name. */
  private static final Set<String> UNRESERVED = Set.of("kvcache", "large", "training");

  /** A built-in profile's name and a number of replicas, as in {@code raft-r1}. */
  private static final Pattern VARIANT = Pattern.compile("(.+)-r([0-9]+)");

  private static List<String> find() {
    try {
      Path home = ClassLocation.of(ProfileFiles.class);
      return Files.isDirectory(home) ? inDirectory(home.resolve(FOLDER)) : inJar(home);
    } catch (IOException | URISyntaxException e) {
      throw new IllegalStateException("cannot list the built-in profiles", e);
    }
  }

  private static List<String> inDirectory(Path folder) throws IOException {
    if (!Files.isDirectory(folder)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(folder)) {
      return names(files.map(file -> FOLDER + file.getFileName()));
    }
  }

  private static List<String> inJar(Path jar) throws IOException {
    try (ZipFile zip = new ZipFile(jar.toFile())) {
      return names(zip.stream().map(entry -> entry.getName()));
    }
  }

  private static List<String> names(Stream<String> entries) {
    return entries
        .filter(entry -> entry.startsWith(FOLDER) && entry.endsWith(ProfileFile.SUFFIX))
        .map(entry -> entry.substring(FOLDER.length()))
        .map(file -> file.substring(0, file.length() - ProfileFile.SUFFIX.length()))
        .sorted()
        .toList();
  }

  @Override
  public List<String> names() {
    return NAMES;
  }

  @Override
  public boolean reserves(String name) {
    return NAMES.contains(name) && !UNRESERVED.contains(name);
  }

  @Override
  public ConfiguredProfile named(String name) {
    String file = FOLDER + name + ProfileFile.SUFFIX;
    try (InputStream in = ProfileFiles.class.getResourceAsStream("/" + file)) {
      if (in == null) {
        throw new IllegalArgumentException(
            "unknown profile '%s'; available profiles: %s".formatted(name, NAMES));
      }
      return ProfileFile.parse(file, name, in.readNBytes(ProfileFile.BYTES_MAX + 1));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public Optional<Profile> variant(String name) {
    Matcher match = VARIANT.matcher(name);
    if (!Profile.isName(name) || !match.matches() || !NAMES.contains(match.group(1))) {
      return Optional.empty();
    }
    ConfiguredProfile base = named(match.group(1));
    Parts parts = base.made().withReplicas(match.group(2));
    if (parts.equals(base.made())) {
      throw new IllegalArgumentException(
          "profile '%s' already has replicas = %s: use it instead of '%s'"
              .formatted(base.name(), match.group(2), name));
    }
    String description = "%s with replicas = %s".formatted(base.name(), match.group(2));
    return Optional.of(
        new ConfiguredProfile(name, description, parts, base.keys(), base.ofNodes()));
  }

  /** Under the name of another profile, it would be taken for that one. */
  @Override
  public Profile read(Path file) {
    return unlessTaken(ProfileFile.read(file), file.toString());
  }

  @Override
  public Profile of(String name, String parts) {
    if (!Profile.isName(name)) {
      throw new IllegalArgumentException("invalid profile name '%s'".formatted(name));
    }
    return unlessTaken(ConfiguredProfile.of(name, "", Parts.of(parts), Map.of()), parts);
  }

  private ConfiguredProfile unlessTaken(ConfiguredProfile profile, String origin) {
    if (reserves(profile.name()) && !profile.isAs(named(profile.name()))) {
      throw new IllegalArgumentException(
          "%s: a different profile named '%s' already exists: rename this one"
              .formatted(origin, profile.name()));
    }
    return profile;
  }
}
