package io.sandstore.node.internal.peer;

import io.sandstore.node.Discovery;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Resolves node names. Discovery takes precedence, then the address in a node's handshake, then the
 * one in the configuration. Handshakes let a node with an outdated log respond to a primary that
 * joined later. Thread-safe.
 */
public final class AddressBook {

  public static final int ANNOUNCED_MAX = 256;

  /** An address from a handshake. It expires when the configured address changes. */
  private record Announced(String address, String configured) {}

  private final Discovery discovery;
  private final Supplier<Configuration> members;
  private final SequencedMap<String, Announced> announced = new LinkedHashMap<>();

  /**
   * @param members the newest known configuration; empty while this node is in no cluster
   */
  public AddressBook(Discovery discovery, Supplier<Configuration> members) {
    this.discovery = discovery;
    this.members = members;
  }

  /** Records the address that an authenticated member of a cluster announced. */
  public synchronized void announce(String name, String address) {
    announced.putLast(name, new Announced(address, configured(name)));
    if (announced.size() > ANNOUNCED_MAX) {
      announced.pollFirstEntry();
    }
  }

  /** Returns a node's address, or "" if it is unknown. */
  public String address(String name) {
    String listed = discovery.addresses().get(name);
    return listed != null ? listed : unlisted(name);
  }

  private synchronized String unlisted(String name) {
    String configured = configured(name);
    Announced heard = announced.get(name);
    return heard != null && heard.configured.equals(configured) ? heard.address : configured;
  }

  private String configured(String name) {
    return Configurations.byName(members.get(), name).map(Member::getAddress).orElse("");
  }

  /** Returns the members, and the listed nodes that were not removed. */
  public Map<String, String> addresses() {
    Configuration now = members.get();
    Map<String, String> listed = discovery.addresses();
    Map<String, String> all = new TreeMap<>(listed);
    now.getRemovedList().forEach(member -> all.remove(member.getName()));
    for (String name :
        now.getMembersCount() == 0
            ? announcedNames()
            : now.getMembersList().stream().map(Member::getName).toList()) {
      String address = listed.get(name);
      all.put(name, address != null ? address : unlisted(name));
    }
    all.values().removeIf(String::isEmpty);
    return all;
  }

  private synchronized List<String> announcedNames() {
    return List.copyOf(announced.keySet());
  }

  boolean isStorage(String name) {
    return Configurations.byName(members.get(), name).filter(Member::getStorage).isPresent();
  }
}
