package io.sandstore.cli.internal.local;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.config.DiskSetting;
import io.sandstore.config.NodeConfig;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Builds the environment of the nodes of a local cluster. A setting comes from the caller's
 * environment, else from the profile, else from defaults that suit a workstation. An invalid value
 * is an error. A variable that these nodes cannot use is only a warning, because the caller's shell
 * may have it for another purpose.
 */
public final class LocalNodes {

  static final String OPTION = "--profile";
  static final String DESCRIPTION =
      "profile of the nodes: a name from 'sandstore profile list', or a file such as "
          + "mine.conf (default: ${DEFAULT-VALUE})";

  static final String HTTP_KEY = "SANDSTORE_HTTP_KEY";

  private static final String PREFIX = "SANDSTORE_";
  private static final String PROFILE = "SANDSTORE_PROFILE";
  private static final String RESERVE = "SANDSTORE_RESERVE_MB";

  /** Variables of clients and gateways, which share the caller's environment. */
  private static final Set<String> NOT_FOR_NODES =
      Set.of("SEEDS", "CONTEXT", "AS", "TOKEN", "CERTS", "S3_KEYS");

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
   * @param megabytes the least memory for blocks, unless the caller or the profile sets it
   * @throws IllegalArgumentException if the profile or a setting is invalid
   */
  public static Map<String, String> environment(String name, long megabytes) {
    warnings(name, System.getenv()).forEach(Output::warn);
    return environment(name, megabytes, System.getenv());
  }

  public static Map<String, String> environment(
      String name, long megabytes, Map<String, String> caller) {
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

  /** Describes each of the caller's variables that the nodes will not get. */
  static List<String> warnings(String profile, Map<String, String> caller) {
    List<String> warnings = new ArrayList<>();
    variables(caller)
        .forEach(
            (name, value) -> {
              if (!name.equals(PROFILE) || !value.equals(profile)) {
                obstacle(profile, name)
                    .ifPresent(reason -> warnings.add(name + " is not applied: " + reason));
              }
            });
    return warnings;
  }

  private static Map<String, String> requested(String profile, Map<String, String> caller) {
    Map<String, String> requested = variables(caller);
    requested.keySet().removeIf(name -> obstacle(profile, name).isPresent());
    return requested;
  }

  private static Map<String, String> variables(Map<String, String> caller) {
    Map<String, String> variables = new TreeMap<>();
    caller.forEach(
        (name, value) -> {
          if (name.startsWith(PREFIX)
              && !value.isBlank()
              && !NOT_FOR_NODES.contains(name.substring(PREFIX.length()))) {
            variables.put(name, value.strip());
          }
        });
    return variables;
  }

  /** Returns why a variable cannot be passed to the nodes, if it cannot. */
  private static Optional<String> obstacle(String profile, String name) {
    if (name.equals(PROFILE)) {
      return Optional.of(
          "the profile is '%s'; choose it with %s or make's PROFILE=".formatted(profile, OPTION));
    }
    if (name.equals(DiskSetting.VARIABLE)) {
      return Optional.of("each node needs its own; use --disks");
    }
    if (FIXED.contains(name.substring(PREFIX.length()))) {
      return Optional.of("a local cluster chooses it for each node");
    }
    if (name.equals(NodeMemory.HEAP)
        || NodeConfig.keys(Profile.named(profile)).stream()
            .anyMatch(key -> key.name().equals(name))) {
      return Optional.empty();
    }
    return Optional.of("profile '%s' has no such setting".formatted(profile));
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
