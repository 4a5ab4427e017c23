package io.sandstore.trees.check;

import java.util.List;

/**
 * The result of {@link Diagnostics#check}.
 *
 * @param nodes the members of the cluster
 * @param rows the metadata rows on one node; 0 if the metadata was not checked
 * @param blocks the blocks whose replicas were checked
 * @param bytes their size, counted once for all replicas
 * @param findings the most severe first
 */
public record CheckReport(
    List<String> nodes, long rows, long blocks, long bytes, List<Finding> findings) {
  /** The code of a file that has bytes without an intact replica. */
  public static final String LOST_DATA = "lost-data";

  /** In descending order. */
  public enum Severity {
    /** Data is lost, or metadata is wrong. */
    DAMAGE,
    /** A part of the cluster could not be checked. */
    INCOMPLETE,
    /** Replicas are missing or corrupt, and the cluster repairs them. */
    DEGRADED,
    /** Also occurs in a healthy cluster. */
    NOTICE
  }

  /**
   * One problem.
   *
   * @param code its kind, which is stable between releases
   * @param path of the affected file; empty if there is none, or it is unknown
   * @param inode of the affected file or its directory, or 0
   * @param nodes those that have the problem; empty if it is not that of a node
   * @param remedy what to do; empty if nothing
   */
  public record Finding(
      Severity severity,
      String code,
      String message,
      String path,
      long inode,
      List<String> nodes,
      String remedy) {}

  /** Receives the progress of a check, on the thread that runs it. */
  public interface Progress {
    /**
     * @param phase {@code metadata}, counted in rows, or {@code data}, counted in extents
     * @param total an estimate; 0 if it is unknown
     */
    void reached(String phase, long done, long total);
  }

  public boolean has(Severity severity) {
    return findings.stream().anyMatch(finding -> finding.severity == severity);
  }
}
