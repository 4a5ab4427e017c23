package io.sandstore.client.internal.tree;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RestoreSnapshot;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Restores a snapshot, or the deleted entries of one, on the server. For one operation. */
public final class SnapshotRestore {
  private static final Duration PAUSE = Duration.ofSeconds(1);

  /** A tree whose deletion has not advanced for this many pauses is copied. */
  private static final int PAUSES_MAX = 120;

  /** Deleted files release their heap after a grace period, by default of 30 seconds. */
  private static final int MEMORY_PAUSES_MAX = 40;

  private static final Duration OUTAGE_LIMIT = Duration.ofMinutes(10);

  private final SandstoreClient client;
  private final MetadataClient metadata;
  private final Consumer<String> notices;

  /** Gets the time of the snapshot that a command has taken first. */
  private Consumer<Instant> saved = _ -> {};

  public SnapshotRestore(SandstoreClient client) {
    this(client, _ -> {});
  }

  /**
   * @param notices gets a sentence for the user when a long wait starts
   */
  public SnapshotRestore(SandstoreClient client, Consumer<String> notices) {
    this.client = client;
    this.notices = notices;
    this.metadata = client.parts().metadata();
  }

  /**
   * Adds the entries that are missing on and below a path. Replaces nothing.
   *
   * @param path relative to the snapshot's top; empty for all of it
   */
  public void undelete(String directory, String name, String path) throws IOException {
    restoreInParts(request(directory, name).setUndelete(path));
  }

  /** Returns a directory to a snapshot, after saving its present state. */
  public void run(String directory, String name, Protection protection) throws IOException {
    Optional<String> replaced = replacedDirectory(directory, name);
    RestoreSnapshot.Builder op = request(directory, name);
    if (replaced.isPresent() && !protection.isLasting()) {
      try {
        var _ = protection.before(directory, directory);
      } catch (PosixException e) {
        throw warnedIfFull(e, name);
      }
    } else if (replaced.isPresent() && !protection.isWaived()) {
      String saveAs =
          SnapshotPurposes.prefix(SnapshotPurpose.BEFORE_RESTORE)
              + new AutomaticSnapshots(client).newSuffix();
      op.setSaveAs(saveAs);
      saved =
          time -> protection.report(new Undo(replaced.get(), saveAs, replaced.get(), time, false));
    }
    try {
      restore(op);
    } catch (PosixException e) {
      if (!op.getSaveAs().isEmpty()) {
        throw Protection.withWaiver(e);
      }
      List<Undo> undos = protection.undos();
      throw undos.isEmpty()
          ? e
          : extended(e, "to return to the previous state: " + undos.getLast().command());
    }
  }

  /** Returns empty for a wrong name, which the command reports. Creates missing parents. */
  private Optional<String> replacedDirectory(String directory, String name) throws IOException {
    Optional<String> removed =
        new AutomaticSnapshots(client).find(directory, name).map(TreeRecord::getRemovedPath);
    if (removed.isEmpty() || removed.get().isEmpty()) {
      return removed.map(_ -> directory);
    }
    String path = directory + (directory.endsWith("/") ? "" : "/") + removed.get();
    if (removed.get().contains("/")) {
      client.access(directory + "/.snapshots/" + name, SandstoreClient.READ);
      client.mkdirs(ClusterPaths.absoluteParent(path), 0700); // Their former modes are unknown.
    }
    return Optional.of(path);
  }

  private void restore(RestoreSnapshot.Builder op) throws IOException {
    try {
      var _ = send(op);
    } catch (PosixException e) {
      // Each part frees the saved rows that it revives, so parts may fit where the whole does not.
      if (e.errno() != Errno.E2BIG && !lacksMemory(e)) {
        throw explained(e, op);
      }
      restoreInParts(op);
    }
  }

  private RestoreSnapshot.Builder request(String directory, String name) throws IOException {
    return RestoreSnapshot.newBuilder()
        .setDirectory(location(directory))
        .setName(name)
        .setAwaitDeletion(true);
  }

  private void restoreInParts(RestoreSnapshot.Builder op) throws IOException {
    // Only an undelete waits. A restore would discard what others have written during the outage.
    Outages outages = new Outages(client, op.hasUndelete() ? OUTAGE_LIMIT : Duration.ZERO, notices);
    KeptPaths kept = new KeptPaths();
    op.setAfter("");
    try {
      do {
        Outcome part = outages.get(() -> sendPart(op));
        part.getKeptList().forEach(kept::add);
        op.setAfter(part.getResumeAfter());
      } while (!op.getAfter().isEmpty());
    } catch (PosixException e) {
      throw explained(e, op);
    }
    kept.requireNone("restored");
  }

  private Outcome sendPart(RestoreSnapshot.Builder op) throws IOException {
    for (int pauses = 0; ; pauses++) {
      try {
        return send(op);
      } catch (PosixException e) {
        if (!lacksMemory(e) || pauses == MEMORY_PAUSES_MAX) {
          throw e;
        }
        Waits.sleep(client.parts().host().clock(), PAUSE);
      }
    }
  }

  private Outcome send(RestoreSnapshot.Builder op) throws IOException {
    long position = 0;
    int pauses = 0;
    while (true) {
      Outcome outcome = metadata.copyTree(Command.newBuilder().setRestoreSnapshot(op));
      if (!outcome.getPostponed()) {
        if (!op.getSaveAs().isEmpty()) {
          // Only the first part saves. A further snapshot might not fit into the heap.
          op.clearSaveAs().setSavedIn(outcome.getAttributes().getInode());
        }
        if (outcome.hasAttributes()) {
          saved.accept(Instant.ofEpochMilli(outcome.getValue()));
        }
        return outcome;
      }
      if (pauses == 0) {
        notices.accept("waiting for the background deletion of the tree; open files slow it down");
      }
      pauses = outcome.getValue() == position ? pauses + 1 : 1;
      position = outcome.getValue();
      Waits.sleep(client.parts().host().clock(), PAUSE);
      op.setAwaitDeletion(pauses < PAUSES_MAX);
    }
  }

  private static boolean lacksMemory(PosixException e) {
    return e.errno() == Errno.ENOSPC
        && String.valueOf(e.getMessage()).contains("not enough memory");
  }

  /** Corrects a full cluster's advice to delete snapshots. Returns other errors as they are. */
  public static PosixException sparing(PosixException e, String snapshot) {
    if (!lacksMemory(e)) {
      return warnedIfFull(e, snapshot);
    }
    return new PosixException(
        e.errno(),
        "not enough memory to restore snapshot %s: keep it, because it may hold the only copy; delete other files, or give the nodes a larger heap"
            .formatted(snapshot));
  }

  private static PosixException warnedIfFull(PosixException e, String snapshot) {
    return e.errno() == Errno.ENOSPC
        ? extended(e, "keep snapshot %s, because it may hold the only copy".formatted(snapshot))
        : e;
  }

  /** Adds the progress and the remedy. */
  private static PosixException explained(PosixException e, RestoreSnapshot.Builder op) {
    PosixException error = sparing(e, op.getName());
    if (op.getAfter().isEmpty() && e.errno() != Errno.ETIMEDOUT) {
      return error;
    }
    String progress =
        op.getAfter().isEmpty()
            ? "some or all paths may have been restored"
            : "restored only the paths up to " + op.getAfter();
    return extended(error, progress + ": run the restore again to complete it");
  }

  private static PosixException extended(PosixException e, String more) {
    PosixException extended = new PosixException(e.errno(), e.getMessage() + "; " + more);
    extended.initCause(e.getCause());
    return extended;
  }
}
