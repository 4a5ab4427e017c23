package io.sandstore.trees.copy;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.EntryName;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.write.Existing;
import io.sandstore.trees.write.NewEntry;
import io.sandstore.trees.write.TreeBatch;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.LongConsumer;

/** Passes the steps of an upload, or of a copy within the cluster, to the tree writer. */
final class ClusterTarget implements CopyTarget {
  /** A directory whose inode is known once its batch is committed. */
  private record Created(CopyStep step, StepBatch.Target directory) {}

  private final CopyContext context;
  private final CopyPlan plan;
  private final SandstoreClient client;
  private final CopyOptions options;
  private final Outages outages;
  private final ClusterWrites writes;
  private final TreeBatch batch;
  private final SyncRemovals removals;

  ClusterTarget(CopyContext context, CopyPlan plan, CopySource source, Protection protection) {
    this.context = context;
    this.plan = plan;
    this.client = context.client();
    this.options = context.options();
    this.outages = context.outages();
    this.writes = new ClusterWrites(context, source);
    this.batch = new TreeBatch(client, outages);
    this.removals = new SyncRemovals(context, plan, protection);
  }

  @Override
  public void prepare() throws IOException {
    removals.prepare();
  }

  @Override
  public void remove(Spool.Cursor<CopyStep> steps) throws IOException {
    removals.remove(steps);
  }

  @Override
  public void create(Spool.Cursor<CopyStep> steps, Spool.Sink<CopyStep> unfinished)
      throws IOException {
    ArrayDeque<Created> open = new ArrayDeque<>();
    ArrayDeque<Created> left = new ArrayDeque<>();
    for (CopyStep step = steps.next(); step != null; step = steps.next()) {
      boolean leaves = step.kind() == CopyStep.Kind.LEAVE;
      // A dropped directory has no LEAVE step.
      int depthMax = step.entry().depth() - (leaves ? 0 : 1);
      while (!open.isEmpty() && open.getFirst().step.entry().depth() > depthMax) {
        open.pop();
      }
      if (leaves) {
        left.add(open.pop());
        reportCommitted(left, unfinished);
      } else if (step.kind() == CopyStep.Kind.RESTRICT) {
        restrict(step);
      } else {
        create(step, open);
      }
    }
    batch.flush();
    reportCommitted(left, unfinished);
  }

  private void reportCommitted(ArrayDeque<Created> left, Spool.Sink<CopyStep> unfinished)
      throws IOException {
    while (!left.isEmpty()) {
      Created first = left.getFirst();
      if (first.directory.inode() != 0) {
        unfinished.accept(first.step.as(CopyStep.Kind.ATTRIBUTES, first.directory.inode()));
      } else if (!plan.isDropped(first.step.to())) {
        return;
      }
      left.remove();
    }
  }

  private void create(CopyStep step, ArrayDeque<Created> open) throws IOException {
    StepBatch.Target parent;
    try {
      parent = parent(step, open);
    } catch (PosixException e) {
      orDrop(step).rejected(e);
      return;
    }
    if (step.stat().isSymlink()) {
      createLink(step, parent);
      return;
    }
    // With preserve, the group is not the final one yet.
    int mode = options.preserve ? ModeLimit.forAnyGroup(step.stat().mode()) : options.mode(step);
    String name = ClusterPaths.name(step.to());
    int initialMode = step.limit().toCreate((mode & 0777) | 0700);
    open.push(new Created(step, batch.mkdir(parent, name, initialMode, orDrop(step))));
  }

  private StepBatch.Target parent(CopyStep step, ArrayDeque<Created> open) throws IOException {
    if (step.isTop()) {
      return StepBatch.existing(
          outages.get(() -> client.stat(ClusterPaths.prefix(step.to()))).inode());
    }
    return step.inode() == 0 ? open.getFirst().directory : StepBatch.existing(step.inode());
  }

  /** Waits for the result, because nothing may be created in a directory that stays open. */
  private void restrict(CopyStep step) throws IOException {
    int mode = requireNonNull(step.old()).mode() & (options.mode(step) | ~077);
    StepBatch.Result result =
        cause ->
            orDrop(step)
                .rejected(
                    new PosixException(
                        cause.errno(),
                        "skipped: cannot make it as private as its source (mode %03o): %s"
                            .formatted(mode, cause.getMessage())));
    AttributeChange change = AttributeChange.NONE.withMode(mode);
    batch.setAttributes(step.inode(), change, result);
    batch.flush();
  }

  /** Returns a result that reports an error once, and not again for the contents of the path. */
  private StepBatch.Result orDrop(CopyStep step) {
    return cause -> {
      if (!plan.isDropped(step.to())) {
        plan.dropped.add(step.to());
        context.failures().addOrThrow(step.to(), cause);
      }
    };
  }

  private void createLink(CopyStep step, StepBatch.Target parent) throws IOException {
    boolean keeps = options.way == CopyOptions.Way.KEEP_EXISTING && step.old() == null;
    NewEntry link =
        NewEntry.symlink(EntryName.of(client, step.to()), step.entry().linkTarget())
            .with(
                options.preserve ? NewAttributes.of(options.attributes(step)) : NewAttributes.NONE)
            .with(keeps ? Existing.KEEP : new Existing.Update(step.old(), 0));
    StepBatch.Result result =
        new StepBatch.Result() {
          @Override
          public void rejected(PosixException cause) throws IOException {
            if (keeps && cause.errno() == Errno.EEXIST) {
              applied();
            } else {
              orDrop(step).rejected(cause);
            }
          }

          @Override
          public void applied() {
            context.listener().file();
          }
        };
    batch.symlink(parent, link, result);
  }

  @Override
  public boolean batches(CopyStep file) throws IOException {
    return writes.batches(file);
  }

  @Override
  public List<CopyStep> writeBatch(List<CopyStep> files, IoTask directories) throws IOException {
    return writes.writeBatch(
        files,
        () -> {
          directories.run();
          if (files.stream().anyMatch(file -> plan.isDropped(file.to()))) {
            throw new PosixException(Errno.ENOENT, "a directory of the batch was not created");
          }
        });
  }

  @Override
  public void write(CopyStep file, LongConsumer reached) throws IOException {
    writes.write(file, reached);
  }

  @Override
  public void setAttributes(Spool.Cursor<CopyStep> steps) throws IOException {
    steps.forEach(this::setAttributes);
    batch.flush();
  }

  private void setAttributes(CopyStep step) throws IOException {
    if (!writes.copiesAttributes() && step.old() != null) {
      return;
    }
    AttributeChange change =
        writes.copiesAttributes()
            ? options.attributes(step)
            : AttributeChange.NONE.withMode(options.mode(step));
    StepBatch.Result result = cause -> context.failures().addOrThrow(step.to(), cause);
    batch.setAttributes(step.inode(), change, result);
  }
}
