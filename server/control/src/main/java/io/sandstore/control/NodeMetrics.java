package io.sandstore.control;

import io.prometheus.metrics.core.metrics.CounterWithCallback;
import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.instrumentation.jvm.JvmBufferPoolMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmClassLoadingMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmCompilationMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmGarbageCollectorMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmMemoryMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmMemoryPoolAllocationMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmRuntimeInfoMetric;
import io.prometheus.metrics.instrumentation.jvm.JvmThreadsMetrics;
import io.prometheus.metrics.instrumentation.jvm.ProcessMetrics;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.sandstore.health.internal.DiskChecks;
import io.sandstore.node.Node;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.ToDoubleFunction;

/** A node's status as metrics, and its JVM's. */
final class NodeMetrics {

  private final PrometheusRegistry registry;
  private final Node node;

  private NodeMetrics(Node node, PrometheusRegistry registry) {
    this.node = node;
    this.registry = registry;
  }

  static void register(Node node, PrometheusRegistry registry) {
    new NodeMetrics(node, registry).registerAll();
    new HealthMetrics(node.status()).register(registry);
    registerJvm(registry);
  }

  /** All that there are but native memory's, which make a start read what the JDK has in XML. */
  private static void registerJvm(PrometheusRegistry registry) {
    JvmThreadsMetrics.builder().register(registry);
    JvmBufferPoolMetrics.builder().register(registry);
    JvmClassLoadingMetrics.builder().register(registry);
    JvmCompilationMetrics.builder().register(registry);
    JvmGarbageCollectorMetrics.builder().register(registry);
    JvmMemoryPoolAllocationMetrics.builder().register(registry);
    JvmMemoryMetrics.builder().register(registry);
    JvmRuntimeInfoMetric.builder().register(registry);
    ProcessMetrics.builder().register(registry);
  }

  private static boolean isPrimary(NodeStatus status) {
    return status.getPrimary().equals(status.getName());
  }

  private void registerAll() {
    gauge(
        "ready",
        "1 if the node is in the quorum, is caught up and has all its blocks",
        s -> flag(s.getReady()));
    gauge("log_primary", "1 if this node is the primary", s -> flag(isPrimary(s)));
    gauge(
        "log_primary_known",
        "1 if this node knows the primary",
        s -> flag(!s.getPrimary().isEmpty()));
    gauge("log_term", "Current term", NodeStatus::getTerm);
    gauge(
        "log_commit_index",
        "Index of the last log entry known to be committed",
        NodeStatus::getCommitIndex);
    gauge("log_applied_index", "Index of the last applied log entry", NodeStatus::getAppliedIndex);
    gauge("log_last_index", "Index of the last log entry", NodeStatus::getLastIndex);
    GaugeWithCallback.builder()
        .name("sandstore_log_member_lag_entries")
        .help("Log entries by which a member lags, reported by the primary")
        .labelNames("member")
        .callback(callback -> status().getBehindMap().forEach((n, lag) -> callback.call(lag, n)))
        .register(registry);
    GaugeWithCallback.builder()
        .name("sandstore_door_clients")
        .help("Clients of each mount or gateway that recently contacted this node")
        .labelNames("kind", "door")
        .callback(
            callback ->
                status()
                    .getDoorsList()
                    .forEach(d -> callback.call(d.getClients(), d.getKind(), d.getName())))
        .register(registry);
    registerMembers();
    registerDisks();
    gauge("blocks", "Blocks stored on this node", NodeStatus::getBlocks);
    gauge(
        "blocks_under_replicated",
        "Blocks with fewer replicas than required",
        NodeStatus::getUnderReplicatedBlocks);
    gauge("blocks_lost", "Blocks without an intact replica", NodeStatus::getLostBlocks);
    gauge(
        "heap_used_bytes",
        "Heap that the metadata and, with metadata on disk, the block index take",
        NodeStatus::getHeapUsedBytes);
    gauge("heap_limit_bytes", "Heap usage at which writes fail", NodeStatus::getHeapLimitBytes);
    gauge("disk_free_bytes", "Free space on the disks for blocks", NodeStatus::getDiskFreeBytes);
    gauge("disk_size_bytes", "Size of the disks for blocks", NodeStatus::getDiskTotalBytes);
    gauge(
        "degraded",
        "1 if the node cannot store replicas that it should hold",
        s -> flag(!s.getDegraded().isEmpty()));
    gauge(
        "scrub_oldest_unchecked_age_seconds",
        "Upper bound on the time since any block on this node was written or verified",
        s -> s.getScrubAgeMs() / 1e3);
    gauge("uptime_seconds", "Time since this process started", s -> s.getUptimeMs() / 1e3);
    counter("blocks_corrupt_found", "Corrupt blocks found", NodeStatus::getCorruptFound);
    counter("blocks_corrupt_repaired", "Corrupt blocks repaired", NodeStatus::getCorruptRepaired);
    counter(
        "schedule_failures",
        "Scheduled snapshots of directories that failed",
        NodeStatus::getScheduleFailures);
    counter("log_snapshots", "Log snapshots taken", NodeStatus::getSnapshots);
    counter(
        "log_snapshots_damaged",
        "Corrupt log snapshots found and replaced",
        NodeStatus::getSnapshotsDamaged);
  }

  private void registerDisks() {
    GaugeWithCallback.builder()
        .name("sandstore_block_disk_state")
        .help("1 for each disk of this node, with its state")
        .labelNames("path", "class", "state")
        .callback(
            callback -> {
              for (DiskStatus disk : disks()) {
                callback.call(
                    1, disk.getPath(), disk.getDiskClass(), DiskChecks.label(disk.getState()));
              }
            })
        .register(registry);
    diskGauge("size_bytes", "Size of a disk", DiskStatus::getTotalBytes);
    diskGauge(
        "available_bytes", "Space on a disk that blocks may take", DiskStatus::getAvailableBytes);
    diskGauge("blocks", "Blocks on a disk", DiskStatus::getBlocks);
    diskGauge("load", "Reads and writes in flight on one of several disks", DiskStatus::getLoad);
  }

  /** A missing disk may share its path with the one that is mounted there now. */
  private List<DiskStatus> disks() {
    Set<String> paths = new HashSet<>();
    return status().getDisksList().stream().filter(disk -> paths.add(disk.getPath())).toList();
  }

  private void diskGauge(String name, String help, ToDoubleFunction<DiskStatus> value) {
    GaugeWithCallback.builder()
        .name("sandstore_block_disk_" + name)
        .help(help)
        .labelNames("path", "class")
        .callback(
            callback ->
                disks()
                    .forEach(
                        disk ->
                            callback.call(
                                value.applyAsDouble(disk), disk.getPath(), disk.getDiskClass())))
        .register(registry);
  }

  private void registerMembers() {
    GaugeWithCallback.builder()
        .name("sandstore_member_state")
        .help("1 for each member, with its role, state, zone and host as this node knows them")
        .labelNames("member", "role", "state", "zone", "host")
        .callback(
            callback -> {
              for (Member member : status().getMembersList()) {
                callback.call(
                    1,
                    member.getName(),
                    Configurations.role(member),
                    Configurations.state(member),
                    member.getZone(),
                    member.getHost());
              }
            })
        .register(registry);
    memberGauge("stored_bytes", "Bytes of the blocks recorded on a member", MemberStatus::getBytes);
    memberGauge(
        "drain_bytes", "Bytes that still have to leave a member", MemberStatus::getBytesToMove);
    gauge(
        "move_pending_bytes",
        "This node's estimated share of the data to move; sum it over all nodes",
        NodeStatus::getBytesToMove);
    gauge("disk_fill_ratio", "Used fraction of the disks for blocks", MemberView::fill);
  }

  private void memberGauge(String name, String help, ToDoubleFunction<MemberStatus> value) {
    GaugeWithCallback.builder()
        .name("sandstore_member_" + name)
        .help(help)
        .labelNames("member")
        .callback(
            callback -> {
              for (MemberStatus member : status().getMemberStatusesList()) {
                callback.call(value.applyAsDouble(member), member.getMember().getName());
              }
            })
        .register(registry);
  }

  private static double flag(boolean value) {
    return value ? 1 : 0;
  }

  private void gauge(String name, String help, ToDoubleFunction<NodeStatus> value) {
    GaugeWithCallback.builder()
        .name("sandstore_" + name)
        .help(help)
        .callback(callback -> callback.call(value.applyAsDouble(status())))
        .register(registry);
  }

  private void counter(String name, String help, ToDoubleFunction<NodeStatus> value) {
    CounterWithCallback.builder()
        .name("sandstore_" + name)
        .help(help)
        .callback(callback -> callback.call(value.applyAsDouble(status())))
        .register(registry);
  }

  private NodeStatus status() {
    try {
      return node.status().ofThis();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
