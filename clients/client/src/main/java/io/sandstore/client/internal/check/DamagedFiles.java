package io.sandstore.client.internal.check;

import io.sandstore.client.CheckReport;
import io.sandstore.client.CheckReport.Finding;
import io.sandstore.client.CheckReport.Severity;
import io.sandstore.wire.Extent;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Collects a bounded number of files with lost data, or with unavailable data. */
final class DamagedFiles {
  private record Damage(long offset, long end, long bytes) {}

  private final boolean lost;
  private final int filesMax;
  private final Map<Long, Damage> files = new LinkedHashMap<>();
  private long unlisted;
  private long lastUnlisted;
  private int deleted;

  /**
   * @param lost false for files whose blocks may be on a node that was not checked
   */
  DamagedFiles(boolean lost, int filesMax) {
    this.lost = lost;
    this.filesMax = filesMax;
  }

  void add(long inode, Extent extent) {
    Damage before = files.get(inode);
    long end = FileExtents.end(extent);
    if (before == null && files.size() < filesMax) {
      files.put(inode, new Damage(extent.getOffset(), end, extent.getLength()));
    } else if (before == null) {
      unlisted += inode == lastUnlisted ? 0 : 1;
      lastUnlisted = inode;
    } else if (extent.getOffset() >= before.end) { // A walk visits each hard link.
      files.put(inode, new Damage(before.offset, end, before.bytes + extent.getLength()));
    }
  }

  Set<Long> inodes() {
    return files.keySet();
  }

  /** Makes room by only counting the files that have no path. */
  void dropUnnamed(PathFinder finder) {
    int before = files.size();
    files.keySet().removeAll(finder.unnamed);
    deleted += before - files.size();
  }

  List<Finding> findings(PathFinder finder) {
    List<Finding> all = new ArrayList<>();
    String problem = lost ? "have no intact replica" : "are only on nodes that were not checked";
    files.forEach(
        (inode, damage) -> {
          if (!finder.unnamed.contains(inode)) {
            String message =
                "%d bytes %s, the first at offset %d"
                    .formatted(damage.bytes, problem, damage.offset);
            all.add(finding(message, finder.paths.getOrDefault(inode, ""), inode, ""));
          }
        });
    all.sort(Comparator.comparing(Finding::path));
    if (unlisted > 0) {
      String message = "further files with bytes that %s: %d".formatted(problem, unlisted);
      all.add(finding(message, "", 0, "check a subdirectory, or raise --limit"));
    }
    if (deleted > 0 && lost) {
      String message = "deleted files and internal copies with lost data: " + deleted;
      all.add(new Finding(Severity.NOTICE, "lost-unnamed", message, "", 0, List.of(), ""));
    }
    return all;
  }

  private Finding finding(String message, String path, long inode, String remedy) {
    return lost
        ? new Finding(
            Severity.DAMAGE, CheckReport.LOST_DATA, message, path, inode, List.of(), remedy)
        : new Finding(Severity.INCOMPLETE, "unavailable", message, path, inode, List.of(), remedy);
  }
}
