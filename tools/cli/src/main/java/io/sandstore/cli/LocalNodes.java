package io.sandstore.cli;

import io.sandstore.config.NodeConfig;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import io.sandstore.testkit.LocalCluster;
import io.sandstore.testkit.NodeMemory;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Builds the environment of the nodes of a local cluster. A setting comes from the caller's
 * environment, else from the profile, else from defaults that suit a workstation. Each one is
 * applied or rejected by name.
 */
final class LocalNodes {

  static final String OPTION = "--profile";
  static final String DESCRIPTION =
      "profile of the nodes: a name from 'sandstore profile list', or a file such as "
          + "mine.conf (default: ${DEFAULT-VALUE})";

  private static final String PREFIX = "SANDSTORE_";
  private static final String PROFILE = "SANDSTORE_PROFILE";
  private static final String RESERVE = "SANDSTORE_RESERVE_MB";

  /** Variables of clients and gateways, which share the caller's environment. */
  private static final Set<String> NOT_FOR_NODES =
      Set.of("SEEDS", "AS", "TOKEN", "CERTS", "S3_KEYS");

  /** Variables that say who and where a node is. */
  private static final Set<String> FIXED =
      Set.of(
          "NAME",
          "LISTEN",
          "HTTP",
          "DATA_DIR",
          "MEMBERS",
          "NODES",
          "DISCOVERY",
          "SERVICE",
          "ADDRESS",
          "CLIENT_ADDRESS",
          "POD_LABEL",
          "PROFILE_PARTS");

  private LocalNodes() {}

  /**
   * Returns the nodes' environment.
   *
   * @param name a profile's name, or the path of its file
   * @throws IllegalArgumentException if the profile or a setting is invalid
   */
  static Map<String, String> environment(String name) {
    return environment(name, 0);
  }

  /**
   * @param megabytes the least memory for blocks, unless the caller or the profile sets it
   */
  static Map<String, String> environment(String name, long megabytes) {
    return environment(name, megabytes, System.getenv());
  }

  static Map<String, String> environment(String name, long megabytes, Map<String, String> caller) {
    Profile profile = Profile.named(name);
    Map<String, String> defaults = new TreeMap<>(Map.of(RESERVE, "128"));
    for (Settings.Key key : profile.keys()) {
      if (key.name().equals(NodeMemory.BLOCKS)) {
        defaults.put(key.name(), Long.toString(Math.max(megabytes, key.standard())));
      }
    }
    Map<String, String> requested = requested(name, caller);
    Map<String, String> environment = Profile.localEnvironment(name, defaults);
    environment.putAll(requested);
    if (!requested.containsKey(RESERVE) && !profile.tuned().contains(RESERVE)) {
      try {
        profile.check(Settings.of(profile.keys(), environment));
      } catch (IllegalArgumentException e) {
        environment.remove(RESERVE); // the other settings may need the usual reserve
      }
    }
    validate(environment);
    return environment;
  }

  /** Returns the names of the settings that the caller or the profile sets. */
  static Set<String> chosen(String name, Map<String, String> caller) {
    Set<String> chosen = new TreeSet<>(requested(name, caller).keySet());
    chosen.addAll(Profile.named(name).tuned());
    return chosen;
  }

  private static Map<String, String> requested(String profile, Map<String, String> caller) {
    Map<String, String> requested = new TreeMap<>();
    caller.forEach(
        (name, value) -> {
          String key = name.startsWith(PREFIX) ? name.substring(PREFIX.length()) : "";
          if (key.isEmpty() || value.isBlank() || NOT_FOR_NODES.contains(key)) {
            return;
          }
          if (FIXED.contains(key)) {
            throw new IllegalArgumentException(
                "cannot apply %s: a local cluster chooses it for each node; unset it"
                    .formatted(name));
          }
          if (!name.equals(PROFILE)) {
            requested.put(name, value.strip());
          } else if (!value.strip().equals(profile)) {
            throw new IllegalArgumentException(
                "%s is '%s', but the profile is '%s': unset it, and use %s or make's PROFILE="
                    .formatted(name, value, profile, OPTION));
          }
        });
    return requested;
  }

  /** Reports what a node would reject, before any is started. */
  private static void validate(Map<String, String> environment) {
    Map<String, String> node = new TreeMap<>(environment);
    node.remove(NodeMemory.HEAP);
    node.put("SANDSTORE_NAME", "check-0");
    node.put("SANDSTORE_MEMBERS", "check-0=127.0.0.1:9070");
    node.put("SANDSTORE_DATA_DIR", "/");
    NodeConfig.of(node);
    NodeMemory.options(environment);
  }

  /** With an etcd of their own, if they cannot do without one and none is named. */
  static LocalCluster complete(LocalCluster cluster, String name) {
    return cluster.withEtcd(Profile.named(name).needsViews());
  }
}
