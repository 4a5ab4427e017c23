package io.sandstore.cli.internal.local;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.NodeMemory;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;

/** Records the settings with which {@code cluster up} last started a stopped cluster. */
final class StartSettings {

  private final Path file;

  /** Maps the name of the profile that the cluster has left to the name or file of its new one. */
  private final Path change;

  private final Path disks;

  StartSettings(Path directory) {
    this.disks = directory.resolve("started-with.disks");
    this.file = directory.resolve("started-with.properties");
    this.change = directory.resolve("profile-change.properties");
  }

  private Properties read() throws IOException {
    return read(file);
  }

  private static Properties read(Path file) throws IOException {
    Properties settings = new Properties();
    if (Files.exists(file)) {
      try (InputStream in = Files.newInputStream(file)) {
        settings.load(in);
      }
    }
    return settings;
  }

  void write(Map<String, String> environment) throws IOException {
    write(file, environment);
  }

  private static void write(Path file, Map<String, String> environment) throws IOException {
    Properties settings = new Properties();
    settings.putAll(environment);
    try (OutputStream out = Files.newOutputStream(file)) {
      settings.store(out, "Written by 'sandstore cluster up'");
    }
  }

  Map<String, String> all() throws IOException {
    Map<String, String> all = new TreeMap<>();
    read().forEach((name, value) -> all.put(name.toString(), value.toString()));
    return all;
  }

  void recordChange(String formerName, String profile) throws IOException {
    write(change, Map.of(formerName, profile));
  }

  /** Returns the name or file of the profile that has replaced this one, if one has. */
  Optional<String> successor(String profileName) throws IOException {
    return Optional.ofNullable(read(change).getProperty(profileName));
  }

  /** Returns the last heap size. It is reused, because the metadata may need it by now. */
  Optional<String> heap() throws IOException {
    return Optional.ofNullable(read().getProperty(NodeMemory.HEAP));
  }

  /** Returns the certificate and key settings of the HTTP ports, which are empty for plain HTTP. */
  Map<String, String> https() throws IOException {
    Properties settings = read();
    return Map.of(
        LocalCluster.HTTP_CERT, settings.getProperty(LocalCluster.HTTP_CERT, ""),
        LocalNodes.HTTP_KEY, settings.getProperty(LocalNodes.HTTP_KEY, ""));
  }

  /** Returns the chosen settings that the running nodes are not known to have. */
  List<String> changed(Set<String> chosen, Map<String, String> environment) throws IOException {
    Properties running = read();
    return chosen.stream()
        .filter(name -> !environment.getOrDefault(name, "").equals(running.getProperty(name)))
        .toList();
  }

  /** Returns the last value of {@code --disks}; empty if there was none. */
  String disks() throws IOException {
    return Files.exists(disks) ? Files.readString(disks) : "";
  }

  void recordDisks(String list) throws IOException {
    Files.writeString(disks, list);
  }

  void delete() throws IOException {
    Files.deleteIfExists(disks);
    Files.deleteIfExists(file);
    Files.deleteIfExists(change);
  }
}
