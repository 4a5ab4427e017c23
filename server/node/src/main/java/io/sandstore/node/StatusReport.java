package io.sandstore.node;

import io.sandstore.config.NodeConfig;
import io.sandstore.health.internal.HeapUsage;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.disk.Storage;
import io.sandstore.node.internal.membership.DrainCheck;
import io.sandstore.node.internal.membership.Founding;
import io.sandstore.node.internal.membership.MembershipLoop;
import io.sandstore.node.internal.membership.VoterRules;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.node.internal.request.Doors;
import io.sandstore.node.internal.request.ServingState;
import io.sandstore.node.internal.request.ServingState.Parts;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.BlockUsage;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.ConversionStatus;
import io.sandstore.wire.Header;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.NodeSetting;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** What a node says of itself, and what it hears from the others. */
public final class StatusReport {

  /** Why a node that has lost one of its disks is not ready. */
  public static final String RESTORING = "restoring the blocks of a disk";

  private static final Duration ASK_LIMIT = Duration.ofMillis(1500);
  private static final Duration RECENT = Duration.ofMinutes(10);

  private final Node node;
  private final Host host;
  private final NodeConfig config;
  private final Build build;
  private final Peers peers;
  private final Founding founding;
  private final Doors doors;
  private final ServingState state;
  private final Storage storage;
  private volatile Supplier<List<NodeSetting>> settings = List::of;

  StatusReport(
      Node node,
      Host host,
      NodeConfig config,
      Build build,
      Peers peers,
      Founding founding,
      Doors doors,
      ServingState state,
      Storage storage) {
    this.node = node;
    this.host = host;
    this.config = config;
    this.build = build;
    this.peers = peers;
    this.founding = founding;
    this.doors = doors;
    this.state = state;
    this.storage = storage;
  }

  /** Sets the source of the settings that admins and operators can request from this node. */
  public void reportSettings(Supplier<List<NodeSetting>> effective) {
    settings = effective;
  }

  /** Responds to a request that has been authorized. */
  Header.Builder respond(StatusRequest request, Deadline deadline)
      throws IOException, InterruptedException {
    return request.getAll()
        ? Header.newBuilder().setClusterStatus(ofAll(deadline, request))
        : Header.newBuilder().setNodeStatus(ofThis(request));
  }

  private NodeStatus ofThis(StatusRequest asked) throws IOException {
    return ofThis().toBuilder()
        .addAllSettings(asked.getSettings() ? settings.get() : List.of())
        .setMetrics(asked.getMetrics() ? host.telemetry().exposition() : "")
        .build();
  }

  /** This node. */
  public NodeStatus ofThis() throws IOException {
    Identity identity = founding.identity();
    NodeStatus.Builder status =
        NodeStatus.newBuilder()
            .setName(identity.getName())
            .setMemberId(identity.getMemberId())
            .setClusterId(identity.getClusterId())
            .setProfile(config.profile().name())
            .setVersion(Node.VERSION)
            .setPid(host.threads().processId())
            .setUptimeMs(node.uptime().toMillis())
            .setClockMs(host.clock().millis())
            .setKnownLevel(build.known().number())
            .setRole("JOINING")
            .setWarning(host.network().warning())
            .addAllDoors(doors.now());
    status
        .getConversionBuilder()
        .setTargetProfile(identity.getTargetProfile())
        .setSpareMemoryBytes(host.memory().spareBytes());
    Telemetry.Rates rates = host.telemetry().rates();
    status
        .setOperationsPerSecond(rates.operationsPerSecond())
        .setP50Ms(rates.p50Millis())
        .setP99Ms(rates.p99Millis());
    Telemetry.NetworkBytes traffic = host.telemetry().networkBytes();
    status
        .setNetworkSentBytes(traffic.sentBytes())
        .setNetworkReceivedBytes(traffic.receivedBytes());
    host.telemetry().stages().ifPresent(status::setStages);
    for (Telemetry.Event event : host.telemetry().events()) {
      status.addEventsBuilder().setTimeMs(event.timeMs()).setText(event.text());
    }
    if (node.isRetired()) {
      return status.setRole("REMOVED").addNotReady(MembershipLoop.REMOVED).build();
    }
    if (state.parts().isEmpty()) {
      return status.addNotReady("not in a cluster yet: " + founding.waiting()).build();
    }
    Parts parts = state.parts().get();
    BlockPlane.Capacity capacity = parts.blocks().capacity();
    BlockPlane.Health health = parts.blocks().health();
    parts.log().describe(status);
    describeMembers(parts, status);
    describeConversion(parts, status.getConversionBuilder());
    describeHealth(parts, status);
    storage.dataDirectory().describe(status, capacity);
    status
        .setBlocks(health.blocks())
        .setFeatureLevel(parts.namespace().level().number())
        .setUpgrade(parts.level().forecast())
        .setDiskFreeBytes(capacity.freeBytes())
        .setDiskTotalBytes(capacity.totalBytes())
        .setDiskAvailableBytes(capacity.availableBytes())
        .setDiskId(parts.blocks().diskId())
        .setDegraded(parts.blocks().degraded())
        .setScrubAgeMs(parts.blocks().scrubAge().toMillis())
        .setCorruptFound(health.corruptFound())
        .setCorruptRepaired(health.corruptRepaired())
        .setScheduleFailures(parts.housekeeping().scheduleFailures())
        .setCacheExpired(parts.evictor().expired())
        .setCacheEvicted(parts.evictor().evicted())
        .setCacheBytes(parts.evictor().bytes());
    storage.describe(status, health.complete());
    List<String> notReady = notReady(parts, health, status);
    return status.setReady(notReady.isEmpty()).addAllNotReady(notReady).build();
  }

  /** Must follow the log's description: the sizes have to include its applied index. */
  private void describeConversion(Parts parts, ConversionStatus.Builder conversion) {
    conversion.setBlockFiles(parts.blocks().blocksToConvert());
    if (!parts.namespace().isOnDisk()) {
      conversion
          .setStateBytes(parts.namespace().bytes())
          .setSessionBytes(parts.namespace().admission().sessionBytes())
          .setStateBytesMax(host.memory().stateBytesMax());
    }
  }

  /** Adds the facts from which readers compute the health conditions. */
  private void describeHealth(Parts parts, NodeStatus.Builder status) throws IOException {
    BlockPlane blocks = parts.blocks();
    BlockCensus census = parts.namespace().census();
    HeapUsage heap = parts.budget().heapUsage();
    status
        .setHeapUsedBytes(heap.usedBytes())
        .setHeapLimitBytes(heap.limitBytes())
        .setIndexBytes(heap.indexBytes())
        .setDiskShortage(blocks.lacks())
        .setReplicas(blocks.replicas(parts.namespace().configuration().getMembersCount()))
        .setUnderReplicatedBlocks(census.underReplicated().blocks())
        .setLostBlocks(census.lost().blocks())
        .setUnrecordedLosses(blocks.unrecordedLosses())
        .setRecentCorruption(blocks.foundCorruptionWithin(RECENT))
        .setFailingSchedules(parts.housekeeping().failingSchedules())
        .setEvictsForWriters(parts.evictor().evictsForWriters());
  }

  private void describeMembers(Parts parts, NodeStatus.Builder status) {
    Configuration members = parts.namespace().configuration();
    BlockCensus census = parts.namespace().census();
    status
        .setVotersWanted(state.isResizable() ? VoterRules.wanted(members) : 0)
        .setBytesToMove(parts.blocks().bytesToMove());
    for (Member member : members.getMembersList()) {
      BlockUsage held = census.heldBy(member);
      MemberStatus.Builder entry =
          status
              .addMemberStatusesBuilder()
              .setMember(member)
              .setBlocks(held.blocks())
              .setBytes(held.bytes())
              .setLastCopies(census.lastCopies(member).blocks())
              .setBytesToMove(member.getDraining() ? held.bytes() : 0);
      node.membership().ifPresent(loop -> loop.reconciler().describe(entry));
    }
  }

  /** Returns the status of each node that responded. */
  static List<NodeStatus> responses(ClusterStatus all) {
    return all.getNodesList().stream()
        .filter(ClusterStatus.Entry::hasStatus)
        .map(ClusterStatus.Entry::getStatus)
        .toList();
  }

  private List<String> notReady(Parts parts, BlockPlane.Health health, NodeStatus.Builder status) {
    List<String> reasons = new ArrayList<>();
    if (node.draining()) {
      reasons.add("stopping");
    }
    reasons.addAll(parts.log().standing().notReady());
    parts.floor().whyNotServing().ifPresent(reasons::add);
    if (!node.trouble().isEmpty()) {
      reasons.add(node.trouble());
    }
    // Deleting files needs a ready primary. The update that raises a limit or adds a disk needs
    // ready nodes.
    boolean needed =
        status.getPrimary().equals(config.name())
            || !status.getDiskLimits().isEmpty()
            || status.getRestoring();
    boolean lacksSpace =
        config.profile().survivesRestart() && parts.blocks().degraded().startsWith("no space left");
    if (!health.complete() && !(needed && lacksSpace)) {
      reasons.add(status.getRestoring() ? RESTORING : "blocks are missing on this disk");
    }
    return reasons;
  }

  /**
   * Returns the reasons to route no clients to a node. Clients enter Kubernetes through the
   * primary, so that node keeps them while it restores a disk, which can take hours.
   */
  public static List<String> whyUnreachable(NodeStatus status) {
    boolean primary = status.getPrimary().equals(status.getName());
    return status.getNotReadyList().stream()
        .filter(reason -> !(primary && reason.equals(RESTORING)))
        .toList();
  }

  /** Every node; those that do not answer soon have no status. */
  public ClusterStatus ofAll() throws IOException, InterruptedException {
    return ofAll(host.clock().deadline(ASK_LIMIT));
  }

  /** Every node; those that do not answer in time have no status. */
  ClusterStatus ofAll(Deadline deadline) throws IOException, InterruptedException {
    return ofAll(deadline, StatusRequest.getDefaultInstance());
  }

  private ClusterStatus ofAll(Deadline deadline, StatusRequest asked)
      throws IOException, InterruptedException {
    Map<String, String> addresses = new TreeMap<>(peers.addresses());
    addresses.putIfAbsent(config.name(), founding.description().getAddress());
    Deadline limit = host.clock().deadline(deadline.leftAtMost(ASK_LIMIT));
    Map<String, NodeStatus> statuses = poll(addresses.keySet(), limit, asked);
    ClusterStatus.Builder all = ClusterStatus.newBuilder();
    addresses.forEach(
        (name, address) -> {
          ClusterStatus.Entry.Builder entry =
              all.addNodesBuilder().setName(name).setAddress(address);
          Optional.ofNullable(statuses.get(name)).ifPresent(entry::setStatus);
        });
    if (state.isResizable() && !node.isRetired()) {
      Namespace namespace = state.joined().namespace();
      all.setUnavailableBlocks(
          new DrainCheck(responses(all.build()), namespace.census())
              .unavailableBlocks(namespace.configuration()));
    }
    return all.build();
  }

  /** Returns the status of those other nodes that are responsive and answer in time. */
  List<NodeStatus> ofOthers(Deadline limit) throws IOException, InterruptedException {
    List<String> names = new ArrayList<>(peers.addresses().keySet());
    names.removeIf(name -> name.equals(config.name()) || isSuspect(name));
    return List.copyOf(poll(names, limit, StatusRequest.getDefaultInstance()).values());
  }

  /** Queries nodes concurrently, and returns the status of those that respond in time. */
  private Map<String, NodeStatus> poll(Iterable<String> names, Deadline limit, StatusRequest asked)
      throws IOException, InterruptedException {
    Map<String, CompletableFuture<NodeStatus>> answers = new TreeMap<>();
    for (String name : names) {
      answers.put(name, ask(name, limit, asked));
    }
    Map<String, NodeStatus> statuses = new TreeMap<>();
    for (var answer : answers.entrySet()) {
      Waits.result(host.clock(), answer.getValue(), limit.left())
          .ifPresent(status -> statuses.put(answer.getKey(), status));
    }
    return statuses;
  }

  private boolean isSuspect(String name) {
    try {
      return peers.get(name).isSuspect();
    } catch (IOException e) {
      return true; // it has just left
    }
  }

  private CompletableFuture<NodeStatus> ask(String name, Deadline limit, StatusRequest asked)
      throws IOException {
    if (name.equals(config.name())) {
      return CompletableFuture.completedFuture(ofThis(asked));
    }
    Header.Builder request = Header.newBuilder().setStatusRequest(asked.toBuilder().clearAll());
    return Waits.start(
        host, "status of " + name, () -> peers.call(name, request, limit).getNodeStatus());
  }
}
