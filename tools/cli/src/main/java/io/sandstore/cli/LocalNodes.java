package io.sandstore.cli;

import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import io.sandstore.testkit.LocalCluster;
import java.util.Map;
import java.util.TreeMap;

/** What nodes of a profile on this machine, which is also somebody's desk, are told. */
final class LocalNodes {

  static final String OPTION = "--profile";
  static final String DESCRIPTION =
      "profile of the nodes: a name from 'sandstore profile list', or a file such as "
          + "mine.conf (default: ${DEFAULT-VALUE})";

  private static final String MEMORY = "SANDSTORE_MEMORY_MB";
  private static final String ETCD = "SANDSTORE_ETCD";

  private LocalNodes() {}

  /**
   * Their environment: less disk than elsewhere is kept free of file data, where a profile has any,
   * and what this process was told of etcd and of the memory for blocks.
   *
   * @param name a profile's, or the path of its file
   * @throws IllegalArgumentException if there is no such profile, or it is refused, with the reason
   */
  static Map<String, String> environment(String name) {
    return environment(name, 0);
  }

  /**
   * @param megabytes that blocks in memory get at least, where nobody says how many
   */
  static Map<String, String> environment(String name, long megabytes) {
    Map<String, String> environment = new TreeMap<>();
    for (Settings.Key key : Profile.named(name).keys()) {
      if (key.name().equals(MEMORY)) { // their processes are given as much
        String wanted = Seeds.environment(MEMORY);
        environment.put(
            MEMORY, wanted.isEmpty() ? Long.toString(Math.max(megabytes, key.standard())) : wanted);
      }
    }
    environment.put("SANDSTORE_RESERVE_MB", "128");
    environment = Profile.environment(name, environment);
    String etcd = Seeds.environment(ETCD);
    if (!etcd.isEmpty()) {
      environment.put(ETCD, etcd);
    }
    return environment;
  }

  /** With an etcd of their own, if they cannot do without one and none is named. */
  static LocalCluster complete(LocalCluster cluster, String name) {
    return cluster.withEtcd(Profile.named(name).needsViews());
  }
}
