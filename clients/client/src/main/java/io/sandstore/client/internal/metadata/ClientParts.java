package io.sandstore.client.internal.metadata;

import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.host.Host;
import java.util.Optional;

/** The components of a client that the higher internal layers use, with the client's identity. */
public record ClientParts(
    Host host,
    ClusterClient cluster,
    ClusterLevel level,
    MetadataClient metadata,
    CompoundPacker packer,
    Optional<HandoverState> handover) {

  /** See {@link ClusterClient#shareConcurrentReads}. */
  public void shareConcurrentReads() {
    cluster.shareConcurrentReads();
  }
}
