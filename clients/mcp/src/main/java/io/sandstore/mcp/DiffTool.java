package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.TreeDiff;
import java.io.IOException;
import java.time.Duration;

/** The tool {@code diff}, and the previews of plans that replace a tree. */
final class DiffTool {
  private static final Duration TIME_MAX = Duration.ofSeconds(5);

  private final Cluster cluster;

  DiffTool(Cluster cluster) {
    this.cluster = cluster;
  }

  Tool tool() {
    return Tool.reading(
        "diff",
        "List the paths that were added, removed or changed in a directory compared with a base.",
        this::diff,
        Parameter.text("path", "The newer directory (default: the root)").optional(),
        Parameter.text(
                "base",
                "The older directory, such as .snapshots/NAME (default: the clone's source)")
            .optional(),
        Page.LIMIT,
        Page.CURSOR);
  }

  private ObjectNode diff(Arguments arguments) throws IOException {
    String path = cluster.resolve(arguments.text("path"));
    String base =
        arguments.text("base").isEmpty()
            ? cluster.workspaces().source(path)
            : cluster.resolve(arguments.text("base"));
    return fill(new Page(arguments), base, path, Page.position(arguments));
  }

  /** Returns the first differences, with a cursor for the tool if there are more. */
  ObjectNode preview(String before, String now) throws IOException {
    return fill(new Page(50, Page.BYTES_MAX), before, now, "");
  }

  private ObjectNode fill(Page page, String before, String now, String start) throws IOException {
    long started = System.nanoTime();
    TreeDiff diff = new TreeDiff(cluster.client(), before, now, start);
    String after = start;
    while (diff.hasMore()) {
      if (!after.equals(start) && System.nanoTime() - started > TIME_MAX.toNanos()) {
        return page.continuedAt(after);
      }
      for (TreeDiff.Entry entry : diff.nextPage()) {
        ObjectNode change =
            Json.object()
                .put("path", entry.path())
                .put("change", Json.word(entry.kind()))
                .put("type", Json.word(entry.stat().type()));
        if (!diff.attributes(entry).isEmpty()) {
          diff.attributes(entry).forEach(change.putArray("attributes")::add);
        }
        if (!page.add(change)) {
          return page.continuedAt(after);
        }
        after = entry.path();
      }
    }
    return page.last();
  }
}
