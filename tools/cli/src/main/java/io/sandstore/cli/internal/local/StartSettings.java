package io.sandstore.cli.internal.local;

import io.sandstore.testkit.LocalCluster;
import io.sandstore.testkit.NodeMemory;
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

/** Records the settings with which {@code cluster up} last started a stopped cluster. */
final class StartSettings {

  private final Path file;

  StartSettings(Path directory) {
    this.file = directory.resolve("started-with.properties");
  }

  private Properties read() throws IOException {
    Properties settings = new Properties();
    if (Files.exists(file)) {
      try (InputStream in = Files.newInputStream(file)) {
        settings.load(in);
      }
    }
    return settings;
  }

  void write(Map<String, String> environment) throws IOException {
    Properties settings = new Properties();
    settings.putAll(environment);
    try (OutputStream out = Files.newOutputStream(file)) {
      settings.store(out, "Written by 'sandstore cluster up'");
    }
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

  void delete() throws IOException {
    Files.deleteIfExists(file);
  }
}
