package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.QuotaRecord;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Recounts the usage of quotas, and the other totals that commands keep up to date. */
final class TotalRules {
  private static final String QUOTA = "quota-total";

  /** The most users and uploads that are recounted. Projects are bounded by their numbers. */
  static final int OWNERS_MAX = 32_768;

  private final NamespaceState state;
  private final QuotaTable quotas;
  private final TableScans scans;
  private final Findings findings;

  /** By project, without the projects inside it. */
  private final Map<Long, Usage> projects = new HashMap<>();

  /** By the quota ID of a user or an upload. Once it is full, it takes no other ID. */
  private final Map<Long, Usage> owners = new HashMap<>();

  private long directories;
  private long cacheMarks;

  // Each block's count and length, weighted by a hash of its holders.
  private long blocks;
  private long blockBytes;

  TotalRules(NamespaceState state, TableScans scans, Findings findings) {
    this.state = state;
    this.quotas = state.quotas;
    this.scans = scans;
    this.findings = findings;
    scans.of(state.tree.inodes).tally((_, inode, sign) -> count(inode, sign)).rule(this::check);
    scans
        .of(state.xattrs.values)
        .tally((key, _, sign) -> cacheMarks += key.name().equals(Keys.CACHE_MARK) ? sign : 0);
    scans
        .of(state.blocks.blocks)
        .tally((_, block, sign) -> countBlocks(block.where(), sign, (long) sign * block.length()));
  }

  private void count(Inode inode, int sign) {
    directories += inode.isDirectory() ? sign : 0;
    Usage usage = sign > 0 ? quotas.usageOf(inode) : quotas.usageOf(inode).negated();
    if (inode.project() != 0) {
      projects.merge((long) inode.project(), usage, Usage::plus);
    }
    countOwner(QuotaTable.idOfUser(inode.uid()), usage);
    if (quotas.isOfUpload(inode)) {
      countOwner(-Tree.scope(inode), usage);
    }
  }

  private void countOwner(long id, Usage usage) {
    if (owners.size() < OWNERS_MAX || owners.containsKey(id)) {
      owners.merge(id, usage, Usage::plus);
    }
  }

  private void countBlocks(long where, long count, long bytes) {
    blocks += count * Ledger.mix(where);
    blockBytes += bytes * Ledger.mix(where);
  }

  private void check(long id, Inode inode) {
    if (inode.project() != 0 && quotas.records.get((long) inode.project()) == null) {
      findings.add(QUOTA, id, "inode %d counts toward a quota that does not exist", id);
    }
  }

  /** Compares the sums. All tables must have been read. */
  void finish() {
    compareQuotas();
    compare("directories", state.tree.directories - directories);
    compare("cache marks", state.xattrs.marked.size() - cacheMarks);
    for (TableScan<?, ?> scan : scans.all) {
      compare("rows of a table", scan.table.size() - scan.rows());
    }
    state
        .blocks
        .masks
        .all()
        .forEach((where, sum) -> countBlocks(where, -sum.blocks(), -sum.bytes()));
    if (blocks != 0 || blockBytes != 0) {
      findings.add("wrong-total", 0, "the totals of blocks by node differ from the blocks");
    }
  }

  private void compare(String what, long excess) {
    if (excess != 0) {
      findings.add("wrong-total", 0, "the count of %s is %s", what, Findings.offBy(excess));
    }
  }

  private void compareQuotas() {
    Map<Long, Usage> counted = new HashMap<>(owners);
    projects.forEach(
        (project, usage) ->
            quotas
                .projects(project.intValue())
                .forEach(outer -> counted.merge(outer.getId(), usage, Usage::plus)));
    Set<Long> ids = new TreeSet<>(counted.keySet());
    if (owners.size() < OWNERS_MAX) {
      ids.addAll(quotas.usage.keySet());
    } else {
      findings.skipped.add("the usage of users and uploads after the first " + OWNERS_MAX);
    }
    for (long id : ids) {
      Usage excess = quotas.usage(id).plus(counted.getOrDefault(id, Usage.NONE).negated());
      if (!excess.equals(Usage.NONE)) {
        reportQuota(id, excess);
      }
    }
  }

  private void reportQuota(long id, Usage excess) {
    long bytes = excess.bytes() != 0 ? excess.bytes() : excess.heldBytes();
    long files = excess.files() != 0 ? excess.files() : excess.heldFiles();
    long uid = id - QuotaTable.idOfUser(0);
    QuotaRecord quota = quotas.records.get(id);
    findings.add(
        QUOTA,
        id < 0 ? -id : quota == null ? 0 : quota.getDirectory(),
        "the usage of %s is off by %d bytes and %d files",
        uid >= 0 ? "uid " + uid : id < 0 ? "an upload" : "a directory quota",
        bytes,
        files);
  }
}
