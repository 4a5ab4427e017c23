package io.sandstore.manifests;

import io.sandstore.config.NodeConfig;
import io.sandstore.replication.Profile;
import java.util.List;
import java.util.Map;

/** Lists the properties of profiles that the Helm chart needs, by the same rules as the flows. */
public final class ProfileTable {

  private ProfileTable() {}

  /** Returns the table as YAML, with a line for each profile. */
  public static String text(List<String> names) {
    StringBuilder table =
        new StringBuilder(
            "# Generated from profiles/ by 'make k8s-generate', which overwrites edits.\n");
    for (String name : names.stream().sorted().toList()) {
      Profile profile = Profile.named(name);
      Map<String, String> settings = NodeConfig.environment(profile);
      table.append(
          "%s: {scales: %s, blocksInMemory: %s, oneReplica: %s, metadataMb: %s}\n"
              .formatted(
                  name,
                  settings.containsKey("SANDSTORE_ELECTION_MS"),
                  settings.containsKey("SANDSTORE_MEMORY_MB"),
                  profile.parts().stream()
                      .anyMatch(part -> part.key().equals("replicas") && part.value().equals("1")),
                  settings.getOrDefault("SANDSTORE_METADATA_MB", "0")));
    }
    return table.toString();
  }
}
