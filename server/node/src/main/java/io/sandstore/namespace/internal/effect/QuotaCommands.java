package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ListQuotas;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.QuotaUsage;
import io.sandstore.wire.SetQuota;
import io.sandstore.wire.StatFs;
import java.util.List;

/** Sets and reports quotas. */
public final class QuotaCommands {
  private static final int PAGE = 200;

  private final NamespaceState state;
  private final QuotaTable quotas;

  public QuotaCommands(NamespaceState state) {
    this.state = state;
    this.quotas = state.quotas;
  }

  public Outcome set(SetQuota op) {
    requireRoot(state.caller);
    QuotaRecord.Builder quota =
        QuotaRecord.newBuilder().setBytesMax(op.getBytesMax()).setFilesMax(op.getFilesMax());
    long user = QuotaTable.idOfUser(op.getUid());
    if (op.hasDirectory()) {
      Inode directory = TreeWalk.directory(state, op.getDirectory(), state.caller);
      directory.requireWritable();
      setForDirectory(
          directory, quota.setDirectory(directory.id()).setPath(op.getDirectory().getPath()));
    } else if (QuotaTable.isLimited(quota.build())) {
      quotas.records.put(user, quota.setId(user).build());
    } else {
      quotas.records.remove(user);
    }
    return Outcome.getDefaultInstance();
  }

  private void setForDirectory(Inode directory, QuotaRecord.Builder quota) {
    QuotaRecord former = quotas.projectAt(directory).orElse(null);
    boolean limited = QuotaTable.isLimited(quota.build());
    ProjectMove move = new ProjectMove(state);
    if (former != null) {
      // A project that is too large to dissolve remains, without limits.
      boolean dissolves = !limited && move.addTree(directory, former.getParent());
      quotas.records.put(
          former.getId(), quota.setId(former.getId()).setParent(former.getParent()).build());
      if (dissolves) {
        move.apply();
      }
    } else if (limited) {
      int project = quotas.unusedProject(0);
      if (!move.addTree(directory, project)) {
        throw new Refused(Errno.E2BIG, Reason.QUOTA_TREE_TOO_LARGE, state.tree.walkLimit);
      }
      move.requireNoSplitLinks();
      move.requireOutside(directory.project());
      quotas.records.put(
          (long) project, quota.setId(project).setParent(directory.project()).build());
      move.apply();
    }
  }

  /** Returns the quotas that limit the caller at a file. */
  public List<QuotaUsage> at(StatFs op, Access caller) {
    if (op.getInode() == 0 && !op.hasLocation()) {
      return List.of();
    }
    Inode inode = state.tree.find(op.getInode(), op.getLocation(), true, caller);
    return quotas.limits(inode.project(), Callers.ids(caller).uid()).stream()
        .limit(PAGE)
        .map(this::withUsage)
        .toList();
  }

  public Answer list(ListQuotas op, Access caller) {
    requireRoot(caller);
    List<QuotaUsage> page =
        quotas.records.live.tailMap(op.getAfter(), false).values().stream()
            .filter(QuotaTable::isLimited)
            .filter(
                quota ->
                    quota.getDirectory() == 0
                        || state.tree.inodes.get(quota.getDirectory()) != null)
            .limit(PAGE)
            .map(this::withUsage)
            .toList();
    return Answer.newBuilder().addAllQuotas(page).setMore(page.size() == PAGE).build();
  }

  private QuotaUsage withUsage(QuotaRecord quota) {
    Usage usage = quotas.usage(quota.getId());
    return QuotaUsage.newBuilder()
        .setQuota(quota)
        .setBytes(usage.bytes())
        .setFiles(usage.files())
        .build();
  }

  private static void requireRoot(Access caller) {
    if (!caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_QUOTAS);
    }
  }
}
