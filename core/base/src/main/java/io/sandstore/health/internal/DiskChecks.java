package io.sandstore.health.internal;

import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import io.sandstore.wire.NodeStatus;
import java.util.List;
import java.util.Locale;

/** Adds the conditions of the single disks of nodes that have several. */
public final class DiskChecks {

  private DiskChecks() {}

  /** Returns true for a disk that a node should use but cannot. */
  public static boolean isLost(DiskStatus disk) {
    return List.of(State.MISSING, State.FAILED, State.REFUSED).contains(disk.getState());
  }

  /** Returns a state's name in text, JSON and metrics. */
  public static String label(State state) {
    return state.name().toLowerCase(Locale.ROOT);
  }

  static void run(Reports reports, List<Condition> found) {
    for (NodeStatus node : reports.responding()) {
      for (DiskStatus disk : node.getDisksList()) {
        if (isLost(disk)) {
          found.add(lost(node, disk));
        } else if (disk.getStalled()) {
          found.add(
              new Condition(
                  Code.DISK_FAILED,
                  node.getName(),
                  "Disk %s of %s does not respond.".formatted(disk.getPath(), node.getName()),
                  "check the device and the kernel's log"));
        }
      }
    }
  }

  private static Condition lost(NodeStatus node, DiskStatus disk) {
    String name = node.getName();
    String summary =
        "Disk %s of %s is not in use: %s.%s"
            .formatted(
                disk.getPath(),
                name,
                disk.getDetail(),
                node.getRestoring() ? " The node is restoring its blocks." : "");
    String which = name + " " + disk.getPath();
    String help =
        disk.getId().isEmpty()
            ? "correct the mount or SANDSTORE_DISKS; for a new, empty disk: sandstore disk add "
                + which
            : (disk.getState() == State.FAILED
                    ? "to use it again: sandstore disk add " + which
                    : "mount it")
                + "; for a new disk: sandstore disk add --replace %s; to go on without: sandstore disk drain %s"
                    .formatted(which, which);
    return new Condition(Code.DISK_FAILED, name, summary, help);
  }
}
