package io.sandstore.client.internal.tree;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Command;
import io.sandstore.wire.DeleteTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Unlink;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Deletes files and trees for every front end (decision 97). It checks a whole tree, applies the
 * {@link Protection}, and only then removes the tree.
 *
 * <p>The removal is one atomic command. If the cluster cannot afford that command, it is a {@link
 * SteppedDelete}. Symbolic links are not followed. Use one instance for one command of a user. Not
 * thread-safe.
 */
public final class TreeDelete {
  /** Receives the error of a path, whose message names it. Returns to continue with the others. */
  public interface Failures {
    void accept(PosixException cause) throws IOException;
  }

  /**
   * @param savedIn the top of the undo snapshot, or 0
   */
  private record Checked(NamedEntry entry, DeletionCheck check, long savedIn) {
    Checked withSnapshot(long root) {
      return new Checked(entry, check, root);
    }
  }

  /** With more trees in one directory, a snapshot of that replaces one of each. */
  private static final int SAVED_SEPARATELY_MAX = 8;

  private static final Failures STOP =
      cause -> {
        throw cause;
      };

  private final SandstoreClient client;
  private final ClientParts parts;
  private final Protection protection;

  public TreeDelete(SandstoreClient client) {
    this(client, new Protection(client));
  }

  public TreeDelete(SandstoreClient client, Protection protection) {
    this.client = client;
    this.parts = client.parts();
    this.protection = protection;
  }

  /**
   * Checks that a tree can be removed, and changes nothing.
   *
   * @return the number of automatic snapshots in it
   * @throws PosixException EACCES, EPERM or EROFS for an entry or snapshot that the caller may not
   *     remove; ENOTEMPTY for a named snapshot, or that of an unfinished backup
   */
  public int check(String path) throws IOException {
    return checked(NamedEntry.find(parts, path)).check.snapshots();
  }

  /** Removes a file or a tree; of the root, only its contents. Fails as {@link #check} does. */
  public void remove(String path) throws IOException {
    removeAll(List.of(path), true, STOP);
  }

  /**
   * Removes an entry that a walk has found, with its contents. The caller has applied {@link
   * Protection#before} to the top of the walk. The call can be repeated after a timeout.
   *
   * @param savedIn the result of that protection
   * @param steps receives the removal of anything but a directory; the caller flushes it
   */
  public void remove(NamedEntry entry, long savedIn, StepBatch steps, Failures failures)
      throws IOException {
    try {
      Checked checked = checked(entry).withSnapshot(savedIn);
      if (checked.check.scheduledTtlMs() != 0 && !protection.isLasting()) {
        var _ = protect(List.of(checked));
      }
      remove(checked, steps, failures);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        report(e, failures);
      }
    }
  }

  private void remove(Checked checked, StepBatch steps, Failures failures) throws IOException {
    NamedEntry entry = checked.entry;
    if (!entry.stat().isDirectory()) {
      steps.unlink(
          entry.parent(),
          entry.name(),
          entry.stat().inode(),
          checked.savedIn,
          cause -> retryIfReplaced(checked, cause, failures));
      return;
    }
    try {
      if (!checked.check.expendable() || checked.savedIn != 0 || protection.isWaived()) {
        removeTree(checked);
      } else if (!Attempts.run(() -> removeTree(checked), Errno.EEXIST)) {
        // Another client has filled the empty directory since the check.
        removeTree(checked.withSnapshot(protection.beforeRemoval(entry.path())));
      }
    } catch (PosixException e) {
      if (e.errno() == Errno.ESTALE
          && !Attempts.run(() -> client.lstat(entry.path()), Errno.ENOENT)) {
        throw entry.cannotRemove(new PosixException(Errno.ENOENT, "it has been removed already"));
      }
      throw entry.cannotRemove(e);
    }
    protection.reportDeleted(entry.path(), checked.check.snapshots());
  }

  private void removeTree(Checked checked) throws IOException {
    NamedEntry entry = checked.entry;
    if (!checked.check.byCluster() || !removeAtomically(checked)) {
      if (checked.check.snapshots() > 0) {
        new AutomaticSnapshots(client)
            .releaseInside(entry.path(), entry.stat(), protection.isWaived());
      }
      SteppedDelete.remove(parts, entry, checked.savedIn);
    }
  }

  /**
   * Removes several paths, the files in batches. All checks and snapshots precede the first
   * removal.
   *
   * @param recursive false rejects directories with EISDIR, and takes no snapshot
   */
  public void removeAll(List<String> paths, boolean recursive, Failures failures)
      throws IOException {
    Map<Long, List<Checked>> byParent = new LinkedHashMap<>();
    for (NamedEntry entry :
        NamedEntry.findAll(parts, distinctEntries(paths, recursive), e -> report(e, failures))) {
      try {
        if (!recursive && entry.stat().isDirectory()) {
          throw new PosixException(Errno.EISDIR, entry.path() + " is a directory; use -r");
        }
        Checked checked = checked(entry);
        byParent.computeIfAbsent(entry.parent(), _ -> new ArrayList<>()).add(checked);
      } catch (PosixException e) {
        report(e, failures);
      }
    }
    List<Checked> ready = new ArrayList<>();
    for (List<Checked> siblings : byParent.values()) {
      try {
        ready.addAll(recursive ? protect(siblings) : siblings);
      } catch (PosixException e) {
        report(e, failures);
      }
    }
    StepBatch steps = new StepBatch(parts);
    for (Checked checked : ready) {
      try {
        if (ready.size() == 1 && !checked.entry.stat().isDirectory()) {
          // Unlike a step, it is audited with its path.
          unlink(MetadataClient.location(checked.entry.path()), checked.savedIn);
        } else {
          remove(checked, steps, failures);
        }
      } catch (PosixException e) {
        report(e, failures);
      }
    }
    steps.flush();
  }

  private void unlink(Location name, long savedIn) throws IOException {
    Unlink.Builder op = Unlink.newBuilder().setLocation(name).setSavedIn(savedIn);
    parts.metadata().mutate(Command.newBuilder().setUnlink(op));
  }

  /** A step names an inode, but the user means whichever file has the name. */
  private void retryIfReplaced(Checked checked, PosixException cause, Failures failures)
      throws IOException {
    NamedEntry file = checked.entry;
    PosixException error = cause;
    if (cause.errno() == Errno.ESTALE) {
      try {
        unlink(MetadataClient.location(file.parent(), file.name()), checked.savedIn);
        return;
      } catch (PosixException e) {
        error = e;
      }
    }
    failures.accept(file.cannotRemove(error));
  }

  /** Drops duplicates, and for a recursive removal replaces the root with its entries. */
  private List<String> distinctEntries(List<String> paths, boolean recursive) throws IOException {
    Set<String> distinct = new LinkedHashSet<>(paths);
    if (recursive && distinct.remove("/")) {
      client.readdir("/").forEach(entry -> distinct.add("/" + entry.name()));
    }
    return List.copyOf(distinct);
  }

  /** An unreachable cluster would fail every further path as well, each after its own timeout. */
  private static void report(PosixException error, Failures failures) throws IOException {
    if (error.errno() == Errno.ETIMEDOUT) {
      throw error;
    }
    failures.accept(error);
  }

  private Checked checked(NamedEntry entry) throws IOException {
    try {
      DeletionCheck check = DeletionCheck.of(client, entry);
      if (check.scheduledTtlMs() != 0) {
        protection.requireNoDeletedTrees(entry);
      }
      return new Checked(entry, check, 0);
    } catch (PosixException e) {
      throw entry.cannotRemove(e);
    }
  }

  private List<Checked> protect(List<Checked> siblings) throws IOException {
    NamedEntry first = siblings.getFirst().entry;
    String subject = siblings.size() == 1 ? first.path() : first.directory();
    if (protection.isLasting()) {
      return save(siblings, subject);
    }
    long ttlMs = siblings.stream().mapToLong(each -> each.check.scheduledTtlMs()).max().orElse(0);

    var _ = protection.before(first.directory(), subject);
    if (ttlMs != 0) {
      protection.beforeScheduledTree(first.directory(), subject, Duration.ofMillis(ttlMs));
    }
    return siblings;
  }

  /** A single file is all that its removal names, so only a schedule asks for more. */
  private List<Checked> save(List<Checked> siblings, String subject) throws IOException {
    List<NamedEntry> entries =
        siblings.stream().filter(each -> !each.check.expendable()).map(Checked::entry).toList();
    boolean onlyTrees = entries.stream().allMatch(entry -> entry.stat().isDirectory());
    boolean separately = onlyTrees && entries.size() <= SAVED_SEPARATELY_MAX;
    long shared = 0;
    if (!separately
        && (siblings.size() > 1
            || !new Schedules(client).covering(entries.getFirst().directory()).isEmpty())) {
      shared = protection.before(entries.getFirst().directory(), subject);
    }
    List<Checked> saved = new ArrayList<>();
    for (Checked each : siblings) {
      if (each.check.expendable()) {
        saved.add(each);
      } else {
        saved.add(
            each.withSnapshot(separately ? protection.beforeRemoval(each.entry.path()) : shared));
      }
    }
    return saved;
  }

  /** Returns false, with nothing removed, if one command cannot remove the tree. */
  private boolean removeAtomically(Checked checked) throws IOException {
    DeleteTree.Builder op = checked.entry.toDeletion().toBuilder();
    op.setPurge(protection.isWaived() && protection.isLasting());
    if (checked.savedIn != 0 || (checked.check.expendable() && !protection.isWaived())) {
      op.setSavedIn(checked.savedIn);
    }
    Command.Builder command = Command.newBuilder().setDeleteTree(op);
    return Attempts.run(() -> parts.metadata().mutate(command), Errno.E2BIG, Errno.ENOSPC);
  }
}
