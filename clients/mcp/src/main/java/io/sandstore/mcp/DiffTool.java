package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** The tool {@code diff}, and the previews of plans that replace a tree. */
final class DiffTool {
  static final int PREVIEW_ENTRIES = 50;

  private static final Duration TIME_MAX = Duration.ofSeconds(5);

  private final Cluster cluster;

  DiffTool(Cluster cluster) {
    this.cluster = cluster;
  }

  Tool tool() {
    return Tool.reading(
        "diff",
        "List the paths that were added, removed or changed in a directory compared with a base."
            + " For a clone without a base: its own changes, without .git and ignored files.",
        this::diff,
        Parameter.text("path", "The newer directory (default: the root)").optional(),
        Parameter.text(
                "base",
                "The older directory, such as .snapshots/NAME (default: for a clone, its start)")
            .optional(),
        Page.LIMIT,
        Page.CURSOR);
  }

  private ObjectNode diff(Arguments arguments) throws IOException {
    String path = cluster.resolve(arguments.text("path"));
    String after = Page.position(arguments);
    Page page = new Page(arguments);
    String base = arguments.text("base").isEmpty() ? "" : cluster.resolve(arguments.text("base"));
    if (base.isEmpty()) {
      cluster.client().access(path, SandstoreClient.READ);
      if (cluster.origin(path).isEmpty()) {
        throw Arguments.invalid(path + " is not a clone: give a base, such as .snapshots/NAME");
      }
      Optional<MergePlan> plan;
      try {
        base = cluster.resolve(cluster.workspaces().source(path));
        plan = cluster.plan(path, base);
      } catch (PosixException e) {
        if (e.errno() != Errno.EACCES) {
          throw e;
        }
        // A confined agent may not read the source.
        TreeDiff own = TreeDiff.sinceCloned(cluster.client(), path, after);
        try (IgnoredPaths ignored = IgnoredPaths.below(cluster, path)) {
          return fill(page, own, ignored, after);
        }
      }
      if (plan.isPresent()) {
        return PlanPages.page(plan.get(), Page.limit(arguments), after);
      }
    }
    return fill(
        page, new TreeDiff(cluster.client(), base, path, after), IgnoredPaths.none(), after);
  }

  /** Returns the first differences, with a cursor for the tool if there are more. */
  ObjectNode preview(String before, String now) throws IOException {
    TreeDiff diff = new TreeDiff(cluster.client(), before, now, "");
    return fill(new Page(PREVIEW_ENTRIES, Page.BYTES_MAX), diff, IgnoredPaths.none(), "");
  }

  static ObjectNode entry(String path, TreeDiff.Kind kind, FileStat stat, List<String> attributes) {
    ObjectNode entry =
        Json.object()
            .put("path", path)
            .put("change", Json.word(kind))
            .put("type", Json.word(stat.type()));
    if (!attributes.isEmpty()) {
      attributes.forEach(entry.putArray("attributes")::add);
    }
    return entry;
  }

  private static ObjectNode fill(Page page, TreeDiff diff, IgnoredPaths ignored, String start)
      throws IOException {
    long started = System.nanoTime();
    String after = start;
    while (diff.hasMore()) {
      if (!after.equals(start) && System.nanoTime() - started > TIME_MAX.toNanos()) {
        return page.continuedAt(after);
      }
      List<TreeDiff.Entry> entries = diff.nextPage();
      ignored.load(
          entries.stream()
              .collect(
                  Collectors.toMap(
                      TreeDiff.Entry::path,
                      entry -> entry.stat().isDirectory(),
                      Boolean::logicalOr)));
      for (TreeDiff.Entry entry : entries) {
        if (!ignored.contains(entry.path())
            && !page.add(entry(entry.path(), entry.kind(), entry.stat(), diff.attributes(entry)))) {
          return page.continuedAt(after);
        }
        after = entry.path();
      }
    }
    return page.last();
  }
}
