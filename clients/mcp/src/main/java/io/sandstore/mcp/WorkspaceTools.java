package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.AutomaticSnapshots;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.WorkspaceService;
import io.sandstore.workspaces.git.GitSource;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The tools {@code snapshot}, {@code clone}, {@code promote} and {@code discard}. */
final class WorkspaceTools {
  private final Cluster cluster;
  private final AutoSnapshots snapshots;

  WorkspaceTools(Cluster cluster, AutoSnapshots snapshots) {
    this.cluster = cluster;
    this.snapshots = snapshots;
  }

  List<Tool> tools(Planner planner) {
    Parameter clone = Parameter.text("path", "The clone");
    return List.of(
        planner.tool(
            "snapshot",
            "Create, restore or delete a read-only snapshot of a directory. Restore and delete"
                + " return a plan first.",
            this::snapshot,
            Parameter.text("action", "Operation", "create", "restore", "delete"),
            Parameter.text("path", "Directory (default: the root)").optional(),
            Parameter.text("name", "Name of the snapshot"),
            Parameter.number(
                "ttl_seconds",
                "For create: expire after this time (default: never)",
                1,
                Duration.ofDays(365).toSeconds())),
        Tool.adding(
            "clone",
            "Create a writable copy of a directory or snapshot atomically, without copying data.",
            this::createClone,
            Parameter.text("source", "Directory or snapshot"),
            Parameter.text("target", "New directory outside the source")),
        planner.tool(
            "promote",
            "Apply a clone's changes to its source atomically and remove the clone. Fails if the"
                + " source has changed, unless merge is set. Returns a plan first.",
            this::promote,
            clone,
            Parameter.flag(
                "merge",
                "Keep the source's changes; git merges a repository. A conflict changes nothing")),
        planner.tool(
            "discard",
            "Remove a clone with its changes. Returns a plan first.",
            this::discard,
            clone));
  }

  private Change snapshot(Arguments arguments) throws IOException {
    String directory = cluster.resolve(arguments.text("path"));
    String name = arguments.text("name");
    if (name.isEmpty() || name.contains("/")) {
      throw Arguments.invalid("argument name must not be empty or contain '/'");
    }
    if (arguments.text("action").equals("create")) {
      return new Change.Additive(
          () -> createSnapshot(directory, name, arguments.number("ttl_seconds", 0)));
    }
    String path = Snapshots.path(directory, name);
    String identity = path + "\0" + cluster.require(path).stat().inode() + "\0";
    cluster.client().access(directory, SandstoreClient.WRITE);
    if (arguments.text("action").equals("delete")) {
      return new Change.Destructive(
          identity,
          () -> Change.summary("Delete snapshot " + path + ". This cannot be undone."),
          Optional.empty(),
          () -> cluster.snapshots().delete(directory, name));
    }
    TreeState state = TreeState.of(cluster, directory);
    IoTask restore =
        () ->
            cluster
                .snapshots()
                .restore(directory, name, Undo.Mode.SNAPSHOT)
                .ifPresent(snapshots::recordUndo);
    IoTask checkedRestore =
        () -> {
          if (!TreeState.of(cluster, directory).equals(state)) {
            throw new PosixException(Errno.ESTALE, directory + " has changed since the plan");
          }
          restore.run();
        };
    return new Change.Destructive(
        identity + state.text(),
        () -> preview("Restore " + directory + " to snapshot " + name + ".", directory, path),
        AutoSnapshots.Scope.exactly(directory, name),
        () -> replaceTree(directory, path, restore, checkedRestore));
  }

  private void createSnapshot(String directory, String name, long ttlSeconds) throws IOException {
    if (name.startsWith(AutoSnapshots.PREFIX)) {
      throw Arguments.invalid(
          "the prefix " + AutoSnapshots.PREFIX + " is reserved for automatic snapshots");
    }
    if (ttlSeconds == 0) {
      cluster.snapshots().create(directory, name);
    } else {
      cluster.snapshots().create(directory, name, Duration.ofSeconds(ttlSeconds));
    }
  }

  private ObjectNode createClone(Arguments arguments) throws IOException {
    String source = cluster.resolve(arguments.text("source"));
    String target = cluster.resolveEntry(arguments.text("target"));
    var _ = GitSource.requireWritesInside(cluster.client(), source);
    cluster.workspaces().create(source, target, Optional.empty());
    return Change.done();
  }

  private Change promote(Arguments arguments) throws IOException {
    String path = ownClone(arguments).path();
    Workspaces workspaces = cluster.workspaces();
    Workspaces.Origin origin =
        workspaces.origin(path).orElseThrow(() -> Arguments.invalid(path + " is not a clone"));
    String source = cluster.resolve(origin.source());
    cluster.client().access(source, SandstoreClient.WRITE);
    boolean merge = arguments.flag("merge");
    Optional<MergePlan> plan = merge ? cluster.plan(path, source) : Optional.empty();
    if (plan.isPresent()) {
      return merge(plan.get(), path, source);
    }
    // The cluster checks a source of any size again when it promotes.
    if (!merge
        && !origin.sourceVersion().isEmpty()
        && Attempts.get(() -> workspaces.version(source), Errno.E2BIG)
            .filter(version -> !version.equals(origin.sourceVersion()))
            .isPresent()) {
      throw new PosixException(
          Errno.ESTALE,
          source + " has changed since it was cloned: set merge to keep both sides' changes");
    }
    TreeState state = TreeState.of(cluster, path);
    WorkspaceService service = cluster.service();
    IoTask promotion =
        merge
            ? () ->
                recordUndo(
                    source,
                    service.merge(path, source, state.version(), Undo.Mode.SNAPSHOT).snapshot())
            : () ->
                recordUndo(
                    source,
                    service
                        .promote(path, source, false, state.version(), Undo.Mode.SNAPSHOT)
                        .snapshot());
    String summary =
        "Apply the changes to %s, and remove %s.%s"
            .formatted(
                source,
                path,
                merge ? " The list also has paths that only the source changed; those stay." : "");
    return new Change.Destructive(
        state.text() + snapshotsOf(path),
        () -> preview(summary, source, path),
        AutoSnapshots.Scope.exactly(source, ""),
        () -> replaceTree(source, path, promotion, promotion));
  }

  private Change merge(MergePlan plan, String clone, String source) throws IOException {
    String summary =
        plan.conflicts().isEmpty()
            ? "Merge the changes into %s, and remove %s.".formatted(source, clone)
            : "The merge into %s will fail: %d path(s) conflict. Change them in %s first."
                .formatted(source, plan.conflicts().size(), clone);
    IoTask merge =
        () -> recordUndo(source, cluster.service().merge(plan, 0, Undo.Mode.SNAPSHOT).snapshot());
    return new Change.Destructive(
        plan.version() + snapshotsOf(clone),
        () ->
            Change.summary(summary)
                .set("changes", PlanPages.page(plan, DiffTool.PREVIEW_ENTRIES, "")),
        AutoSnapshots.Scope.exactly(source, ""),
        () -> replaceTree(source, clone, merge, merge));
  }

  private void recordUndo(String source, Optional<String> snapshot) {
    snapshot.ifPresent(name -> snapshots.recordUndo(source, name));
  }

  private Change discard(Arguments arguments) throws IOException {
    Observed clone = ownClone(arguments);
    String path = clone.path();
    String summary =
        "Remove %s, a clone of %s, with its changes."
            .formatted(path, cluster.workspaces().source(path));
    return new Change.Destructive(
        clone.state(cluster) + snapshotsOf(path),
        () -> Change.summary(summary),
        AutoSnapshots.Scope.containing(path),
        () ->
            cluster
                .service()
                .discard(path, clone.stat().inode(), Undo.Mode.SNAPSHOT)
                .ifPresent(snapshots::recordUndo));
  }

  /** An agent that is confined to a workspace cannot end it, and needs to know who can. */
  private Observed ownClone(Arguments arguments) throws IOException {
    String path = cluster.resolve(arguments.text("path"));
    var _ = cluster.require(path);
    Optional<Observed> clone =
        cluster.isRoot(path)
            ? Optional.empty()
            : Attempts.get(() -> Observed.toChange(cluster, path), Errno.EACCES);
    return clone.orElseThrow(
        () ->
            new PosixException(
                Errno.EACCES,
                ("cannot promote or discard %s without write permission on %s: leave your"
                        + " changes in it, and ask its owner to review and merge them")
                    .formatted(path, ClusterPaths.absoluteParent(path))));
  }

  /** Identifies the named snapshots that are removed with a clone. Its version omits them. */
  private String snapshotsOf(String clone) throws IOException {
    List<String> all = new ArrayList<>();
    for (AutomaticSnapshots.Found found : snapshotsInside(clone)) {
      if (!SnapshotPurposes.isDisposable(found.snapshot())) {
        all.add(found.directory().path() + "/" + found.snapshot().getRoot());
      }
    }
    return ":" + all.hashCode();
  }

  private ObjectNode preview(String summary, String before, String now) throws IOException {
    return Change.summary(summary).set("changes", new DiffTool(cluster).preview(before, now));
  }

  /**
   * Runs an action. If automatic snapshots in removed subdirectories block it, deletes them and
   * runs the retry, which must check again that nothing has changed.
   */
  private void replaceTree(String directory, String replacement, IoTask action, IoTask retry)
      throws IOException {
    if (!Attempts.run(action, Errno.ENOTEMPTY)) {
      for (AutomaticSnapshots.Found found : snapshotsInside(directory)) {
        if (SnapshotPurposes.of(found.snapshot()) == AutoSnapshots.PURPOSE
            && cluster
                .find(found.directory().below(replacement))
                .filter(kept -> kept.stat().isDirectory())
                .isEmpty()) {
          snapshots.delete(
              new AutoSnapshots.Taken(
                  found.directory().below(directory), found.snapshot().getName()));
        }
      }
      retry.run();
    }
  }

  private List<AutomaticSnapshots.Found> snapshotsInside(String top) throws IOException {
    return new AutomaticSnapshots(cluster.client()).inside(top, cluster.require(top).stat());
  }
}
