package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Saved;
import java.util.Map;

/** Checks the extents of files and snapshots, and the reference counts of blocks. */
final class BlockRules {
  private static final String REFERENCES = "block-references";
  private static final String BAD_EXTENT = "bad-extent";

  private final NamespaceState state;
  private final Findings findings;
  private final TableScan.Work work;

  /** By block: the references that it claims, less the extents that refer to it. */
  private final Ledger references = new Ledger();

  /** The extent that the scan passed last, and its end at that time. */
  private Keys.Offset previous = new Keys.Offset(0, 0);

  private long previousEnd;

  BlockRules(NamespaceState state, TableScans scans, Findings findings) {
    this.state = state;
    this.findings = findings;
    this.work = scans.work;
    scans.of(state.extents.runs).tally((_, run, sign) -> count(run, sign)).rule(this::checkExtent);
    scans
        .of(state.history.saved.rows)
        .tally((_, value, sign) -> count(value, sign))
        .rule(this::checkSaved);
    scans
        .of(state.blocks.blocks)
        .tally((id, block, sign) -> references.add(id, (long) sign * block.references()))
        .rule(this::checkBlock);
  }

  private void count(Object value, int sign) {
    if (value instanceof Keys.Run run) {
      references.add(run.block(), -sign);
    }
  }

  private void checkExtent(Keys.Offset at, Keys.Run run) {
    long id = at.inode();
    Inode file = state.tree.inodes.stored().get(id);
    work.left--;
    if (file == null) {
      if (state.orphans.get(id) == null) { // The reaper removes the inode before the extents.
        findings.add("stray-row", id, "an extent belongs to inode %d, which does not exist", id);
      }
    } else if (!file.isRegular() || at.offset() + run.length() > file.size()) {
      findings.add(BAD_EXTENT, id, "the extent at offset %d is outside the file", at.offset());
    }
    if (previous.inode() == id && previousEnd > at.offset() && overlapsNow(at)) {
      findings.add(BAD_EXTENT, id, "the extent at offset %d overlaps another", at.offset());
    }
    previous = at;
    previousEnd = at.offset() + run.length();
    checkRun(id, at.offset(), run, "the extent");
  }

  /** A write may have shortened the previous extent between two pages. */
  private boolean overlapsNow(Keys.Offset at) {
    Map.Entry<Keys.Offset, Keys.Run> before =
        state.extents.runs.stored().last(new Keys.Offset(at.inode(), 0), at);
    return before != null && before.getKey().offset() + before.getValue().length() > at.offset();
  }

  private void checkSaved(Saved.Key key, Object value) {
    if (value instanceof Keys.Run run) {
      checkRun(key.inode(), key.position(), run, "a snapshot's extent");
    }
  }

  private void checkRun(long inode, long offset, Keys.Run run, String extent) {
    Keys.Block block = state.blocks.blocks.get(run.block());
    work.left--;
    if (block == null) {
      findings.add(
          "dangling-extent",
          inode,
          "%s at offset %d refers to block %d, which does not exist",
          extent,
          offset,
          run.block());
    } else if (run.length() <= 0
        || run.blockOffset() < 0
        || (long) run.blockOffset() + run.length() > block.length()) {
      findings.add(
          BAD_EXTENT, inode, "%s at offset %d is outside block %d", extent, offset, run.block());
    }
  }

  private void checkBlock(long id, Keys.Block block) {
    if (id >= state.blocks.next) {
      findings.add("unallocated-id", 0, "block %d has a number that will be given out again", id);
    }
    if (block.references() <= 0) {
      findings.add(REFERENCES, 0, "block %d is stored without a reference", id);
    }
  }

  /** Compares the sums. All tables must have been read. */
  void finish() {
    findings.addAll(
        REFERENCES,
        references.drain(),
        (id, excess) -> {
          if (state.blocks.blocks.get(id) != null) { // Otherwise its extents were reported.
            findings.add(
                REFERENCES, 0, "the reference count of block %d is %s", id, Findings.offBy(excess));
          }
        });
  }
}
