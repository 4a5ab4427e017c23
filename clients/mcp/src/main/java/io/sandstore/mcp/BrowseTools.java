package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.Snapshots;
import java.io.IOException;
import java.util.List;
import java.util.TreeMap;

/** The tools {@code list}, {@code stat} and {@code snapshots}. */
final class BrowseTools {
  private final Cluster cluster;

  BrowseTools(Cluster cluster) {
    this.cluster = cluster;
  }

  List<Tool> tools() {
    Parameter directory = Parameter.text("path", "Directory (default: the root)").optional();
    return List.of(
        Tool.reading(
            "list",
            "List a directory in name order.",
            this::list,
            directory,
            Page.LIMIT,
            Page.CURSOR),
        Tool.reading(
            "stat",
            "Show the attributes of a path, the target of a link, and the source of a clone.",
            this::stat,
            Parameter.text("path", "File, directory or link")),
        Tool.reading(
            "snapshots",
            "List a directory's snapshots by name. Each is readable at PATH/.snapshots/NAME.",
            this::snapshots,
            directory,
            Page.LIMIT,
            Page.CURSOR));
  }

  private ObjectNode list(Arguments arguments) throws IOException {
    String after = Page.position(arguments);
    DirectoryPage listing =
        cluster.client().readdir(cluster.resolve(arguments.text("path")), after, Page.ENTRIES_MAX);
    Page page = new Page(arguments);
    for (DirectoryPage.Entry entry : listing.entries()) {
      if (!page.add(
          Json.object()
              .put("name", entry.name())
              .put("type", Json.word(entry.stat().type()))
              .put("size", entry.stat().size()))) {
        return page.continuedAt(after);
      }
      after = entry.name();
    }
    return listing.more() ? page.continuedAt(after) : page.last();
  }

  private ObjectNode stat(Arguments arguments) throws IOException {
    String path = cluster.resolveEntry(arguments.text("path"));
    FileStat stat = cluster.require(path).stat();
    ObjectNode result =
        Json.object()
            .put("path", path)
            .put("type", Json.word(stat.type()))
            .put("size", stat.size())
            .put("mode", Integer.toOctalString(stat.mode()))
            .put("uid", Integer.toUnsignedLong(stat.uid()))
            .put("gid", Integer.toUnsignedLong(stat.gid()))
            .put("modified", stat.mtime().toString());
    if (stat.isSymlink()) {
      result.put("target", cluster.client().readlink(path));
    } else if (stat.isDirectory()) {
      cluster.origin(path).ifPresent(origin -> result.put("clone_of", origin.source()));
    }
    return result;
  }

  private ObjectNode snapshots(Arguments arguments) throws IOException {
    TreeMap<String, Snapshots.Details> byName = new TreeMap<>();
    cluster
        .snapshots()
        .details(cluster.resolve(arguments.text("path")))
        .forEach(snapshot -> byName.put(snapshot.name(), snapshot));
    Page page = new Page(arguments);
    for (Snapshots.Details snapshot : byName.tailMap(Page.position(arguments)).values()) {
      ObjectNode entry =
          Json.object()
              .put("name", snapshot.name())
              .put("created", snapshot.created().toString())
              .put("held_bytes", snapshot.heldBytes());
      if (snapshot.files() > 0) {
        entry.put("files", snapshot.files()).put("bytes", snapshot.bytes());
      }
      snapshot.expires().ifPresent(time -> entry.put("expires", time.toString()));
      if (!page.add(entry)) {
        return page.continuedAt(snapshot.name());
      }
    }
    return page.last();
  }
}
