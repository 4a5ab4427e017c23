package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Groups the sources that one command copies from a cluster into a directory. Consecutive regular
 * files whose names cannot collide share a plan, and so their round trips. Any other source is
 * alone, because its result may depend on those before it.
 */
public final class SourceGroups {
  /**
   * One source.
   *
   * @param file its attributes if it is a regular file that has passed the check
   */
  public record Source(String path, @Nullable FileStat file) {}

  /** Rejects a source. It runs on any thread. */
  public interface Check {
    void run(String path, FileStat stat) throws IOException;
  }

  private final List<List<Source>> groups = new ArrayList<>();

  /** The folded names in the last group; empty if it takes no further source. */
  private final Set<String> names = new HashSet<>();

  private SourceGroups() {}

  static List<List<Source>> of(CopyContext context, List<String> paths, Check check)
      throws IOException {
    SandstoreClient client = context.client();
    SourceGroups found = new SourceGroups();
    OrderedTasks<Source> lookups = OrderedTasks.ofQueries(client.parts().host(), found::add);
    for (String path : paths) {
      lookups.add(() -> context.outages().get(() -> lookUp(client, path, check)));
    }
    lookups.finish();
    return found.groups;
  }

  private static Source lookUp(SandstoreClient client, String path, Check check)
      throws IOException {
    try {
      FileStat stat = client.lstat(path);
      check.run(path, stat);
      return new Source(path, stat.isFile() ? stat : null);
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      return new Source(path, null); // It fails again in its turn.
    }
  }

  private void add(Source source) {
    String name = NameCollisions.fold(ClusterPaths.name(source.path));
    if (source.file == null || names.isEmpty() || names.contains(name)) {
      groups.add(new ArrayList<>());
      names.clear();
    }
    groups.getLast().add(source);
    if (source.file != null) {
      names.add(name);
    }
  }
}
