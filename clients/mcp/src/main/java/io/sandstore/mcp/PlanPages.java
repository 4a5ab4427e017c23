package io.sandstore.mcp;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan;
import io.sandstore.client.TreeDiff;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Shows a merge plan in pages. The first one also has what is not a changed path. */
final class PlanPages {
  /** For each of the branches, the ignored directories and the notes. */
  private static final int LIST_BYTES_MAX = 1200;

  private PlanPages() {}

  /**
   * @param after the last path of the previous page, or ""
   */
  static ObjectNode page(MergePlan plan, long limit, String after) {
    ObjectNode head = Json.object().put("version", plan.version());
    if (after.isEmpty()) {
      addList(head, "branches", plan.branches().stream().map(PlanPages::describe).toList());
      addList(head, "ignored", plan.ignored().stream().map(PlanPages::describe).toList());
      addList(head, "notes", plan.notes().stream().map(TextNode::new).toList());
    }
    Page page = new Page(limit, Page.BYTES_MAX - Json.wireSize(head));
    String last = after;
    for (Map.Entry<String, ObjectNode> entry : entries(plan).tailMap(after, false).entrySet()) {
      if (!page.add(entry.getValue())) {
        return page.continuedAt(last).setAll(head);
      }
      last = entry.getKey();
    }
    return page.last().setAll(head);
  }

  /** A rename appears as a removal and an addition, as in any other diff. */
  private static TreeMap<String, ObjectNode> entries(MergePlan plan) {
    TreeMap<String, ObjectNode> entries = new TreeMap<>();
    for (MergePlan.Change change : plan.changes()) {
      FileStat stat = change.after().or(change::before).orElseThrow();
      boolean moves = change.renamedFrom().isPresent() && change.conflict().isEmpty();
      TreeDiff.Kind kind = moves ? TreeDiff.Kind.ADDED : change.kind();
      ObjectNode entry = DiffTool.entry(change.path(), kind, stat, change.attributes());
      change.conflict().ifPresent(reason -> entry.put("conflict", reason));
      entries.put(change.path(), entry);
      if (moves) {
        String old = change.renamedFrom().orElseThrow();
        entries.putIfAbsent(old, DiffTool.entry(old, TreeDiff.Kind.REMOVED, stat, List.of()));
      }
    }
    return entries;
  }

  private static ObjectNode describe(MergePlan.Branch branch) {
    return Json.object()
        .put("repository", branch.repository())
        .put("name", branch.name())
        .put("commit", branch.commit())
        .put("commits", branch.commits());
  }

  private static ObjectNode describe(MergePlan.Ignored ignored) {
    return Json.object()
        .put("path", ignored.path())
        .put("files", ignored.files())
        .put("lands", ignored.lands());
  }

  /** Adds the items that fit, and the number of the others as {@code more_NAME}. */
  private static void addList(ObjectNode result, String name, List<? extends JsonNode> items) {
    ArrayNode list = result.arrayNode();
    int free = LIST_BYTES_MAX;
    for (JsonNode item : items) {
      free -= Json.wireSize(item);
      if (free < 0) {
        result.put("more_" + name, items.size() - list.size());
        break;
      }
      list.add(item);
    }
    if (!list.isEmpty()) {
      result.set(name, list);
    }
  }
}
