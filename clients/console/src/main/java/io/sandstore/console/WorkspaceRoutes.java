package io.sandstore.console;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.Patches;
import io.sandstore.workspaces.WorkspaceLifecycle.Workspace;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Finds, creates and discards workspaces. The page reviews them through {@link ReviewRoutes}; the
 * routes review, diff, patch and promote, which compare whole trees, remain for other programs.
 */
record WorkspaceRoutes(SandstoreClient client, WorkspaceService service) {
  private static final int PAGE_CHANGES = 200;

  /**
   * @param version for the promotion, which then covers nothing newer than the review; empty if the
   *     workspace is too large to have one
   */
  record Review(String source, String version, boolean sourceChanged) {}

  record Difference(TreeDiff.Kind kind, FileInfo file, List<String> attributes) {}

  record DiffPage(List<Difference> entries, boolean more) {}

  void addTo(Routes routes) {
    routes.get(
        "workspaces/list",
        call -> new CopySearch(client).workspaces(call.path(), service.lifecycle()));
    routes.get("workspaces/review", this::review);
    routes.get("workspaces/diff", this::diff);
    routes.get("workspaces/patch", this::patch);
    routes.post("workspaces/create", this::create);
    routes.change("workspaces/promote", this::promote);
    routes.post("workspaces/discard", this::discard);
  }

  /** Returns the name for {@code sandstore workspace}, if the workspace has its own user. */
  private Map<String, String> create(Call call) throws IOException {
    Optional<String> user = Optional.of(call.optional("user")).filter(name -> !name.isEmpty());
    Optional<Workspace> agents =
        service.lifecycle().create(call.path(), call.path("to"), user, call.limits());
    return Map.of("name", agents.map(Workspace::name).orElse(""));
  }

  private WayBack discard(Call call) throws IOException {
    return WayBack.of(service.discard(call.path(), call.inode(), call.undoMode()));
  }

  private Review review(Call call) throws IOException {
    String path = call.path();
    String source = workspaces().source(path);
    String cloned = workspaces().origin(path).map(Workspaces.Origin::sourceVersion).orElse("");
    boolean sourceChanged = !cloned.isEmpty() && !cloned.equals(version(source));
    return new Review(source, version(path), sourceChanged);
  }

  private String version(String directory) throws IOException {
    return Attempts.get(() -> workspaces().version(directory), Errno.E2BIG).orElse("");
  }

  /** The paths in the result are relative to the workspace. */
  private DiffPage diff(Call call) throws IOException {
    String path = call.path();
    TreeDiff diff = new TreeDiff(client, workspaces().source(path), path, call.optional("after"));
    List<Difference> entries = new ArrayList<>();
    while (diff.hasMore()) {
      for (TreeDiff.Entry entry : diff.nextPage()) {
        if (entries.size() == PAGE_CHANGES) {
          return new DiffPage(entries, true);
        }
        FileInfo file = FileInfo.of(entry.path(), entry.stat());
        entries.add(new Difference(entry.kind(), file, diff.attributes(entry)));
      }
    }
    return new DiffPage(entries, false);
  }

  private Map<String, String> patch(Call call) throws IOException {
    String path = call.path();
    String source = workspaces().source(path);
    String relative = call.text("entry");
    TreeDiff.Kind kind = TreeDiff.Kind.valueOf(call.text("kind"));
    String side = kind == TreeDiff.Kind.REMOVED ? source : path;
    var entry = new TreeDiff.Entry(relative, kind, client.lstat(ClusterPaths.join(side, relative)));
    return Map.of("text", Patches.text(client, source, path, entry));
  }

  private void promote(Call call) throws IOException {
    Optional<String> version = Optional.of(call.optional("version")).filter(v -> !v.isEmpty());
    var _ =
        call.flag("merge")
            ? service.merge(call.path(), call.path("source"), version, Undo.Mode.SNAPSHOT)
            : service.promote(call.path(), call.path("source"), false, version, Undo.Mode.SNAPSHOT);
  }

  private Workspaces workspaces() {
    return new Workspaces(client);
  }
}
