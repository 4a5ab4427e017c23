package io.sandstore.cli.internal.console;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.connection.RequestPipeline;
import io.sandstore.cli.internal.file.Patches;
import io.sandstore.cli.internal.workspace.WorkspaceLifecycle;
import io.sandstore.cli.internal.workspace.WorkspaceLifecycle.Workspace;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Finds, creates and discards workspaces. The page reviews them through {@link ReviewRoutes}; the
 * routes review, diff, patch and promote, which compare whole trees, remain for other programs.
 */
record WorkspaceRoutes(SandstoreClient client) {
  /** The cluster has no list of clones, so directories are examined down to this depth. */
  private static final int SEARCH_DEPTH = 3;

  private static final int PAGE_CHANGES = 200;

  record WorkspaceInfo(String path, String source, long created) {}

  record WorkspaceList(List<WorkspaceInfo> entries, Scan scan) {}

  /**
   * @param version for the promotion, which then covers nothing newer than the review; empty if the
   *     workspace is too large to have one
   */
  record Review(String source, String version, boolean sourceChanged) {}

  record Difference(TreeDiff.Kind kind, FileInfo file, List<String> attributes) {}

  record DiffPage(List<Difference> entries, boolean more) {}

  void addTo(Routes routes) {
    routes.get("workspaces/list", this::list);
    routes.get("workspaces/review", this::review);
    routes.get("workspaces/diff", this::diff);
    routes.get("workspaces/patch", this::patch);
    routes.post("workspaces/create", this::create);
    routes.change("workspaces/promote", this::promote);
    routes.change(
        "workspaces/discard", call -> lifecycle().discard(call.path(), 0, Undo.Mode.SNAPSHOT));
  }

  /** Returns the name for {@code sandstore workspace}, if the workspace has its own user. */
  private Map<String, String> create(Call call) throws IOException {
    Optional<String> user = Optional.of(call.optional("user")).filter(name -> !name.isEmpty());
    Optional<Workspace> agents =
        lifecycle().create(call.path(), call.path("to"), user, call.limits());
    return Map.of("name", agents.map(Workspace::name).orElse(""));
  }

  private WorkspaceList list(Call call) throws IOException {
    List<WorkspaceInfo> entries = new ArrayList<>();
    Optional<WorkspaceInfo> top = describe(call.path());
    if (top.isPresent()) {
      return new WorkspaceList(List.of(top.get()), new Scan(0, true, 0));
    }
    Predicate<String> outside =
        path -> entries.isEmpty() || !path.startsWith(entries.getLast().path() + "/");
    RequestPipeline<Optional<WorkspaceInfo>> origins =
        new RequestPipeline<>(
            client.parts().host(),
            found -> found.filter(clone -> outside.test(clone.path())).ifPresent(entries::add));
    Scan.Visitor collect =
        (path, entry) -> {
          if (entry.stat().isDirectory() && outside.test(path)) {
            origins.add(() -> describe(path));
          }
          return true;
        };
    Scan scan = Scan.of(client, call.path(), SEARCH_DEPTH, collect);
    origins.finish();
    return new WorkspaceList(entries, scan);
  }

  private Optional<WorkspaceInfo> describe(String path) throws IOException {
    return Attempts.get(() -> workspaces().origin(path), Errno.EACCES, Errno.ENOENT, Errno.ESTALE)
        .flatMap(origin -> origin)
        .map(origin -> new WorkspaceInfo(path, origin.source(), origin.created().toEpochMilli()));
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
    var entry = new TreeDiff.Entry(relative, kind, client.lstat(ClusterFiles.join(side, relative)));
    return Map.of("text", Patches.text(client, source, path, entry));
  }

  private void promote(Call call) throws IOException {
    Optional<String> version = Optional.of(call.optional("version")).filter(v -> !v.isEmpty());
    if (call.flag("merge")) {
      workspaces().merge(call.path(), call.path("source"), version);
    } else {
      workspaces().promote(call.path(), call.path("source"), false, version);
    }
    // While a command still runs there, its user stays until 'workspace discard'.
    Attempts.run(() -> lifecycle().cleanUp(call.path()), Errno.EAGAIN);
  }

  private WorkspaceLifecycle lifecycle() {
    return new WorkspaceLifecycle(client);
  }

  private Workspaces workspaces() {
    return new Workspaces(client);
  }
}
