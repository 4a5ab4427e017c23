package io.sandstore.client;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.merge.Landed;
import io.sandstore.client.internal.merge.Promoter;
import io.sandstore.client.internal.merge.Repositories;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.SteppedCopy;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.Command;
import io.sandstore.wire.ContinueClone;
import io.sandstore.wire.DescribeTree;
import io.sandstore.wire.DiscardClone;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Query;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * Writable clones of directories, which can be compared with their source and then promoted or
 * discarded. A clone shares all blocks with its source.
 *
 * <p>A {@link #version}, and the changes of one promotion, may cover 100,000 entries and 64 MiB of
 * metadata, or a tenth of that in an in-memory cluster (E2BIG). The contents of directories that
 * are new in the clone do not count. Thread-safe.
 */
public final class Workspaces {
  /**
   * Describes a clone at the time of its creation.
   *
   * @param source the path of the cloned directory; for a snapshot, of the directory it was taken
   *     of
   * @param sourceVersion the {@link #version} of that directory; empty if it was too large to have
   *     one
   * @param files the number of files and directories, including the top one
   */
  public record Origin(
      String source, String sourceVersion, Instant created, long bytes, long files) {}

  /** A user and its group. */
  public record Owner(int uid, int gid) {}

  /**
   * The result of a merge.
   *
   * @param snapshot the name of the source's snapshot from just before, which undoes the merge;
   *     empty if none was wanted, or if a limit prevented it at feature level 12
   * @param workspace brings back the clone, if it had files that were ignored, combined or
   *     overruled
   */
  public record Merged(
      Optional<String> snapshot, List<MergePlan.Branch> branches, Optional<Undo> workspace) {
    public Merged(Optional<String> snapshot, List<MergePlan.Branch> branches) {
      this(snapshot, branches, Optional.empty());
    }

    private Merged(Landed landed) {
      this(landed.snapshot(), landed.branches(), landed.workspace());
    }
  }

  private final SandstoreClient client;
  private final MetadataClient metadata;

  public Workspaces(SandstoreClient client) {
    this.client = client;
    this.metadata = client.metadata();
  }

  /**
   * Copies a directory or snapshot atomically. The caller must be able to read all of it, and owns
   * the copies. Root preserves the owners. Snapshots, quotas and the extended attributes of the top
   * directory are not copied.
   *
   * <p>The tree may have any size. A large one is copied in many commands, as it was when the call
   * began, and appears with the last one.
   *
   * @throws PosixException EEXIST if the target exists; EDQUOT if the copy exceeds a quota
   */
  public void clone(String source, String target) throws IOException {
    create(cloneOf(source, target));
  }

  /** Creates a clone that belongs to another user. For root. */
  public void clone(String source, String target, int uid, int gid) throws IOException {
    create(cloneOf(source, target).setUid(uid).setGid(gid));
  }

  /**
   * Creates a clone that keeps the old contents of the files that it changes, so that a merge can
   * combine two edits of one file. That base counts toward no quota.
   *
   * @param owner of all copies; for root
   */
  public void create(String source, String target, Optional<Owner> owner) throws IOException {
    CloneTree.Builder op = cloneOf(source, target);
    owner.ifPresent(ids -> op.setUid(ids.uid()).setGid(ids.gid()));
    create(op.setKeepBase(true));
  }

  private Promoter promoter() {
    return new Promoter(client, Repositories.REFUSED);
  }

  private void create(CloneTree.Builder op) throws IOException {
    long root =
        metadata.copyTree(Command.newBuilder().setCloneTree(op.setInSteps(true))).getValue();
    if (root != 0) {
      var last = ContinueClone.newBuilder().setRoot(root).setTarget(op.getTarget());
      var _ = SteppedCopy.complete(metadata, root, () -> SteppedCopy.proceed(metadata, last));
    }
  }

  private static CloneTree.Builder cloneOf(String source, String target) {
    return CloneTree.newBuilder().setSource(location(source)).setTarget(location(target));
  }

  /** Returns the origin of a clone, or empty for any other directory. */
  public Optional<Origin> origin(String workspace) throws IOException {
    return cloneAt(workspace, true)
        .map(
            tree ->
                new Origin(
                    tree.getSourcePath(),
                    hex(tree.getSourceVersion()),
                    Instant.ofEpochMilli(tree.getCreatedMs()),
                    tree.getBytes(),
                    tree.getFiles()));
  }

  /**
   * Returns the current path of a clone's source, also after a rename.
   *
   * @throws PosixException EINVAL if the directory is not a clone; ESTALE if the source was deleted
   *     or cannot be found
   */
  public String source(String workspace) throws IOException {
    TreeRecord clone =
        cloneAt(workspace, false)
            .orElseThrow(() -> new PosixException(Errno.EINVAL, workspace + " is not a clone"));
    String source = clone.getSourcePath();
    if (Attempts.get(() -> client.stat(source), Errno.ENOENT, Errno.ENOTDIR)
        .filter(found -> found.inode() == clone.getSource())
        .isEmpty()) {
      throw new PosixException(
          Errno.ESTALE,
          "%s is no longer the directory that was cloned, which was deleted or moved out of reach: copy what you need from %s"
              .formatted(source, workspace));
    }
    return source;
  }

  private Optional<TreeRecord> cloneAt(String workspace, boolean sourceVersion) throws IOException {
    return describe(workspace, DescribeTree.newBuilder().setWithoutSourceVersion(!sourceVersion))
        .getTreesList()
        .stream()
        .filter(copy -> copy.getName().isEmpty())
        .findFirst();
  }

  /**
   * Returns a string that changes whenever a name, a file's contents or a permission below the
   * directory changes. Taking a snapshot does not change it.
   */
  public String version(String directory) throws IOException {
    return hex(describe(directory, DescribeTree.newBuilder().setVersion(true)).getValue());
  }

  private Answer describe(String directory, DescribeTree.Builder op) throws IOException {
    return metadata.query(Query.newBuilder().setDescribeTree(op.setDirectory(location(directory))));
  }

  private static String hex(ByteString bytes) {
    return HexFormat.of().formatHex(bytes.toByteArray());
  }

  /** Returns all differences between two directories of any size. See {@link TreeDiff}. */
  public List<TreeDiff.Entry> diff(String before, String now) throws IOException {
    List<TreeDiff.Entry> all = new ArrayList<>();
    TreeDiff diff = new TreeDiff(client, before, now, "");
    while (diff.hasMore()) {
      all.addAll(diff.nextPage());
    }
    return all;
  }

  /**
   * Atomically applies a clone's changes to its source, and removes the clone. Unchanged files and
   * directories of the source keep their inodes, owners, quotas and grants. The caller needs the
   * permissions for each change. The source gets a snapshot {@code before-promote-NUMBER} in the
   * same step, as in every merge.
   *
   * @throws PosixException ESTALE if the source has changed since the clone was created; EPERM if a
   *     directory with a grant or quota would be moved or removed; EINVAL if the clone has changed
   *     the hooks or the configuration of a git repository
   */
  public void promote(String workspace) throws IOException {
    promote(workspace, source(workspace), false, Optional.empty());
  }

  /**
   * Like {@link #promote(String)}, with options.
   *
   * @param source the current path of the source; EINVAL if that is another directory
   * @param force overwrite the changes made to the source, as {@link #forcePromote} does
   * @param version fail with ESTALE unless the clone has this {@link #version}, or the one that
   *     {@code sandstore diff} has printed
   */
  public void promote(String workspace, String source, boolean force, Optional<String> version)
      throws IOException {
    var _ = promoter().promote(workspace, source, force, version);
  }

  /**
   * Atomically applies only the clone's own changes to its source, and removes the clone. Changes
   * that others made to the source stay. This applies a {@link #plan}, and plans again if another
   * merge lands first.
   *
   * @param version fail with ESTALE unless the clone has this {@link #version}, or its plan has
   * @throws PosixException ESTALE, listing the paths, if there are conflicts; nothing is changed
   *     then; EINVAL for a git repository, which {@code sandstore workspace merge} merges
   */
  public void merge(String workspace, String source, Optional<String> version) throws IOException {
    var _ = promoter().merge(workspace, source, version);
  }

  /**
   * Computes what merging a clone into its source would change. Changes nothing. See
   * docs/reference/merging.md.
   *
   * @throws PosixException EINVAL for a git repository, or a resolution of a path without a
   *     conflict; E2BIG above 300,000 changed paths, or 100,000 in one new directory that lands;
   *     EPROTO for a clone that was created below feature level 11
   */
  public MergePlan plan(String workspace, MergeOptions options) throws IOException {
    return plan(workspace, source(workspace), options);
  }

  /** Like {@link #plan(String, MergeOptions)}, given the current path of the source. */
  public MergePlan plan(String workspace, String source, MergeOptions options) throws IOException {
    return promoter().plan(workspace, source, options);
  }

  /**
   * Atomically applies a result of {@link #plan}, and removes the clone.
   *
   * @throws PosixException ESTALE if the plan has conflicts, or a new plan would have another
   *     version; no file is changed then
   */
  public Merged merge(MergePlan plan) throws IOException {
    return new Merged(promoter().merge(plan));
  }

  /** From feature level 13, the command checks this again. */
  private void requireInode(String workspace, long inode) throws IOException {
    if (inode != 0 && client.lstat(workspace).inode() != inode) {
      throw new PosixException(
          Errno.ESTALE,
          workspace + " is another clone than the expected one: it was created again");
    }
  }

  /**
   * Takes a snapshot of the source, which expires after seven days, and promotes the clone over any
   * changes. Either both happen or neither.
   *
   * @return the name of the snapshot
   */
  public Optional<String> forcePromote(String workspace, String source, Optional<String> version)
      throws IOException {
    return promoter().promote(workspace, source, true, version);
  }

  /**
   * Removes a clone of any size, after saving it in a snapshot. Its snapshots move to its parent.
   * This is atomic, except for a clone that one command cannot check: above 500,000 entries in
   * directories with subdirectories, unless the caller is root.
   *
   * @throws PosixException EINVAL if the directory is not a clone
   */
  public void discard(String workspace) throws IOException {
    var _ = discard(workspace, 0, Undo.Mode.SNAPSHOT);
  }

  /**
   * As {@link #discard(String)}.
   *
   * @param inode fail with ESTALE unless the clone is this directory, and not a later one of the
   *     same name; 0: any
   * @return the way back, which restores the files as a plain directory; empty if none was wanted,
   *     and below feature level 13
   */
  public Optional<Undo> discard(String workspace, long inode, Undo.Mode mode) throws IOException {
    requireInode(workspace, inode);
    DiscardClone.Builder op = DiscardClone.newBuilder().setWorkspace(location(workspace));
    boolean lasting = client.level.includes(ClusterLevel.RELEASE_0_6);
    if (lasting) {
      // The snapshot must be of the clone that is removed.
      long top = inode != 0 ? inode : client.lstat(workspace).inode();
      op.setInode(top).setPurge(mode == Undo.Mode.NO_SNAPSHOT);
    }
    Protection protection = new Protection(client, lasting ? mode : Undo.Mode.NO_SNAPSHOT);
    Protection.Removal discard =
        savedIn -> metadata.mutate(Command.newBuilder().setDiscardClone(op.setSavedIn(savedIn)));
    if (!Attempts.run(() -> protection.aroundRemoval(workspace, discard), Errno.E2BIG)) {
      new TreeDelete(client, protection).remove(workspace);
    }
    return protection.undos().stream().findFirst();
  }
}
