package io.sandstore.node;

import io.sandstore.host.Host;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.extent.ExtentRewriter;
import io.sandstore.node.internal.extent.ExtentView;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Cluster;
import java.util.function.BooleanSupplier;

/** Merges small extents and compacts partly dead blocks in the background. */
public final class Merger {

  private final ExtentRewriter rewriter;

  /** Creates a job that works only while {@code coordinates} is true. */
  public Merger(
      Host host,
      Cluster cluster,
      Namespace namespace,
      BlockPlane blocks,
      BooleanSupplier coordinates) {
    rewriter =
        new ExtentRewriter(
            host.clock(),
            cluster,
            new ExtentView(namespace),
            blocks,
            new BackgroundBudget(host.clock()),
            coordinates);
  }

  /** Returns the number of extents merged since the start. */
  public long merged() {
    return rewriter.mergedExtents();
  }

  public void close() {
    rewriter.close();
  }

  /** Runs until {@link #close}. */
  public void run() {
    rewriter.run();
  }
}
