package io.sandstore.node;

import io.sandstore.config.MemberSettings;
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
}
