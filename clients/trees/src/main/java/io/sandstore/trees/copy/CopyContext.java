package io.sandstore.trees.copy;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.task.internal.TaskGroup;
import java.io.IOException;
import java.util.function.LongConsumer;

/** The parts of a copy that both kinds of target use. */
record CopyContext(
    SandstoreClient client,
    CopyOptions options,
    CopyListener listener,
    EntryFailures failures,
    Outages outages,
    TemporaryFiles temporaries) {

  /** The weight of a streamed file among the {@link #workers}. */
  static final int STREAM_WEIGHT = 8;

  /** Each takes up to 8 MiB of memory. */
  private static final int BATCHES_MAX = 8;

  private static final int PASSES_MAX = 3;

  /** Returns a group that runs as many streams as the option {@code parallel} allows. */
  TaskGroup workers() {
    return new TaskGroup(client.parts().host(), options.parallel * STREAM_WEIGHT);
  }

  /** Returns the weight of a batch of small files among the {@link #workers}. */
  int batchWeight() {
    return Math.max(STREAM_WEIGHT, options.parallel * STREAM_WEIGHT / BATCHES_MAX);
  }

  /**
   * Copies a file from an offset to its end. If the source is overwritten meanwhile, as during a
   * long outage, it starts again, so that the copy does not join two versions.
   */
  void transfer(
      CopySource source,
      String path,
      CopySource.Reader in,
      SparseCopy.Output out,
      long start,
      LongConsumer reached)
      throws IOException {
    SparseCopy.copy(in, out, start, reached);
    boolean changed = isTorn(in, out);
    for (int pass = 1; changed && out.isRegular() && pass < PASSES_MAX; pass++) {
      try (CopySource.Reader again = source.open(path)) {
        out.setSize(0);
        SparseCopy.copy(again, out, 0, reached);
        changed = isTorn(again, out);
      }
    }
    if (changed) {
      throw new NotCopiedException(
          path, "it was overwritten while it was read; stop its writer, or copy a snapshot");
    }
  }

  private static boolean isTorn(CopySource.Reader in, SparseCopy.Output out) throws IOException {
    return switch (in.change()) {
      case NONE -> false;
      case UNKNOWN -> !out.isStartOf(in);
      case OVERWRITTEN -> true;
    };
  }
}
