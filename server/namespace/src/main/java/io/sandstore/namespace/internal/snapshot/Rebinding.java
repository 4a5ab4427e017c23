package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.Bindings;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Account;
import io.sandstore.wire.Binding;
import io.sandstore.wire.Errno;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;

/**
 * Keeps grants and quotas in force during a restore or promotion. A restore binds them to the
 * directories that it recreates. A promotion never moves them, because the clone's owner would then
 * choose what a grant covers. A plan that would lose one is rejected.
 */
final class Rebinding {
  private record Recreated(long inode, String name) {}

  private final NamespaceState state;
  private final Bindings bindings;
  private boolean restoring;

  /** The bindings that are still in force, by the directory in the snapshot or clone. */
  private final Map<Long, Binding> byCopy = new HashMap<>();

  private final Set<Long> originals = new HashSet<>();

  /** By the inode number of the original. */
  private final Map<Long, Recreated> recreated = new LinkedHashMap<>();

  /** For each new project, the nearest existing one around it. */
  private final Map<Integer, Integer> enclosing = new HashMap<>();

  private final List<QuotaRecord> quotas = new ArrayList<>();
  private final List<Account> accounts = new ArrayList<>();
  private final List<TreeRecord> records = new ArrayList<>();

  Rebinding(NamespaceState state) {
    this.state = state;
    this.bindings = new Bindings(state);
  }

  /** Loads the bindings of the snapshot or clone that is applied. */
  void load(TreeRecord applied) {
    restoring = !applied.getName().isEmpty();
    for (Binding recorded : applied.getBindingsList()) {
      Inode original = state.tree.inodes.get(recorded.getSource());
      Binding binding = original == null ? recorded : bindings.of(original);
      if (binding != null && (binding.hasQuota() || bindings.isGranted(binding.getSource()))) {
        byCopy.put(recorded.getCopy(), binding);
        originals.add(binding.getSource());
      }
    }
  }

  /** Returns true if a directory can stand for the copy that has its path. */
  boolean matches(Inode copy, Inode present) {
    Binding binding = byCopy.get(copy.id());
    boolean recorded = originals.contains(present.id());
    if (binding == null) {
      return !restoring || !recorded;
    }
    // The settings that an admin gave to the successor of a removed directory take precedence.
    return binding.getSource() == present.id()
        || (!recorded && !exists(binding.getSource()) && bindings.isBound(present));
  }

  /** Plans the bindings of a new directory, and returns it with its project. */
  Inode bind(Inode copy, Inode created, String name) {
    Binding binding = byCopy.get(copy.id());
    if (binding == null) {
      return created;
    }
    if (!restoring) {
      throw new Refused(Errno.EPERM, Reason.BINDING_LOST, name);
    }
    recreated.put(binding.getSource(), new Recreated(created.id(), name));
    if (!binding.hasQuota()) {
      return created;
    }
    int project = state.quotas.unusedProject(quotas.isEmpty() ? 0 : quotas.getLast().getId());
    enclosing.put(project, charged(created).project());
    quotas.add(
        binding.getQuota().toBuilder()
            .setId(project)
            .setDirectory(created.id())
            .setParent(created.project())
            .build());
    return created.inProject(project);
  }

  /** Returns a planned inode as the existing quotas count it. */
  Inode charged(Inode planned) {
    Integer project = enclosing.get(planned.project());
    return project == null ? planned : planned.inProject(project);
  }

  /**
   * Completes the plan.
   *
   * @param removed the directories that the command removes
   * @param reserve counts bytes of heap
   * @throws Refused EPERM if a directory would lose a grant or quota
   */
  void finish(List<BoundedWalk.Entry> removed, LongConsumer reserve) {
    Map<Long, Recreated> notRemoved = new LinkedHashMap<>(recreated);
    for (BoundedWalk.Entry entry : removed) {
      if (notRemoved.remove(entry.inode().id()) == null && bindings.isBound(entry.inode())) {
        throw new Refused(Errno.EPERM, Reason.BINDING_REMOVED, entry.name());
      }
    }
    notRemoved.forEach(
        (original, directory) -> {
          if (exists(original)) {
            throw new Refused(Errno.EPERM, Reason.BINDING_MOVED_OUT, directory.name);
          }
        });
    if (!recreated.isEmpty()) {
      quotas.forEach(quota -> reserve.accept(Weights.message(0L, quota)));
      state.accounts.all.live.values().forEach(account -> redirect(account, reserve));
      state.copies.live.values().forEach(record -> redirect(record, reserve));
    }
  }

  private void redirect(Account account, LongConsumer reserve) {
    List<Account.Grant> grants = account.getUser().getTreesList();
    if (grants.stream().anyMatch(grant -> recreated.containsKey(grant.getDirectory()))) {
      reserve.accept(Weights.account("", account));
      Account.Builder changed = account.toBuilder();
      for (Account.Grant.Builder grant : changed.getUserBuilder().getTreesBuilderList()) {
        grant.setDirectory(successor(grant.getDirectory()));
      }
      accounts.add(changed.build());
    }
  }

  private void redirect(TreeRecord record, LongConsumer reserve) {
    if (record.getBindingsList().stream()
        .anyMatch(each -> recreated.containsKey(each.getSource()))) {
      reserve.accept(Weights.message(0L, record));
      TreeRecord.Builder changed = record.toBuilder();
      changed.getBindingsBuilderList().forEach(each -> each.setSource(successor(each.getSource())));
      records.add(changed.build());
    }
  }

  private long successor(long original) {
    Recreated directory = recreated.get(original);
    return directory == null ? original : directory.inode;
  }

  private boolean exists(long inode) {
    Inode found = state.tree.inodes.get(inode);
    return found != null && !state.tree.unnamed.includes(found);
  }

  /** Must precede all other changes, so that the new inodes count toward their projects. */
  void apply() {
    quotas.forEach(quota -> state.quotas.records.put(quota.getId(), quota));
    accounts.forEach(state.accounts::keep);
    records.forEach(record -> state.copies.put(record.getRoot(), record));
  }
}
