package io.sandstore.client.internal.tree;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.LongConsumer;

/** Writes an upload, or a copy within the cluster. Names and attributes change in batches. */
final class ClusterTarget implements CopyTarget {
  /** A directory whose inode is known once its batch is committed. */
  private record Created(CopyStep step, StepBatch.Target directory) {}

  private final CopyContext context;
  private final SandstoreClient client;
  private final CopyOptions options;
  private final Outages outages;
  private final ClusterWrites writes;
  private final StepBatch batch;
  private final SyncRemovals removals;

  ClusterTarget(CopyContext context, CopySource source, Protection protection) {
    this.context = context;
    this.client = context.client();
    this.options = context.options();
    this.outages = context.outages();
    this.writes = new ClusterWrites(context, source);
    this.batch = new StepBatch(client.parts());
    this.removals = new SyncRemovals(context, protection);
  }

  @Override
  public void prepare(CopyPlan plan) throws IOException {
    removals.prepare(plan);
  }

  @Override
  public void remove(Spool.Cursor<CopyStep> steps) throws IOException {
    removals.remove(steps);
  }

  @Override
  public void create(Spool.Cursor<CopyStep> steps, Spool.Sink<CopyStep> unfinished)
      throws IOException {
    ArrayDeque<StepBatch.Target> open = new ArrayDeque<>();
    ArrayDeque<Created> left = new ArrayDeque<>();
    for (CopyStep step = steps.next(); step != null; step = steps.next()) {
      if (step.kind() == CopyStep.Kind.LEAVE) {
        left.add(new Created(step, open.pop()));
        reportCommitted(left, unfinished);
      } else if (step.stat().isSymlink()) {
        createLink(step, parent(step, open));
      } else {
        open.push(createDirectory(step, parent(step, open)));
      }
    }
    outages.run(batch::flush);
    reportCommitted(left, unfinished);
  }

  private static void reportCommitted(ArrayDeque<Created> left, Spool.Sink<CopyStep> unfinished)
      throws IOException {
    while (!left.isEmpty() && left.getFirst().directory.inode() != 0) {
      Created first = left.remove();
      unfinished.accept(first.step.as(CopyStep.Kind.ATTRIBUTES, first.directory.inode()));
    }
  }

  private StepBatch.Target parent(CopyStep step, ArrayDeque<StepBatch.Target> open)
      throws IOException {
    if (step.isTop()) {
      return StepBatch.existing(
          outages.get(() -> client.stat(CopyEntry.directoryOf(step.to()))).inode());
    }
    return step.inode() == 0 ? open.getFirst() : StepBatch.existing(step.inode());
  }

  private StepBatch.Target createDirectory(CopyStep step, StepBatch.Target parent)
      throws IOException {
    String path = step.to();
    int mode = (step.stat().mode() & 0777) | 0700;
    return outages.get(
        () -> batch.mkdir(parent, CopyEntry.nameOf(path), mode, StepBatch.orFail(path)));
  }

  private void createLink(CopyStep step, StepBatch.Target parent) throws IOException {
    String name = CopyEntry.nameOf(step.to());
    StepBatch.Result orFail = StepBatch.orFail(step.to());
    FileStat old = step.old();
    if (old != null) {
      outages.run(
          () -> batch.unlink(parent.inode(), name, old.inode(), _ -> {})); // See replaceLink.
    }
    StepBatch.Result result =
        new StepBatch.Result() {
          @Override
          public void rejected(PosixException cause) throws IOException {
            if (cause.errno() != Errno.EEXIST) {
              orFail.rejected(cause);
            } else if (options.way != CopyOptions.Way.KEEP_EXISTING) {
              outages.run(() -> replaceLink(step));
            }
            applied();
          }

          @Override
          public void applied() {
            context.listener().file();
          }
        };
    StepBatch.Target link =
        outages.get(() -> batch.symlink(parent, name, step.entry().linkTarget(), result));
    if (options.preserve) {
      StepBatch.Result ifCreated =
          cause -> {
            if (link.inode() != 0) {
              orFail.rejected(cause);
            }
          };
      outages.run(() -> batch.setattr(link, options.attributes(step.stat()), ifCreated));
    }
  }

  /** Replaces an entry that is not the listed one, or reports why it cannot be removed. */
  private void replaceLink(CopyStep step) throws IOException {
    Attempts.run(() -> client.unlink(step.to()), Errno.ENOENT);
    client.symlink(step.entry().linkTarget(), step.to());
    if (options.preserve) {
      client.lsetattr(step.to(), options.attributes(step.stat()));
    }
  }

  @Override
  public boolean batches(CopyStep file) throws IOException {
    return writes.batches(file);
  }

  @Override
  public List<CopyStep> writeBatch(List<CopyStep> files, Attempts.Task directories)
      throws IOException {
    return writes.writeBatch(files, directories);
  }

  @Override
  public void write(CopyStep file, LongConsumer reached) throws IOException {
    writes.write(file, reached);
  }

  @Override
  public void setAttributes(Spool.Cursor<CopyStep> steps) throws IOException {
    steps.forEach(this::setAttributes);
    outages.run(batch::flush);
  }

  private void setAttributes(CopyStep step) throws IOException {
    if (!writes.copiesAttributes() && step.old() != null) {
      return;
    }
    int mode = options.mode(step.stat());
    AttributeChange change =
        writes.copiesAttributes()
            ? options.attributes(step.stat())
            : AttributeChange.NONE.withMode(mode);
    StepBatch.Result result =
        new StepBatch.Result() {
          @Override
          public void rejected(PosixException cause) throws IOException {
            StepBatch.orFail(step.to()).rejected(cause);
          }

          @Override
          public void applied() {
            writes.warnIfWider(step.to(), step.old(), mode);
          }
        };
    outages.run(() -> batch.setattr(StepBatch.existing(step.inode()), change, result));
  }
}
