package io.sandstore.console;

import static io.sandstore.workspaces.FilePatch.FILE_BYTES_MAX;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.MergePlan.Change;
import io.sandstore.client.MergePlan.Side;
import io.sandstore.client.Resolution;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.internal.merge.Landed;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.console.OpenReviews.Review;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Units;
import io.sandstore.text.internal.Text;
import io.sandstore.text.internal.VisibleText;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.ChangeText;
import io.sandstore.workspaces.FilePatch;
import io.sandstore.workspaces.PlanPatches;
import io.sandstore.workspaces.ReviewPrinter;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Shows a workspace's merge plan, resolves its conflicts, and merges it. */
final class ReviewRoutes {
  private static final int PAGE_CHANGES = 200;

  /** A file with conflict markers holds both sides. */
  private static final int EDITED_BYTES_MAX = 3 * FILE_BYTES_MAX;

  /** The escape of one byte has up to eight. */
  private static final int EDITOR_BYTES_MAX = 8 * EDITED_BYTES_MAX;

  record ChangePage(List<Map<String, Object>> entries, boolean more) {}

  record Contents(String remark, String hunks) {}

  record Choice(String path, String shown, String choice) {}

  /**
   * The result of a merge.
   *
   * @param snapshot the name of the source's snapshot from before the merge, or ""
   */
  record Merged(String snapshot, List<Map<String, Object>> branches) {}

  record IgnoredPath(String shown, String change) {}

  record IgnoredPage(List<IgnoredPath> entries, boolean more) {}

  private final SandstoreClient client;
  private final WorkspaceService service;
  private final OpenReviews reviews;

  /** By review, so that a page whose response was lost can repeat the request. */
  private final LruMap<String, Merged> merges = new LruMap<>(OpenReviews.REVIEWS_MAX);

  ReviewRoutes(SandstoreClient client, WorkspaceService service) {
    this.client = client;
    this.service = service;
    this.reviews = new OpenReviews(this::compute);
  }

  void addTo(Routes routes) {
    routes.get("workspaces/plan", this::plan);
    routes.get("workspaces/changes", this::changes);
    routes.get("workspaces/ignored", this::ignored);
    routes.get("workspaces/contents", this::contents);
    routes.get("workspaces/editable", this::editable);
    routes.post("workspaces/resolve", this::resolve);
    routes.post("workspaces/merge", this::merge);
  }

  private Map<String, Object> plan(Call call) throws IOException {
    return describe(reviews.start(call.path(), new MergeOptions(call.flag("ignored"), Map.of())));
  }

  private MergePlan compute(String workspace, MergeOptions options) throws IOException {
    try {
      return service.plan(workspace, options);
    } catch (PosixException e) {
      requirePresent(workspace);
      if (e.errno() != Errno.EPROTO && e.errno() != Errno.E2BIG) {
        throw e;
      }
      throw new PosixException(
          e.errno(),
          "%s. To do without the console, run 'sandstore diff --patch' and 'sandstore promote --merge' on %s"
              .formatted(e.getMessage(), VisibleText.name(workspace)));
    }
  }

  private void requirePresent(String workspace) throws IOException {
    if (ClusterFiles.find(client, workspace, true).isEmpty()) {
      throw new PosixException(
          Errno.ENOENT,
          "%s does not exist. If it was merged, the history of its source shows that"
              .formatted(VisibleText.name(workspace)));
    }
  }

  private Map<String, Object> describe(String id) throws IOException {
    MergePlan plan = reviews.plan(id);
    Map<String, Object> fields = ReviewPrinter.summary(plan);
    fields.put("total", plan.changes().size());
    fields.put("changes", page(plan, 0));
    fields.put(
        "resolved",
        reviews.get(id).choices().entrySet().stream()
            .map(e -> new Choice(e.getKey(), VisibleText.name(e.getKey()), e.getValue()))
            .toList());
    fields.put("id", id);
    return fields;
  }

  private ChangePage changes(Call call) throws IOException {
    return page(reviews.plan(call.text("plan")), call.quantity("offset", Units.COUNT, 0));
  }

  private static ChangePage page(MergePlan plan, long offset) throws IOException {
    List<Change> page =
        ReviewPrinter.ordered(plan).stream().skip(offset).limit(PAGE_CHANGES).toList();
    return new ChangePage(
        ReviewPrinter.json(plan, page), offset + page.size() < plan.changes().size());
  }

  /** Lists the files of one entry of the plan's "ignored", with deleted ones first. */
  private IgnoredPage ignored(Call call) throws IOException {
    List<MergePlan.Ignored> all = reviews.plan(call.text("plan")).ignored();
    var paths =
        all.get((int) Units.COUNT.parse("index", call.text("index"), 0, all.size() - 1)).paths();
    long offset = call.quantity("offset", Units.COUNT, 0);
    List<IgnoredPath> page =
        paths.entrySet().stream()
            .sorted(Comparator.comparing(file -> file.getValue() != TreeDiff.Kind.REMOVED))
            .skip(offset)
            .limit(PAGE_CHANGES)
            .map(
                file ->
                    new IgnoredPath(
                        VisibleText.name(file.getKey()),
                        file.getValue().name().toLowerCase(Locale.ROOT)))
            .toList();
    return new IgnoredPage(page, offset + page.size() < paths.size());
  }

  private Contents contents(Call call) throws IOException {
    MergePlan plan = reviews.plan(call.text("plan"));
    Change change = find(plan.changes(), call.text("entry"), "change");
    ChangeText text = new ChangeText(plan, change, PlanPatches.read(plan, change, Side.RESULT));
    return new Contents(text.remark(), text.hunks());
  }

  private Map<String, String> editable(Call call) throws IOException {
    MergePlan plan = reviews.plan(call.text("plan"));
    Change conflict = find(plan.conflicts(), call.text("entry"), "conflict");
    EditableText editor = editor(plan, conflict);
    Side side = conflict.after().isPresent() ? Side.RESULT : Side.SOURCE;
    byte[] bytes = plan.read(conflict, side, EDITED_BYTES_MAX).orElse(new byte[0]);
    return Map.of("text", editor.text(bytes));
  }

  private static EditableText editor(MergePlan plan, Change conflict) throws IOException {
    FilePatch sides = PlanPatches.read(plan, conflict, Side.WORKSPACE);
    if (sides.form() != FilePatch.Form.TEXT) {
      throw new IllegalArgumentException(
          "cannot edit %s: it is not a text file of up to 1 MiB; choose one side"
              .formatted(VisibleText.name(conflict.path())));
    }
    return EditableText.of(sides);
  }

  /** Plans again with one resolution more or less, so that the page shows its effect. */
  private Map<String, Object> resolve(Call call) throws IOException {
    String id = call.text("plan");
    Review review = reviews.get(id);
    String path = call.text("entry");
    String choice = call.text("choice");
    Map<String, Resolution> resolutions = new HashMap<>(review.options().resolutions());
    Map<String, String> choices = new TreeMap<>(review.choices());
    if (choice.equals("none")) {
      resolutions.remove(path);
      choices.remove(path);
    } else {
      resolutions.put(path, resolution(reviews.plan(id), path, choice, call));
      choices.put(path, choice);
    }
    MergeOptions options = new MergeOptions(review.options().landIgnored(), resolutions);
    return describe(reviews.revise(review, options, choices));
  }

  private static Resolution resolution(MergePlan plan, String path, String choice, Call call)
      throws IOException {
    Change conflict = find(plan.conflicts(), path, "conflict");
    return switch (choice) {
      case "ours" -> Resolution.source();
      case "theirs" -> Resolution.workspace();
      case "edited" -> Resolution.edited(edited(editor(plan, conflict), call));
      default ->
          throw new IllegalArgumentException(
              "choice must be ours, theirs, edited or none, not '%s'".formatted(choice));
    };
  }

  private static byte[] edited(EditableText editor, Call call) throws IOException {
    byte[] body = call.body().readNBytes(EDITOR_BYTES_MAX + 1);
    try {
      if (body.length <= EDITOR_BYTES_MAX) {
        byte[] bytes = editor.bytes(UTF_8.newDecoder().decode(ByteBuffer.wrap(body)).toString());
        if (bytes.length <= EDITED_BYTES_MAX) {
          return bytes;
        }
      }
    } catch (CharacterCodingException e) {
      throw new IllegalArgumentException(
          "the edited text must be UTF-8; write a byte as <0xE9>", e);
    }
    throw new PosixException(
        Errno.EFBIG,
        "the edited file is larger than %s: edit it in the workspace, and choose that side"
            .formatted(Text.bytes(EDITED_BYTES_MAX)));
  }

  private synchronized Merged merge(Call call) throws IOException {
    String id = call.text("plan");
    Optional<Merged> earlier = merges.get(id);
    if (earlier.isPresent()) {
      return earlier.get();
    }
    MergePlan plan = reviews.plan(id);
    requirePresent(plan.workspace());
    Landed merged = service.merge(plan, call.inode(), call.undoMode());
    var branches = merged.branches().stream().map(ReviewPrinter::json).toList();
    return merges.getOrPut(id, new Merged(merged.snapshot().orElse(""), branches));
  }

  private static Change find(List<Change> changes, String path, String noun) throws PosixException {
    return changes.stream()
        .filter(change -> change.path().equals(path))
        .findFirst()
        .orElseThrow(
            () ->
                new PosixException(
                    Errno.ENOENT,
                    "the review has no %s at %s".formatted(noun, VisibleText.name(path))));
  }
}
