package io.sandstore.health.internal;

import static io.sandstore.health.internal.Reports.count;

import io.sandstore.wire.NodeStatus;
import java.time.Duration;
import java.util.List;

/** Adds the conditions of the stored data: its replicas, checksums and scheduled snapshots. */
record DataChecks(Reports reports, List<Condition> found) {

  private static final Duration SCRUB_AGE_MAX = Duration.ofDays(30);

  void run() {
    checkLost();
    checkUnavailable();
    checkReplicas();
    checkSchedules();
    reports.responding().forEach(this::checkStore);
  }

  private void checkLost() {
    long lost =
        reports.detailed().getLostBlocks()
            + reports.responding().stream()
                .mapToLong(NodeStatus::getUnrecordedLosses)
                .max()
                .orElse(0);
    if (lost > 0) {
      found.add(
          new Condition(
              Code.DATA_LOST,
              "",
              "No intact replica is left of %s, so reads of that data fail with EIO."
                  .formatted(count(lost, "block")),
              "sandstore fsck names the files; restore or delete them"));
    }
  }

  private void checkUnavailable() {
    long blocks = reports.status().getUnavailableBlocks();
    if (blocks > 0) {
      found.add(
          new Condition(
              Code.DATA_UNAVAILABLE,
              "",
              "All replicas of %s are on nodes that do not respond."
                  .formatted(count(blocks, "block")),
              "start those nodes; if a disk is gone, start its node with an empty one"));
    }
  }

  private void checkReplicas() {
    NodeStatus node = reports.detailed().getReplicas() > 0 ? reports.detailed() : reports.source();
    long blocks = Health.repairableBlocks(node);
    if (blocks > 0) {
      found.add(
          new Condition(
              Code.REPLICAS_MISSING,
              "",
              "Repair is pending for %s with %s replicas."
                  .formatted(
                      count(blocks, "block"),
                      node.getReplicas() > 1 ? "fewer than " + node.getReplicas() : "too few"),
              "sandstore node wait shows the progress; start the nodes that are down"));
    }
  }

  private void checkSchedules() {
    NodeStatus primary = reports.source();
    if (primary.getFailingSchedules() > 0) {
      found.add(
          new Condition(
              Code.SCHEDULE_FAILING,
              "",
              "The last run of %s failed, so recent changes cannot be undone."
                  .formatted(count(primary.getFailingSchedules(), "snapshot schedule")),
              "sandstore snapshot schedule lists them; the log of %s gives the reason"
                  .formatted(primary.getName())));
    }
  }

  private void checkStore(NodeStatus node) {
    String name = node.getName();
    if (node.getRecentCorruption()) {
      found.add(
          new Condition(
              Code.CORRUPTION_FOUND,
              name,
              "%s has found %s since it started, and repaired %s."
                  .formatted(
                      name,
                      count(node.getCorruptFound(), "corrupt block"),
                      node.getCorruptRepaired()),
              "sandstore fsck --read verifies all data; replace the disk if this recurs"));
    }
    Duration age = Duration.ofMillis(node.getScrubAgeMs());
    if (age.compareTo(SCRUB_AGE_MAX) > 0) {
      found.add(
          new Condition(
              Code.SCRUB_OVERDUE,
              name,
              "%s may have blocks that were not verified for %s days."
                  .formatted(name, age.toDays()),
              "keep the node running until it catches up; unset SANDSTORE_SCRUB_MS if it is set"));
    }
  }
}
