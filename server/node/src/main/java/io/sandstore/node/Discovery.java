package io.sandstore.node;

import io.sandstore.config.MemberSettings;
import io.sandstore.config.SpaceLimits;
import java.util.Map;

/**
 * Who the nodes are and where: the membership plane. Addresses may change at any time; names do
 * not. A fixed map is the simplest one.
 */
@FunctionalInterface
public interface Discovery {

  /**
   * Address ({@code host:port}) of every node known by now, by name. A node that is missing from
   * its own list joins the others and never bootstraps a cluster.
   */
  Map<String, String> addresses();

  /** How many nodes found a cluster together. */
  default int expected() {
    return addresses().size();
  }

  /** Returns this node's zone, host and other membership settings. */
  default MemberSettings settings() {
    return MemberSettings.STANDARD;
  }

  /** Returns the limits that this node's surroundings put on its disk usage. */
  default SpaceLimits spaceLimits() {
    return SpaceLimits.NONE;
  }
}
