package io.sandstore.trees.check;

import io.sandstore.trees.check.CheckReport.Finding;
import io.sandstore.trees.check.CheckReport.Severity;
import io.sandstore.wire.Extent;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Collects a bounded number of the files that have one kind of problem with their data. */
final class DamagedFiles {
  enum Kind {
    LOST(Severity.DAMAGE, CheckReport.LOST_DATA, "have no intact replica", ""),
    UNAVAILABLE(Severity.INCOMPLETE, "unavailable", "are only on nodes that were not checked", ""),
    AT_RISK(
        Severity.DEGRADED,
        "at-risk",
        "are readable, but in a block that is corrupt elsewhere and cannot be repaired",
        "rewrite the file: 'sandstore get' it, and 'sandstore put' it back");

    private final Severity severity;
    private final String code;
    private final String problem;
    private final String remedy;

    Kind(Severity severity, String code, String problem, String remedy) {
      this.severity = severity;
      this.code = code;
      this.problem = problem;
      this.remedy = remedy;
    }
  }

  private record Damage(long offset, long end, long bytes) {}

  private final Kind kind;
  private final int filesMax;
  private final Map<Long, Damage> files = new LinkedHashMap<>();
  private long unlisted;
  private long lastUnlisted;
  private int deleted;

  DamagedFiles(Kind kind, int filesMax) {
    this.kind = kind;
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
    dropUnnamed(finder);
    List<Finding> all = new ArrayList<>();
    files.forEach(
        (inode, damage) -> {
          String message =
              "%d bytes %s, the first at offset %d"
                  .formatted(damage.bytes, kind.problem, damage.offset);
          all.add(finding(message, finder.paths.getOrDefault(inode, ""), inode, kind.remedy));
        });
    all.sort(Comparator.comparing(Finding::path));
    if (unlisted > 0) {
      String message = "further files with bytes that %s: %d".formatted(kind.problem, unlisted);
      all.add(finding(message, "", 0, "check a subdirectory, or raise --limit"));
    }
    if (deleted > 0 && kind == Kind.LOST) {
      String message = "deleted files and internal copies with lost data: " + deleted;
      all.add(new Finding(Severity.NOTICE, "lost-unnamed", message, "", 0, List.of(), ""));
    }
    return all;
  }

  private Finding finding(String message, String path, long inode, String remedy) {
    return new Finding(kind.severity, kind.code, message, path, inode, List.of(), remedy);
  }
}
