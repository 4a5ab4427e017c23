package io.sandstore.cli;

import io.sandstore.config.NodeConfig;
import io.sandstore.replication.Profile;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Reads the environment variables that a node accepts under the built-in profiles. */
final class NodeSettings {

  private NodeSettings() {}

  static List<Profile> profiles() {
    return Profile.names().stream().sorted().map(Profile::named).toList();
  }

  /** Returns each variable's definition, by the variable's and then the profile's name. */
  static Map<String, Map<String, NodeConfig.Key>> all() {
    Map<String, Map<String, NodeConfig.Key>> all = new LinkedHashMap<>();
    for (Profile profile : profiles()) {
      for (NodeConfig.Key key : NodeConfig.keys(profile)) {
        all.computeIfAbsent(key.name(), name -> new LinkedHashMap<>()).put(profile.name(), key);
      }
    }
    return all;
  }
}
