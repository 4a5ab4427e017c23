package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.internal.state.Moments;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.wire.TreeRecord;

/** Checks the records of snapshots and clones, and the rows that snapshots keep. */
final class SnapshotRules {
  private static final String SNAPSHOT = Findings.SNAPSHOT;
  private static final String TOTAL = "snapshot-total";

  /** A saved entry is looked up through several tables. */
  private static final int ENTRY_WORK = 4;

  private final NamespaceState state;
  private final Moments moments;
  private final Findings findings;
  private final TableScan.Work work;

  // By snapshot: what it claims to hold, less what is saved for it.
  private final Ledger heldBytes = new Ledger();
  private final Ledger heldFiles = new Ledger();

  /** By inode: the hashes of its saved rows, less those of their index entries. */
  private final Ledger indexed = new Ledger();

  SnapshotRules(NamespaceState state, TableScans scans, Findings findings) {
    this.state = state;
    this.moments = state.history.moments;
    this.findings = findings;
    this.work = scans.work;
    scans.of(state.copies).rule(this::checkRecord);
    scans.of(moments.all).tally(this::countMoment).rule((_, moment) -> checkMoment(moment));
    scans.of(state.history.saved.rows).tally(this::countSaved).rule(this::checkSaved);
    scans.of(state.history.saved.index).tally((row, _, sign) -> countIndexed(row, -sign));
  }

  private void countMoment(long number, Moment moment, int sign) {
    heldBytes.add(number, sign * moment.heldBytes());
    heldFiles.add(number, sign * moment.heldFiles());
  }

  private void countSaved(Saved.Key key, Object value, int sign) {
    if (value instanceof Keys.Run run) {
      heldBytes.add(key.snapshot(), (long) -sign * run.length());
    } else if (key.kind() == Saved.Kind.INODE) {
      heldFiles.add(key.snapshot(), -sign);
    }
    countIndexed(Saved.Indexed.of(key, value), sign);
  }

  private void countIndexed(Saved.Indexed row, int sign) {
    indexed.add(row.key().inode(), sign * TableScans.hash(row));
  }

  private void checkRecord(long root, TreeRecord record) {
    work.left -= ENTRY_WORK;
    if (!exists(root)) {
      findings.add(
          SNAPSHOT, record.getSource(), "the contents of snapshot or clone %d are missing", root);
    } else if (!record.getName().isEmpty() && !hasItsName(record)) {
      findings.addEntry(
          SNAPSHOT,
          record.getSource(),
          Tree.SNAPSHOTS + "/" + record.getName(),
          "the snapshot has no directory entry");
    }
  }

  private boolean hasItsName(TreeRecord snapshot) {
    var entries = state.tree.dentries.stored();
    Long hidden = entries.get(new Keys.Dentry(snapshot.getSource(), Tree.SNAPSHOTS));
    Long root = hidden == null ? null : entries.get(new Keys.Dentry(hidden, snapshot.getName()));
    return root != null && root == snapshot.getRoot();
  }

  private void checkMoment(Moment moment) {
    if (!moment.isDeleted() && moment.parent() != 0 && state.copies.get(moment.root()) == null) {
      findings.add(SNAPSHOT, moment.directory(), "snapshot %d has no record", moment.root());
    }
  }

  private void checkSaved(Saved.Key key, Object value) {
    if (key.kind() == Saved.Kind.PIN) {
      return;
    }
    Moment moment = moments.all.get(key.snapshot());
    if (moment == null) {
      findings.add(SNAPSHOT, key.inode(), "a row is saved for a snapshot that does not exist");
    } else if (!moment.isDeleted() && value instanceof Long child) {
      work.left -= ENTRY_WORK;
      if (!exists(moment.base() + child) && !mayBeOmitted(moment, child)) {
        findings.addEntry(
            SNAPSHOT,
            moment.base() + key.inode(),
            key.name(),
            "the entry refers to inode " + child + ", which the snapshot does not have");
      }
    }
  }

  /**
   * The entry of a revived inode can be saved for a snapshot from while it was deleted. The inode
   * itself is saved only for snapshots that contain it.
   */
  private boolean mayBeOmitted(Moment moment, long child) {
    Saved.Key inode = Saved.Key.of(child, Saved.Kind.INODE).in(moment.number());
    return state.semantics().revivesInodes()
        && child < moment.number()
        && state.history.saved.rows.get(inode) == null
        && state.history.inSnapshot(moment.root(), child) == 0;
  }

  /** Reading a snapshot's inode visits its ancestors, which would not end in a cycle. */
  private boolean exists(long id) {
    return findings.has(Findings.CYCLE) || state.tree.inodes.get(id) != null;
  }

  /** Compares the sums. All tables must have been read. */
  void finish() {
    findings.addAll(TOTAL, heldBytes.drain(), (number, by) -> reportTotal(number, "bytes", by));
    findings.addAll(TOTAL, heldFiles.drain(), (number, by) -> reportTotal(number, "files", by));
    findings.addAll(
        SNAPSHOT,
        indexed.drain(),
        (id, _) ->
            findings.add(SNAPSHOT, id, "the saved rows of inode %d and their index differ", id));
  }

  private void reportTotal(long number, String unit, long excess) {
    Moment moment = moments.all.get(number);
    if (moment != null) { // Otherwise its rows were reported.
      findings.add(
          TOTAL, moment.root(), "the snapshot's total of %s is %s", unit, Findings.offBy(excess));
    }
  }
}
