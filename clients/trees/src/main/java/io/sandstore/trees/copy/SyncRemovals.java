package io.sandstore.trees.copy;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.DeletionCheck;
import io.sandstore.client.internal.tree.NamedEntry;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.TaskGroup;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Passes the removals of a sync to {@link TreeDelete}, after checking all of its trees. */
final class SyncRemovals {
  private final CopyContext context;
  private final CopyPlan plan;
  private final SandstoreClient client;
  private final Outages outages;
  private final Protection protection;

  /** Trees with schedules or snapshots. They need the protection, which is not thread-safe. */
  private final Set<Long> protectedTrees = ConcurrentHashMap.newKeySet();

  /** The top of the undo snapshot, by the path of the target. */
  private final Map<String, Long> snapshots = new HashMap<>();

  SyncRemovals(CopyContext context, CopyPlan plan, Protection protection) {
    this.context = context;
    this.plan = plan;
    this.client = context.client();
    this.outages = context.outages();
    this.protection = protection;
  }

  void prepare() throws IOException {
    Set<String> tops = new LinkedHashSet<>();
    try (TaskGroup workers = context.workers()) {
      for (Spool<CopyStep> phase : List.of(plan.inTheWay, plan.surplus)) {
        plan.steps(phase)
            .forEach(
                step -> {
                  if (step.kind() != CopyStep.Kind.LEFTOVER) {
                    tops.add(step.root().to());
                  }
                  if (step.kind() == CopyStep.Kind.REMOVE_TREE) {
                    workers.start(CopyContext.STREAM_WEIGHT, () -> checkOrDrop(step));
                  }
                });
      }
    }
    for (String top : tops) {
      snapshots.put(top, outages.get(() -> protection.before(top, top)));
    }
  }

  private void checkOrDrop(CopyStep step) throws IOException {
    if (!context.failures().attempt(step.to(), () -> outages.run(() -> check(named(step))))) {
      plan.dropped.add(step.to());
    }
  }

  private void check(NamedEntry tree) throws IOException {
    try {
      DeletionCheck check = DeletionCheck.of(client, tree);
      if (check.snapshots() > 0 || check.scheduledTtlMs() != 0) {
        protectedTrees.add(tree.stat().inode());
      }
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw tree.cannotRemove(e);
      }
    }
  }

  void remove(Spool.Cursor<CopyStep> steps) throws IOException {
    StepBatch batch = new StepBatch(client.parts());
    try (TaskGroup workers = context.workers()) {
      steps.forEach(step -> remove(step, batch, workers));
      outages.run(batch::flush);
    }
  }

  private void remove(CopyStep step, StepBatch batch, TaskGroup workers) throws IOException {
    if (step.kind() == CopyStep.Kind.IN_TREE) {
      return;
    }
    NamedEntry entry = named(step);
    long inode = entry.stat().inode();
    long savedIn =
        step.kind() == CopyStep.Kind.LEFTOVER ? 0 : snapshots.getOrDefault(step.root().to(), 0L);
    if (!entry.stat().isDirectory() || protectedTrees.contains(inode)) {
      remove(entry, savedIn, protection, batch);
    } else if (step.kind() == CopyStep.Kind.REMOVE_TREE) {
      workers.start(
          CopyContext.STREAM_WEIGHT,
          () -> remove(entry, savedIn, Protection.none(client), new StepBatch(client.parts())));
    } else {
      outages.run(
          () -> batch.rmdir(entry.parent(), entry.name(), inode, cause -> fail(entry, cause)));
    }
  }

  private void remove(NamedEntry entry, long savedIn, Protection rules, StepBatch batch)
      throws IOException {
    outages.run(
        () ->
            new TreeDelete(client, rules)
                .remove(entry, savedIn, batch, cause -> fail(entry, cause)));
  }

  private void fail(NamedEntry entry, PosixException cause) throws IOException {
    context.failures().addOrThrow(entry.path(), cause);
    plan.dropped.add(entry.path());
  }

  private static NamedEntry named(CopyStep step) {
    return new NamedEntry(step.to(), step.entry().parent(), step.stat());
  }
}
