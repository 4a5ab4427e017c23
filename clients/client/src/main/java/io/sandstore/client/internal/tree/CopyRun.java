package io.sandstore.client.internal.tree;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/** Carries out a plan. Surplus entries are deleted only after everything was copied. */
final class CopyRun {
  private final CopyContext context;
  private final CopyTarget target;
  private final boolean sharesBlocks;

  /** The files that the batches in flight have left. */
  private final Queue<CopyStep> rejected = new ConcurrentLinkedQueue<>();

  CopyRun(CopyContext context, CopyTarget target, boolean sharesBlocks) {
    this.context = context;
    this.target = target;
    this.sharesBlocks = sharesBlocks;
  }

  void run(CopyPlan plan) throws IOException {
    target.prepare(plan);
    context.listener().bytes(plan.keptBytes);
    for (long i = 0; i < plan.keptFiles; i++) {
      context.listener().file();
    }
    target.remove(plan.steps(plan.inTheWay));
    if (plan.removesSurplusFirst) {
      target.remove(plan.steps(plan.surplus));
    }
    try (Spool<CopyStep> newDirectories = CopyStep.spool(4)) {
      target.create(plan.steps(plan.creations), newDirectories::add);
      copyFiles(plan.steps(plan.contents));
      if (!plan.removesSurplusFirst) {
        target.remove(plan.steps(plan.surplus));
      }
      target.setAttributes(newDirectories.cursor());
    }
    target.setAttributes(plan.steps(plan.attributes));
  }

  private void copyFiles(Spool.Cursor<CopyStep> files) throws IOException {
    try (Workers workers = context.workers()) {
      FileBatches<CopyStep> batches =
          new FileBatches<>(
              batch -> workers.startBatch(() -> rejected.addAll(target.writeBatch(batch))));
      Map<String, String> sourceOfTop = new HashMap<>();
      for (CopyStep file = files.next(); file != null; file = files.next()) {
        String earlier = sourceOfTop.put(file.root().to(), file.root().from());
        if (earlier != null && !earlier.equals(file.root().from())) {
          drain(batches, workers); // Of two trees that merge, the later one wins.
        }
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

  private void drain(FileBatches<CopyStep> batches, Workers workers) throws IOException {
    batches.flush();
    workers.awaitAll();
    startRejected(workers);
    workers.awaitAll();
  }

  private void startRejected(Workers workers) throws IOException {
    while (!rejected.isEmpty()) {
      start(rejected.remove(), workers);
    }
  }

  /** Copies that move no data run 64 at a time by default, and at most 256. */
  private void start(CopyStep file, Workers workers) throws IOException {
    int weight = sharesBlocks ? Math.ceilDiv(context.options().parallel, 32) : Workers.STREAM;
    workers.start(weight, () -> copy(file));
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
