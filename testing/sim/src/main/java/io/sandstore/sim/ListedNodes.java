package io.sandstore.sim;

import io.sandstore.config.MemberSettings;
import io.sandstore.config.NodeConfig;
import io.sandstore.config.SpaceLimits;
import io.sandstore.node.Discovery;
import java.util.List;
import java.util.Map;

/** Static discovery for a simulated node. */
record ListedNodes(Map<String, String> addresses, MemberSettings settings, SpaceLimits spaceLimits)
    implements Discovery {

  ListedNodes(Map<String, String> addresses, MemberSettings settings) {
    this(addresses, settings, SpaceLimits.NONE);
  }

  /** Returns the addressing of a node that may be missing from the list. */
  static NodeConfig.Addressing addressing(Map<String, String> listed, String name) {
    return new NodeConfig.Addressing(
        NodeConfig.DiscoveryMethod.STATIC, listed, listed.size(), "", name + ":9070", List.of());
  }
}
