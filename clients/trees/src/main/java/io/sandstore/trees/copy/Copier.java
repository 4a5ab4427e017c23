package io.sandstore.trees.copy;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.host.internal.IoTask;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.write.FileBatches;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.NotDirectoryException;
import java.util.List;
import java.util.Optional;

/**
 * Copies files and trees of any size into, out of and within a cluster, in bounded memory.
 *
 * <p>{@link #plan} compares a source with its target, and {@link #run} makes the changes. Both
 * continue after the error of an entry, so the caller must check its {@link EntryFailures}. Paths
 * are absolute in a cluster. One instance serves one command. Not thread-safe.
 */
public final class Copier {
  public enum Direction {
    UPLOAD,
    DOWNLOAD,
    WITHIN
  }

  private final CopyContext context;
  private final Direction direction;
  private final ClusterSource cluster;
  private final CopySource source;
  private final CopyPlanner planner;

  public Copier(
      SandstoreClient client,
      Direction direction,
      CopyOptions options,
      CopyListener listener,
      EntryFailures failures) {
    Outages outages = new Outages(client, options.outageLimit, listener::notice);
    boolean downloads = direction == Direction.DOWNLOAD;
    this.context =
        new CopyContext(client, options, listener, failures, outages, new TemporaryFiles());
    this.direction = direction;
    this.cluster = new ClusterSource(client, outages, downloads ? FileBatches.BYTES_MAX : 0);
    this.source = direction == Direction.UPLOAD ? new LocalSource() : cluster;
    this.planner = new CopyPlanner(context, source, downloads ? new LocalSource() : cluster);
  }

  /** Looks up a path in the cluster. Once it has responded, the copy waits out its outages. */
  public Optional<FileStat> findInCluster(String path) throws IOException {
    Optional<FileStat> found = cluster.find(path, true);
    if (direction == Direction.UPLOAD) {
      found.ifPresent(stat -> planner.limits.rememberTarget(path, stat));
    }
    return found;
  }

  /** Like {@link #findInCluster}, but fails with ENOENT. */
  public FileStat statInCluster(String path) throws IOException {
    return context.outages().get(() -> context.client().stat(path));
  }

  /** Looks up sources in the cluster concurrently, and returns those that can share a plan. */
  public List<List<SourceGroups.Source>> group(List<String> paths, SourceGroups.Check check)
      throws IOException {
    return SourceGroups.of(context, paths, check);
  }

  /** Adds a group of regular files, which keep their names in a directory. */
  public void planFiles(CopyPlan plan, List<SourceGroups.Source> group, String directory)
      throws IOException {
    for (SourceGroups.Source each : group) {
      CopyEntry top = new CopyEntry("", 0, 0, requireNonNull(each.file()), "", null);
      String to = ClusterPaths.join(directory, ClusterPaths.name(each.path()));
      planner.limits.remember(each.path(), top.stat());
      context
          .failures()
          .attempt(each.path(), () -> plan(plan, Entries.of(List.of(top)), each.path(), to, false));
    }
  }

  /** Starts to list a source in the background. A link at its top is followed. */
  public Entries scan(String from) throws IOException {
    CopyOptions options = context.options();
    FileStat top =
        direction == Direction.UPLOAD
            ? LocalWalk.statAsSource(LocalSource.path(from), true)
            : statInCluster(from);
    if (options.syncs() && !top.isDirectory()) {
      throw new NotDirectoryException(from);
    }
    Entries all =
        source.list(
            from,
            top,
            options.followLinks ? CopySource.Scan.FOLLOWING_LINKS : CopySource.Scan.SOURCE);
    return top.isDirectory()
        ? new SourceScan(
            context.client().parts().host(),
            all,
            options.syncs() ? options.excludes : options.excludes.below(ClusterPaths.name(from)))
        : all;
  }

  /** Computes something from the contents of a file. */
  public interface Reading<T> {
    T from(FileBytes.Input contents) throws IOException;
  }

  /** Reads a file on the side of the sources. Any thread may call it. */
  public <T> T read(String from, Reading<T> reading) throws IOException {
    try (CopySource.Reader in = source.open(from)) {
      return reading.from(in);
    }
  }

  /**
   * Adds the changes that make {@code to} a copy of {@code from}. Of several sources with the same
   * target, the last one wins.
   *
   * @param named false if the last name of {@code to} was taken from the source. It can then be
   *     excluded, or collide with a local name
   */
  public void plan(CopyPlan plan, String from, String to, boolean named) throws IOException {
    try (Entries entries = scan(from)) {
      if (plan.tops.contains(to)) {
        postpone(plan, entries, new CopyPlan.Merge(from, to, named));
      } else {
        plan(plan, entries, from, to, named);
      }
    }
  }

  /** Checks and counts a source whose steps depend on what an earlier one writes. */
  private void postpone(CopyPlan plan, Entries entries, CopyPlan.Merge merge) throws IOException {
    try (CopyPlan trial = new CopyPlan()) {
      CopyStep.Root root = new CopyStep.Root(merge.from(), merge.to());
      planner.silent().add(trial, root, requireNonNull(entries.next()), entries, merge.named());
      plan.files += trial.files;
      plan.bytes += trial.bytes;
      plan.merges.add(merge);
    }
  }

  /** Likewise, for given entries of the source, each of which follows its directory. */
  public void plan(CopyPlan plan, Entries entries, String from, String to, boolean named)
      throws IOException {
    plan.tops.add(to);
    planner.add(plan, new CopyStep.Root(from, to), requireNonNull(entries.next()), entries, named);
  }

  public void run(CopyPlan plan) throws IOException {
    run(plan, new Protection(context.client()));
  }

  /**
   * @param protection takes the snapshot before a deletion in the cluster
   */
  public void run(CopyPlan plan, Protection protection) throws IOException {
    CopyTarget target =
        direction == Direction.DOWNLOAD
            ? new LocalTarget(context, plan, cluster)
            : new ClusterTarget(context, plan, source, protection);
    new CopyRun(context, plan, target, direction == Direction.WITHIN).run();
    for (CopyPlan.Merge merge : plan.merges) {
      try (CopyPlan next = new CopyPlan()) {
        IoTask replan = () -> plan(next, merge.from(), merge.to(), merge.named());
        if (context.failures().attempt(merge.from(), replan)) {
          run(next, protection);
        }
      }
    }
  }

  /** Copies a stream into a file of the cluster. */
  public void upload(InputStream in, String to) throws IOException {
    new ClusterWrites(context, source).write(in, to);
  }

  /** Removes the temporary files of a process that is about to exit. Any thread may call it. */
  public void abandon() {
    context.temporaries().removeAll(context.listener());
  }
}
