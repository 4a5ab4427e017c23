package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.Configurations;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.AddHolder;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** This member and its view of the cluster, shared by the block plane's tasks. Thread-safe. */
final class LocalMember {
  private static final Duration COMMAND_LIMIT = Duration.ofSeconds(10);

  final Host host;
  final Clock clock;
  final Cluster cluster;
  final long id;
  final Catalog catalog;
  final BlockStore store;
  final Placement placement;
  final BackgroundBudget budget;
  final PeerSpace peers;
  final NodeRanker ranker;
  private volatile Topology topology;
  volatile boolean running = true;

  /**
   * True once this member has copied all that it should add, since its start and since it last
   * installed a snapshot. On a new disk, that is its whole share.
   */
  volatile boolean refilled;

  LocalMember(
      Host host,
      Cluster cluster,
      long id,
      Catalog catalog,
      BlockStore store,
      Placement placement,
      BackgroundBudget budget) {
    this.host = host;
    this.clock = host.clock();
    this.cluster = cluster;
    this.id = id;
    this.catalog = catalog;
    this.store = store;
    this.placement = placement;
    this.budget = budget;
    this.topology = new Topology(Configuration.getDefaultInstance(), placement.replicas());
    this.peers = new PeerSpace(this);
    this.ranker = new NodeRanker(placement.placer(), new PeerDisks(this, peers));
  }

  /** Returns this member as the threads of one disk see it. They stop independently. */
  LocalMember on(BlockStore diskStore, BackgroundBudget diskBudget) {
    return new LocalMember(host, cluster, id, catalog, diskStore, placement, diskBudget);
  }

  Optional<Member> member() {
    return Configurations.byId(catalog.configuration(), id);
  }

  Topology topology() {
    Configuration members = catalog.configuration();
    Topology known = topology;
    if (!known.configuration.equals(members)) {
      known = new Topology(members, placement.replicas());
      topology = known;
    }
    return known;
  }

  /** Returns true if {@link Topology} places blocks, and false if {@link Placement} does. */
  boolean usesTopology() {
    return catalog.movesBlocks()
        && catalog.configuration().getMembersCount() > placement.replicas();
  }

  /** Returns true for a referenced block without holders. */
  boolean isLost(long block) {
    return catalog.where(block).orElse(-1) == 0;
  }

  /** Returns a referenced block with its holders among the current members. */
  Optional<Catalog.Row> row(long block) {
    OptionalLong where = catalog.where(block);
    int length = catalog.blockLength(block);
    return where.isEmpty() || length == 0
        ? Optional.empty()
        : Optional.of(new Catalog.Row(block, length, where.getAsLong()));
  }

  /** Records this member as a holder of blocks, which also clears the bits of removed members. */
  void announce(List<Long> blocks) throws IOException, InterruptedException {
    Optional<Member> member = member();
    if (!blocks.isEmpty() && member.isPresent()) {
      propose(
          Command.newBuilder()
              .setAddHolder(
                  AddHolder.newBuilder()
                      .setSlot(member.get().getSlot())
                      .setMember(id)
                      .addAllBlocks(blocks)));
    }
  }

  void propose(Command.Builder command) throws IOException, InterruptedException {
    Responses.check(cluster.mutate(command.build(), clock.deadline(COMMAND_LIMIT)));
  }
}
