package io.sandstore.workspaces;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.merge.Landed;
import io.sandstore.client.internal.merge.Promoter;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.git.GitMerge;
import io.sandstore.workspaces.git.GitSource;
import io.sandstore.workspaces.git.GitWorkspace;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Clones, reviews, merges and discards, for the command line, the console, MCP and the gateway. Git
 * merges the repositories of a clone, and other files are merged by path. Thread-safe.
 */
public final class WorkspaceService {

  private final SandstoreClient client;
  private final Workspaces clones;
  private final Promoter promoter;
  private final LocalState.Finder localState;
  private final WorkspaceLifecycle lifecycle;

  /** For a server, which has no workspace mounted. */
  public WorkspaceService(SandstoreClient client) {
    this(client, _ -> LocalState.NONE, _ -> {});
  }

  /**
   * @param warnings is told of a user who cannot enter its new clone
   */
  public WorkspaceService(
      SandstoreClient client, LocalState.Finder localState, Consumer<String> warnings) {
    this.client = client;
    this.clones = new Workspaces(client);
    this.promoter = new Promoter(client, new GitMerge());
    this.localState = localState;
    this.lifecycle = new WorkspaceLifecycle(client, localState, warnings);
  }

  /** Returns the part that creates and lists workspaces with users and quotas. */
  public WorkspaceLifecycle lifecycle() {
    return lifecycle;
  }

  /**
   * Creates a plain clone. That of a repository keeps its base.
   *
   * @param owner of all copies; for root
   * @throws PosixException EINVAL if git would write outside the clone, as in a linked worktree
   */
  public void clone(String source, String target, Optional<Workspaces.Owner> owner)
      throws IOException {
    if (GitSource.requireWritesInside(client, source)) {
      clones.create(source, target, owner);
    } else if (owner.isPresent()) {
      clones.clone(source, target, owner.get().uid(), owner.get().gid());
    } else {
      clones.clone(source, target);
    }
  }

  /** See {@link Promoter#ownChanges}. */
  public MergePlan ownChanges(String workspace, String source) throws IOException {
    return promoter.ownChanges(workspace, source);
  }

  /** Computes what a merge would change, and changes nothing. */
  public MergePlan plan(String workspace, MergeOptions options) throws IOException {
    return plan(workspace, clones.source(workspace), options);
  }

  public MergePlan plan(String workspace, String source, MergeOptions options) throws IOException {
    return promoter.plan(workspace, source, options);
  }

  /** Like {@link #plan}, for code that merges or delivers the plan without a second one. */
  public void withPlan(String workspace, MergeOptions options, Promoter.PlanUser user)
      throws IOException {
    promoter.withPlan(workspace, clones.source(workspace), options, user);
  }

  /**
   * Applies exactly a plan or nothing, and removes the clone with what belonged to it.
   *
   * @param inode fail with ESTALE unless the clone is this directory; 0: any
   * @throws PosixException ESTALE if the plan has conflicts or is out of date; EAGAIN while a
   *     command runs in the workspace on this machine, or a killed one has left changes in its
   *     journal
   */
  public Landed merge(MergePlan plan, long inode, Undo.Mode mode) throws IOException {
    return land(plan.workspace(), () -> promoter.with(inode, mode).merge(plan));
  }

  /**
   * Merges without a plan, so ignored files land. See {@link Workspaces#merge(String, String,
   * Optional)}.
   */
  public Landed merge(String workspace, String source, Optional<String> version, Undo.Mode mode)
      throws IOException {
    return land(workspace, () -> promoter.with(0, mode).merge(workspace, source, version));
  }

  /**
   * Makes the source equal to the clone. See {@link Workspaces#promote(String, String, boolean,
   * Optional)}.
   */
  public Landed promote(
      String workspace, String source, boolean force, Optional<String> version, Undo.Mode mode)
      throws IOException {
    return land(
        workspace,
        () -> new Landed(promoter.with(0, mode).promote(workspace, source, force, version)));
  }

  private Landed land(String workspace, IoCall<Landed> promotion) throws IOException {
    try (LocalState local = localState.of(workspace)) {
      local.lockIfPresent();
      local.requireNothingPending();
      Landed landed = promotion.run();
      try {
        var _ = lifecycle.cleanUp(workspace, local);
      } catch (IOException e) {
        throw new IOException(
            "%s was merged, but not cleaned up: %s; merge or discard it again"
                .formatted(workspace, e.getMessage()),
            e);
      }
      return landed;
    }
  }

  /** Creates the branches of a plan in the source, and changes nothing else. */
  public void deliverBranches(MergePlan plan) throws IOException {
    if (plan.branches().isEmpty()) {
      throw new PosixException(
          Errno.EINVAL,
          "%s has no commit that a repository of %s lacks"
              .formatted(plan.workspace(), plan.source()));
    }
    promoter.deliverBranches(plan);
  }

  /**
   * Brings the source's new commits into a workspace.
   *
   * @throws PosixException EAGAIN as for a merge
   */
  public GitWorkspace.Update update(String workspace) throws IOException {
    try (LocalState local = localState.of(workspace)) {
      local.lockIfPresent();
      local.requireNothingPending();
      return new GitWorkspace(client, workspace, clones.source(workspace)).update();
    }
  }

  /**
   * Removes a clone unless it is gone, with its uncommitted changes and what belonged to it.
   *
   * @param inode as in {@link Workspaces#discard(String, long, Undo.Mode)}
   * @throws PosixException EAGAIN while a command runs in the workspace on this machine
   */
  public Optional<Undo> discard(String path, long inode, Undo.Mode mode) throws IOException {
    try (LocalState local = localState.of(path)) {
      local.lockIfPresent();
      Optional<Optional<Undo>> undo =
          Attempts.get(() -> clones.discard(path, inode, mode), Errno.ENOENT);
      boolean found = undo.isPresent();
      found |= local.dropPending();
      if (!lifecycle.cleanUp(path, local) && !found) {
        throw WorkspaceLifecycle.missing(WorkspaceNames.argument(path));
      }
      return undo.flatMap(each -> each);
    }
  }
}
