package io.sandstore.cli.internal.output;

import io.sandstore.control.StatusJson;
import io.sandstore.health.internal.DiskChecks;
import io.sandstore.replication.BlockDisks;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.DiskStatus;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Lists the disks of the nodes that respond. */
public final class DiskTable {

  private DiskTable() {}

  /** Prints the table after an empty line, unless each node has only its data directory. */
  public static void printIfSeveral(ClusterStatus all) {
    if (all.getNodesList().stream().anyMatch(node -> node.getStatus().getDisksCount() > 1)) {
      System.out.println();
      print(all);
    }
  }

  public static void print(ClusterStatus all) {
    Table table =
        new Table()
            .left("NODE", 12)
            .fitted("DISK")
            .fitted("CLASS")
            .left("STATE", 8)
            .right("SIZE", 9)
            .right("USED", 9)
            .right("AVAIL", 9)
            .right("BLOCKS", 8)
            .gap(2)
            .left("NOTE");
    for (ClusterStatus.Entry node : all.getNodesList()) {
      if (!node.hasStatus()) {
        table.note(node.getName() + " does not respond");
      }
      for (DiskStatus disk : node.getStatus().getDisksList()) {
        boolean measured = disk.getTotalBytes() > 0;
        boolean isData = disk.getId().equals(BlockDisks.DATA);
        boolean onlyLog = isData && disk.getState() == DiskStatus.State.DRAINED;
        String note = disk.getStalled() ? "does not respond" : disk.getDetail();
        table.row(
            node.getName(),
            Escapes.value(disk.getPath()),
            disk.getDiskClass().isEmpty() ? "-" : disk.getDiskClass(),
            onlyLog ? "log only" : DiskChecks.label(disk.getState()),
            measured ? Text.bytes(disk.getTotalBytes()) : "-",
            measured ? Text.bytes(disk.getTotalBytes() - disk.getFreeBytes()) : "-",
            measured ? Text.bytes(disk.getAvailableBytes()) : "-",
            measured ? disk.getBlocks() : "-",
            note.isEmpty() && isData ? "data directory" : note);
      }
    }
    table.lines().forEach(line -> System.out.println(line.stripTrailing()));
  }

  /** Returns the fields of each disk, with the name of its node. */
  public static List<Map<String, Object>> fields(ClusterStatus all) {
    List<Map<String, Object>> disks = new ArrayList<>();
    for (ClusterStatus.Entry node : all.getNodesList()) {
      for (DiskStatus disk : node.getStatus().getDisksList()) {
        Map<String, Object> fields = new LinkedHashMap<>(Map.of("node", node.getName()));
        fields.putAll(StatusJson.disk(disk));
        disks.add(fields);
      }
    }
    return disks;
  }
}
