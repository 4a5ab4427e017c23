package io.sandstore.trees.copy;

import io.sandstore.client.SandFile;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.TaskGroup;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.trees.write.FileBatches;
import java.io.IOException;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/** Carries out a plan. Surplus entries are deleted only after the files are copied. */
final class CopyRun {
  private final CopyContext context;
  private final CopyPlan plan;
  private final CopyTarget target;
  private final boolean sharesBlocks;

  /** The files that the batches in flight have left. */
  private final Queue<CopyStep> rejected = new ConcurrentLinkedQueue<>();

  /** Creates the directories and links while the first batches are transferred. */
  private CompletableFuture<?> creation = CompletableFuture.completedFuture(true);

  CopyRun(CopyContext context, CopyPlan plan, CopyTarget target, boolean sharesBlocks) {
    this.plan = plan;
    this.context = context;
    this.target = target;
    this.sharesBlocks = sharesBlocks;
  }

  void run() throws IOException {
    target.prepare();
    context.listener().bytes(plan.keptBytes);
    for (long i = 0; i < plan.keptFiles; i++) {
      context.listener().file();
    }
    target.remove(plan.steps(plan.inTheWay));
    if (!plan.removedFirst.isEmpty()) {
      target.remove(plan.surplus(true));
    }
    try (Spool<CopyStep> newDirectories = CopyStep.spool(4)) {
      IoTask create = () -> target.create(plan.steps(plan.creations), newDirectories::add);
      creation = Uninterrupted.start(host(), "create directories", create.asCall());
      try {
        copyFiles();
      } finally {
        awaitDirectories();
      }
      target.remove(plan.surplus(false));
      target.setAttributes(newDirectories.cursor());
    }
    target.setAttributes(plan.steps(plan.attributes));
  }

  private Host host() {
    return context.client().parts().host();
  }

  private void awaitDirectories() throws IOException {
    Waits.join(host().clock(), creation, SandFile.FOREVER);
  }

  private void copyFiles() throws IOException {
    Spool.Cursor<CopyStep> files = plan.steps(plan.contents);
    try (TaskGroup workers = context.workers()) {
      FileBatches<CopyStep> batches =
          new FileBatches<>(
              batch ->
                  workers.start(
                      context.batchWeight(),
                      () -> rejected.addAll(target.writeBatch(batch, this::awaitDirectories))));
      for (CopyStep file = files.next();
          file != null && !creation.isCompletedExceptionally();
          file = files.next()) {
        if (file.stat().size() <= FileBatches.BYTES_MAX && target.batches(file)) {
          batches.add(file, file.stat().size());
        } else {
          start(file, workers);
        }
        startRejected(workers);
      }
      drain(batches, workers);
    }
  }

  private void drain(FileBatches<CopyStep> batches, TaskGroup workers) throws IOException {
    batches.flush();
    workers.awaitAll();
    startRejected(workers);
    workers.awaitAll();
  }

  private void startRejected(TaskGroup workers) throws IOException {
    while (!rejected.isEmpty()) {
      start(rejected.remove(), workers);
    }
  }

  /** Copies that move no data run 64 at a time by default, and at most 256. */
  private void start(CopyStep file, TaskGroup workers) throws IOException {
    awaitDirectories();
    int weight =
        sharesBlocks ? Math.ceilDiv(context.options().parallel, 32) : CopyContext.STREAM_WEIGHT;
    if (!plan.isDropped(file.to())) {
      workers.start(weight, () -> context.failures().attempt(file.from(), () -> copy(file)));
    }
  }

  private void copy(CopyStep file) throws IOException {
    AtomicLong counted = new AtomicLong();
    LongConsumer reached =
        offset ->
            context
                .listener()
                .bytes(Math.max(0, offset - counted.getAndAccumulate(offset, Math::max)));
    context.outages().runOnFile(file.from(), () -> target.write(file, reached));
    reached.accept(file.stat().size());
    context.listener().file();
  }
}
