package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.internal.checkpoint.NamespaceSnapshot;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.wire.CheckNodeReply;
import java.util.List;

/**
 * One check of a node's metadata (decision 78). It reads every table once, in pages. When the last
 * page is read, its sums describe the state of that instant, and it compares them. From then on it
 * records the tables' digests after each batch, so that nodes can be compared at one log index.
 *
 * <p>{@link #step} and {@link #describe} need the namespace's read lock, and the other methods its
 * write lock.
 */
final class MetadataScan {
  /** The number of batches whose digests are kept. */
  static final int HISTORY = 4096;

  private static final List<String> DIGESTS =
      List.of("inodes", "entries", "extents", "blocks", "attributes", "snapshots", "other records");

  private final NamespaceState state;
  private final TableScans scans;
  private final Findings findings = new Findings();
  private final List<Runnable> comparisons;

  /** The tables with a digest of their own, in the order of {@link #DIGESTS}. */
  private final List<TableScan<?, ?>> named;

  // Two rings, with one and with DIGESTS.size() values for each batch.
  private final long[] indexes = new long[HISTORY];
  private final long[] digests = new long[HISTORY * DIGESTS.size()];

  private int newest;
  private boolean complete;

  MetadataScan(NamespaceState state) {
    this.state = state;
    this.scans = new TableScans(state);
    this.comparisons =
        List.of(
            new TreeRules(state, scans, findings)::finish,
            new BlockRules(state, scans, findings)::finish,
            new SnapshotRules(state, scans, findings)::finish,
            new TotalRules(state, scans, findings)::finish);
    this.named =
        List.of(
            scans.of(state.tree.inodes),
            scans.of(state.tree.dentries),
            scans.of(state.extents.runs),
            scans.of(state.blocks.blocks),
            scans.of(state.xattrs.values),
            scans.of(state.history.saved.rows));
    scans.all.forEach(TableScan::attach);
  }

  void close() {
    scans.all.forEach(TableScan::detach);
  }

  /** Reads and looks up about this many rows. Returns true once the scan is complete. */
  synchronized boolean step(int rows) {
    scans.work.left = rows;
    for (TableScan<?, ?> scan : scans.all) {
      scan.requireSound();
      if (!scan.isComplete()) {
        scan.step(scans.work);
        if (!scan.isComplete()) {
          return false;
        }
      }
    }
    if (!complete) {
      complete = true;
      comparisons.forEach(Runnable::run);
    }
    return true;
  }

  /** Records the digests after a batch. Only then does every node have the same state. */
  void applied(long index) {
    if (!complete) {
      return;
    }
    newest = (newest + 1) % HISTORY;
    indexes[newest] = index;
    byte[] header = NamespaceSnapshot.header(state).toByteArray();
    long other = TableScan.hash(header, header.length);
    for (TableScan<?, ?> scan : scans.all) {
      other += scan.digest();
    }
    int at = newest * DIGESTS.size();
    for (TableScan<?, ?> scan : named) {
      digests[at++] = scan.digest();
      other -= scan.digest();
    }
    digests[at] = other;
  }

  synchronized CheckNodeReply.Builder describe(long digestsAt) {
    CheckNodeReply.Builder reply =
        CheckNodeReply.newBuilder()
            .setRows(scans.all.stream().mapToLong(TableScan::rows).sum())
            .setTotalRows(scans.all.stream().mapToLong(scan -> scan.table.size()).sum());
    if (complete) {
      reply.setComplete(true).setIndex(indexes[newest]);
      reply.addAllFindings(findings.all).addAllSkipped(findings.skipped);
    }
    for (int batch = 0; digestsAt != 0 && batch < HISTORY; batch++) {
      for (int i = 0; indexes[batch] == digestsAt && i < DIGESTS.size(); i++) {
        reply.putDigests(DIGESTS.get(i), digests[batch * DIGESTS.size() + i]);
      }
    }
    return reply;
  }
}
