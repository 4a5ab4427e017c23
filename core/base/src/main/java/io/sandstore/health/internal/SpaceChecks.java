package io.sandstore.health.internal;

import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.NodeStatus;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Adds the conditions of the heap, the block index and the disks. */
record SpaceChecks(Reports reports, List<Condition> found) {

  private static final int WARNING_PERCENT = 80;

  /** The default size of a block. */
  private static final long BLOCK_BYTES = 4 << 20;

  /** The profiles that can be converted, with the suffix for their number of replicas. */
  private static final Pattern CONVERTIBLE = Pattern.compile("(?:raft|flash)(-r\\d)?");

  private static final String FREE_DISK =
      "delete files or snapshots (sandstore df shows what snapshots hold), or add space";

  void run() {
    reports.responding().stream()
        .filter(node -> !node.getDegraded().isEmpty())
        .forEach(this::addDegraded);
    reports.responding().stream()
        .filter(node -> !node.getDiskLimitsDeferred().isEmpty())
        .forEach(this::addDeferred);
    if (reports.source().getEvictsForWriters()) {
      return; // A cache is full by design.
    }
    reports.responding().stream()
        .filter(node -> node.getHeapLimitBytes() > 0)
        .max(Comparator.comparingDouble(node -> heap(node).fraction()))
        .ifPresent(this::checkHeap);
    checkWritable();
    reports.responding().stream()
        .filter(node -> node.getDiskLimitsDeferred().isEmpty())
        .forEach(this::checkDisk);
  }

  private void addDegraded(NodeStatus node) {
    String summary = "%s is degraded: %s.".formatted(node.getName(), node.getDegraded());
    found.add(new Condition(Code.NODE_DEGRADED, node.getName(), summary, help(node)));
  }

  private void addDeferred(NodeStatus node) {
    String summary =
        "%s does not enforce %s yet, because writes could stop."
            .formatted(node.getName(), node.getDiskLimitsDeferred());
    String help =
        FREE_DISK + ", and the limit takes effect once all nodes are ready; or correct the setting";
    found.add(new Condition(Code.DISK_FILLING, node.getName(), summary, help));
  }

  /** Explains why df(1) on the machine shows more free space. */
  private static String help(NodeStatus node) {
    return node.getDiskLimits().isEmpty()
        ? FREE_DISK
        : FREE_DISK + "; the limit is " + node.getDiskLimits();
  }

  private static HeapUsage heap(NodeStatus node) {
    return new HeapUsage(node.getHeapUsedBytes(), node.getIndexBytes(), node.getHeapLimitBytes());
  }

  private void checkHeap(NodeStatus node) {
    HeapUsage heap = heap(node);
    long percent = Math.min(100, heap.usedBytes() * 100 / heap.limitBytes());
    if (percent < WARNING_PERCENT && !heap.isFull()) {
      return;
    }
    Code full = heap.isMostlyIndex() ? Code.BLOCK_INDEX_FULL : Code.HEAP_FULL;
    Code filling = heap.isMostlyIndex() ? Code.BLOCK_INDEX_FILLING : Code.HEAP_FILLING;
    String subject = heap.isMostlyIndex() ? "The block index" : "Metadata";
    String limit = Math.ceilDiv(heap.limitBytes(), 1 << 20) + " MiB of heap that it may use";
    String summary =
        heap.isFull()
            ? "%s fills the %s, so writes fail with ENOSPC.".formatted(subject, limit)
            : "%s takes %s%% of the %s.".formatted(subject, percent, limit);
    Matcher profile = CONVERTIBLE.matcher(node.getProfile());
    String help =
        profile.matches()
            ? "sandstore profile change %s moves the metadata to disk; or delete files or snapshots"
                .formatted(profile.replaceFirst("large$1"))
            : "restart the nodes with a larger SANDSTORE_HEAP, or delete files or snapshots";
    found.add(new Condition(heap.isFull() ? full : filling, "", summary, help));
  }

  /** One full node among others stops no write, unless it is the primary or at its limits. */
  private void checkWritable() {
    NodeStatus source = reports.source();
    List<NodeStatus> active =
        reports.responding().stream()
            .filter(node -> node.getDiskTotalBytes() > 0 && takesBlocks(node))
            .toList();
    List<String> full =
        active.stream()
            .filter(node -> available(node) < BLOCK_BYTES)
            .map(NodeStatus::getName)
            .toList();
    int replicas = reports.detailed().getReplicas();
    int needed =
        Reports.isInMemory(source) ? active.size() : replicas == 0 ? 2 : Math.min(2, replicas);
    if (!full.isEmpty() && active.size() - full.size() < needed) {
      addFull("There is no space left for file data on " + String.join(", ", full));
    } else if (source.getName().equals(source.getPrimary())
        && !source.getDiskShortage().isEmpty()) {
      addFull("The primary, %s, reports %s".formatted(source.getName(), source.getDiskShortage()));
    } else {
      active.stream()
          .filter(node -> Health.stopsGrowth(node, active))
          .findFirst()
          .ifPresent(
              node ->
                  addFull(
                      node.getName()
                          + (node.getDiskLimits().isEmpty()
                              ? " reports " + node.getDiskShortage()
                              : " has reached its disk limit")));
    }
  }

  private void addFull(String cause) {
    found.add(
        new Condition(
            Code.DISK_FULL, "", cause + ", so writes fail with ENOSPC.", help(reports.source())));
  }

  private boolean takesBlocks(NodeStatus node) {
    return reports.member(node.getName()).filter(member -> member.getDraining()).isEmpty();
  }

  /** Before release 0.3.0, a node does not report its reserve. */
  private static long available(NodeStatus node) {
    return node.hasDiskAvailableBytes() ? node.getDiskAvailableBytes() : node.getDiskFreeBytes();
  }

  /** The data directory counts in any state, because it has the log. */
  private void checkDisk(NodeStatus node, DiskStatus disk) {
    double used = disk.getTotalBytes() - disk.getFreeBytes();
    long percent = (long) (100 * used / Math.max(1, used + disk.getAvailableBytes()));
    if (percent >= WARNING_PERCENT) {
      String summary =
          "Disk %s of %s is %s%% full.".formatted(disk.getPath(), node.getName(), percent);
      found.add(new Condition(Code.DISK_FILLING, node.getName(), summary, help(node)));
    }
  }

  private void checkDisk(NodeStatus node) {
    String name = node.getName();
    // As with df(1), the reserve is not capacity.
    double used = node.getDiskTotalBytes() - node.getDiskFreeBytes();
    long percent = available(node) == 0 ? 100 : (long) (100 * used / (used + available(node)));
    if (node.getDisksCount() > 1) {
      node.getDisksList().forEach(disk -> checkDisk(node, disk));
    } else if (node.getDiskTotalBytes() > 0 && percent >= WARNING_PERCENT) {
      String store = Reports.isInMemory(node) ? "block memory" : "disk";
      String summary = "The %s of %s is %s%% full.".formatted(store, name, percent);
      found.add(new Condition(Code.DISK_FILLING, name, summary, help(node)));
    }
  }
}
