package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.DirectoryPaths;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.AdvanceQuotas;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ListQuotas;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.QuotaMove;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.QuotaUsage;
import io.sandstore.wire.SetQuota;
import io.sandstore.wire.StatFs;
import java.util.List;
import java.util.Objects;

/** Sets and reports quotas. */
public final class QuotaCommands {
  private static final int PAGE = 200;
  private static final Outcome DONE = Outcome.getDefaultInstance();

  private final NamespaceState state;
  private final QuotaTable quotas;
  private final ProjectWalk walk;

  public QuotaCommands(NamespaceState state) {
    this.state = state;
    this.quotas = state.quotas;
    this.walk = new ProjectWalk(state);
  }

  public Outcome set(SetQuota op) {
    requireRoot(state.caller);
    QuotaRecord.Builder quota =
        QuotaRecord.newBuilder().setBytesMax(op.getBytesMax()).setFilesMax(op.getFilesMax());
    long user = QuotaTable.idOfUser(op.getUid());
    if (op.hasDirectory()) {
      Inode directory = BoundedWalk.directory(state, op.getDirectory(), state.caller);
      directory.requireWritable();
      quota.setDirectory(directory.id()).setPath(op.getDirectory().getPath());
      return setForDirectory(directory, quota, isInSteps(state, op));
    }
    if (QuotaTable.isLimited(quota.build())) {
      quotas.records.put(user, quota.setId(user).build());
    } else {
      quotas.records.remove(user);
    }
    return DONE;
  }

  /** Returns true if a large tree is left to {@link #advance}. */
  public static boolean isInSteps(NamespaceState state, SetQuota op) {
    return op.getInSteps() && state.semantics().handlesLargeTrees();
  }

  private Outcome setForDirectory(Inode directory, QuotaRecord.Builder quota, boolean inSteps) {
    QuotaRecord former = quotas.projectAt(directory).orElse(null);
    ProjectMove move = new ProjectMove(state, inSteps ? walk.stepEntries() : state.tree.walkLimit);
    if (former == null) {
      return QuotaTable.isLimited(quota.build()) ? create(directory, quota, move, inSteps) : DONE;
    }
    QuotaRecord changed = quota.setId(former.getId()).setParent(former.getParent()).build();
    if (walk.awaitsQuota(directory.id())) {
      if (!inSteps) {
        throw tooLarge();
      }
      if (QuotaTable.isLimited(changed)) {
        return postponed();
      }
    } else if (QuotaTable.isLimited(changed)) {
      quotas.records.put(changed.getId(), changed);
      return DONE;
    } else {
      boolean small = move.addTree(directory, quotas.undissolved(former.getParent()));
      if (small || !inSteps) {
        // Without steps, a project that is too large to dissolve remains, without limits.
        quotas.records.put(changed.getId(), changed);
        if (small) {
          move.apply();
        }
        return DONE;
      }
      if (quotas.move() != null) {
        return postponed();
      }
    }
    walk.dissolve(changed);
    return Outcomes.value(directory.id());
  }

  private Outcome create(
      Inode directory, QuotaRecord.Builder quota, ProjectMove move, boolean inSteps) {
    int project = quotas.unusedProject(0);
    QuotaRecord created = quota.setId(project).setParent(walk.projectOf(directory)).build();
    if (move.addTree(directory, project)) {
      move.requireNoSplitLinks();
      move.requireOutside(created.getParent());
      quotas.records.put(created.getId(), created);
      move.apply();
      return DONE;
    }
    if (!inSteps) {
      throw tooLarge();
    }
    if (quotas.move() != null) {
      return postponed();
    }
    walk.create(directory, created);
    return Outcomes.value(directory.id());
  }

  private Refused tooLarge() {
    return new Refused(Errno.E2BIG, Reason.QUOTA_TREE_TOO_LARGE, state.tree.walkLimit);
  }

  private Outcome postponed() {
    long other = Objects.requireNonNull(quotas.move()).getDirectory();
    return Outcome.newBuilder().setValue(other).setPostponed(true).build();
  }

  /** Takes the next step in setting or removing the quota of a large tree. */
  public Outcome advance(AdvanceQuotas op) {
    requireRoot(state.caller);
    QuotaMove move = quotas.move();
    boolean due =
        move != null && (op.getDirectory() == 0 || op.getDirectory() == move.getDirectory());
    if (!due && op.getLimited()) {
      Inode directory = state.tree.open(op.getDirectory());
      if (quotas.projectAt(directory).filter(QuotaTable::isLimited).isEmpty()) {
        throw new Refused(Errno.EXDEV, Reason.QUOTA_NOT_SET);
      }
    }
    quotas.reservations.removeIf(row -> row.getExpiresAgeMs() <= state.time.ageMs());
    if (due) {
      walk.step();
    }
    return Outcomes.value(due ? 1 : 0);
  }

  /** Returns true if {@link #advance} would have an effect at a cluster age. */
  public static boolean isDue(NamespaceState state, long ageMs) {
    return state.quotas.move() != null
        || state.quotas.reservations.rows.live.values().stream()
            .anyMatch(row -> row.getExpiresAgeMs() <= ageMs);
  }

  /** Returns the quotas that limit the caller at a file. */
  public List<QuotaUsage> at(StatFs op, Access caller) {
    if (op.getInode() == 0 && !op.hasLocation()) {
      return List.of();
    }
    Inode inode = state.tree.find(op.getInode(), op.getLocation(), true, caller);
    DirectoryPaths paths = new DirectoryPaths(state.tree, caller);
    return quotas.limits(inode.project(), Callers.ids(caller).uid()).stream()
        .limit(PAGE)
        .map(quota -> op.hasLocation() ? withCurrentPath(quota, paths) : quota)
        .map(this::withUsage)
        .toList();
  }

  public Answer list(ListQuotas op, Access caller) {
    requireRoot(caller);
    DirectoryPaths paths = new DirectoryPaths(state.tree, caller);
    List<QuotaUsage> page =
        quotas.records.live.tailMap(op.getAfter(), false).values().stream()
            .filter(QuotaTable::isLimited)
            .filter(quota -> quota.getDirectory() == 0 || hasDirectory(state, quota))
            .limit(PAGE)
            .map(quota -> withUsage(withCurrentPath(quota, paths)))
            .toList();
    return Answer.newBuilder().addAllQuotas(page).setMore(page.size() == PAGE).build();
  }

  private static QuotaRecord withCurrentPath(QuotaRecord quota, DirectoryPaths paths) {
    return quota.getPath().isEmpty()
        ? quota
        : quota.toBuilder().setPath(paths.of(quota.getDirectory(), quota.getPath())).build();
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

  /** A revived directory has a new project, while deleted files may still count in its old one. */
  private static boolean hasDirectory(NamespaceState state, QuotaRecord quota) {
    Inode directory = state.tree.inodes.get(quota.getDirectory());
    return directory != null && directory.project() == quota.getId();
  }
}
