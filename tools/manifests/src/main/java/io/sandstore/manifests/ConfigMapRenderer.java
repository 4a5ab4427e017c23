package io.sandstore.manifests;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Renders the nodes' ConfigMap. It is also the first step of {@link DeploymentRenderer}. */
public final class ConfigMapRenderer {

  private static final String NAME = "sandstore-config";

  /** Starts the comment above the keys of the default profile, which other profiles may reject. */
  private static final String PROFILE_SECTION = "Of the profile";

  final Path from;
  final String instance;
  private final Path into;
  private final String settings;

  /**
   * @param from the directory {@code deploy}
   * @param into an existing directory for the result
   * @param instance the value of {@link InstanceMark#LABEL}
   * @param settings lines of KEY=VALUE
   */
  public ConfigMapRenderer(Path from, Path into, String instance, String settings) {
    this.from = from;
    this.into = into;
    this.instance = instance;
    this.settings = settings;
  }

  /** Writes only the ConfigMap, named by its checksum. */
  public void write() throws IOException {
    write("configmap.yaml", new YamlFile(NAME, List.of(render(true))));
  }

  /** Returns the ConfigMap. A versioned one has the checksum of its data in its name. */
  YamlNode render(boolean versioned) throws IOException {
    YamlFile file = YamlFile.read(from.resolve("k8s/configmap.yaml"));
    InstanceMark.change(file, InstanceMark.BY_HAND, instance);
    YamlNode configMap = file.object("ConfigMap", NAME);
    YamlNode data = configMap.at("data");
    Map<String, String> values = parseSettings();
    keysOfDefaultProfile(data).stream()
        .filter(key -> !values.containsKey(key))
        .forEach(data::remove);
    values.forEach((key, value) -> data.put(key, YamlNode.quoted(value)));
    // Otherwise 'kubectl apply -f deploy/k8s' would replace the settings with the defaults.
    configMap.put("immutable", true);
    if (versioned) {
      String content =
          data.keys().stream()
              .sorted()
              .map(key -> key + "=" + data.text(key))
              .collect(Collectors.joining("\n"));
      configMap.at("metadata.name").set(Workloads.versionedName(NAME, content));
    }
    // The flows would read them as part of the values.
    configMap.descendants().forEach(value -> value.node().setInLineComments(List.of()));
    return configMap;
  }

  void write(String name, YamlFile file) throws IOException {
    Files.writeString(into.resolve(name), file.text());
  }

  private static List<String> keysOfDefaultProfile(YamlNode data) {
    List<String> keys = data.keys();
    for (int i = 0; i < keys.size(); i++) {
      if (data.commentsAbove(keys.get(i)).stream().anyMatch(c -> c.startsWith(PROFILE_SECTION))) {
        return keys.subList(i, keys.size());
      }
    }
    throw data.error("has no comment '# %s' above the profile's keys".formatted(PROFILE_SECTION));
  }

  private Map<String, String> parseSettings() {
    Map<String, String> values = new LinkedHashMap<>();
    for (String line : settings.lines().filter(line -> !line.isEmpty()).toList()) {
      String[] pair = line.split("=", 2);
      if (pair.length < 2) {
        throw new IllegalArgumentException("--settings needs KEY=VALUE, not '" + line + "'");
      }
      values.put(pair[0], pair[1]);
    }
    return values;
  }
}
