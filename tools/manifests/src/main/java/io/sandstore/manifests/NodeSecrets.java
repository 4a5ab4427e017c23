package io.sandstore.manifests;

import java.util.List;

/** Adapts the lists that have an entry for each node to the size of the cluster. */
final class NodeSecrets {

  /** The number of nodes that the committed manifests list. */
  static final int LISTED = 9;

  private NodeSecrets() {}

  /** Mounts the Secrets of all prepared nodes, with those of the first node as the pattern. */
  static void mount(YamlNode nodes, Choices choices) {
    for (String volume : List.of("certs", "keys")) {
      YamlNode sources = nodes.at(Workloads.POD + ".volumes." + volume + ".projected.sources");
      List<YamlNode> patterns =
          sources.items().stream()
              .filter(source -> source.text("secret.name").equals("sandstore-0-tls"))
              .toList();
      if (patterns.isEmpty()) {
        throw sources.error("has no Secret sandstore-0-tls");
      }
      sources.removeItems(source -> source.text("secret.name").matches("sandstore-[1-8]-tls"));
      for (YamlNode pattern : patterns) {
        for (int node = choices.prepared() - 1; node > 0; node--) {
          YamlNode source = copyFor(node, pattern);
          if (node >= choices.founders() && node < LISTED) {
            source.at("secret").put("optional", true); // A user's own issuer may omit spare ones.
          }
          sources.addAfter(pattern, source);
        }
      }
    }
  }

  private static YamlNode copyFor(int node, YamlNode pattern) {
    YamlNode copy = pattern.copy();
    for (YamlNode value : copy.descendants()) {
      if (value.text().contains("sandstore-0")) {
        value.set(value.text().replace("sandstore-0", "sandstore-" + node));
      }
    }
    return copy;
  }

  /** Adds the names of further nodes to a Role, after {@code sandstore-8} with this suffix. */
  static void grant(YamlNode role, String suffix, int prepared) {
    if (prepared <= LISTED) {
      return;
    }
    String last = "sandstore-" + (LISTED - 1) + suffix;
    YamlNode rules = role.at("rules");
    YamlNode names =
        rules.items().stream()
            .flatMap(rule -> rule.find("resourceNames").stream())
            .filter(list -> list.items().stream().anyMatch(name -> name.text().equals(last)))
            .findFirst()
            .orElseThrow(() -> rules.error("has no resource name " + last));
    for (int node = LISTED; node < prepared; node++) {
      names.add("sandstore-" + node + suffix);
    }
  }
}
