package io.sandstore.node;

import io.sandstore.node.internal.membership.ClusterRecord;
import io.sandstore.replication.Views;
import java.io.IOException;

/**
 * The record in {@link Views} that prevents a second cluster from being bootstrapped.
 *
 * @param founder member ID of the node that bootstrapped the cluster, in hexadecimal
 * @param profile ID of the cluster's profile
 */
public record FoundedCluster(String cluster, String founder, String profile, int nodes) {

  /** Name of the record. */
  public static final String VIEW = ClusterRecord.VIEW;

  /** Records this cluster unless another one is recorded, and returns the recorded one. */
  public FoundedCluster noteIn(Views views) throws IOException {
    ClusterRecord stored = new ClusterRecord(cluster, founder, profile, nodes).noteIn(views);
    return new FoundedCluster(stored.cluster(), stored.founder(), stored.profile(), stored.nodes());
  }

  /**
   * Claims the right to bootstrap, and returns the cluster ID of this founder's first claim.
   *
   * @throws IOException MISMATCH if another founder or profile is recorded, or if the views fail
   */
  public String claim(Views views) throws IOException {
    return new ClusterRecord(cluster, founder, profile, nodes).claim(views);
  }
}
