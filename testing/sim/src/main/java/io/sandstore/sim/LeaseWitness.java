package io.sandstore.sim;

import io.sandstore.wire.Header;
import java.util.HashSet;
import java.util.Set;

/**
 * Decides from a client's messages whether a fault has cost it its directory leases. The primary
 * renews a grant only if it has neither expired nor been revoked.
 */
final class LeaseWitness {

  private record Renewal(String node, long request) {}

  private final Simulation simulation;
  private final SimProcess client;
  private final Set<Renewal> laterRenewals = new HashSet<>();
  private long grant;
  private long suspected;
  private String violation = "";

  LeaseWitness(Simulation simulation, SimProcess client) {
    this.simulation = simulation;
    this.client = client;
  }

  /** Returns the last grant that was sent to the client, or 0. */
  long grant() {
    return grant;
  }

  /** Reports the violation if the grant turns out to be still valid. */
  void violateUnlessLost(long ofGrant, String what) {
    suspected = ofGrant;
    violation = what;
    laterRenewals.clear();
  }

  void observe(SimNetwork.Sent sent) {
    Header header = sent.header();
    if (sent.from() == client && header.hasKeepLeases() && suspected != 0) {
      laterRenewals.add(new Renewal(sent.to().name, header.getId()));
    } else if (sent.to() == client && header.hasCacheUpdate()) {
      grant = header.getCacheUpdate().getGrant();
      if (grant == suspected
          && header.hasKeepLeasesReply()
          && laterRenewals.contains(new Renewal(sent.from().name, header.getId()))) {
        simulation.seen(violation);
      }
    }
  }
}
