package io.sandstore.client.internal.tree;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RestoreSnapshot;
import java.io.IOException;
import java.time.Duration;

/** Restores a snapshot, or the deleted entries of one, on the server. For one operation. */
public final class SnapshotRestore {
  private static final Duration PAUSE = Duration.ofSeconds(1);

  /** An open file can stall the deletion of a tree. After this many pauses, the tree is copied. */
  private static final int PAUSES_MAX = 120;

  /** Deleted files release their heap after a grace period, by default of 30 seconds. */
  private static final int MEMORY_PAUSES_MAX = 40;

  private final SandstoreClient client;
  private final MetadataClient metadata;
  private int pauses;
  private int memoryPauses;

  public SnapshotRestore(SandstoreClient client) {
    this.client = client;
    this.metadata = client.parts().metadata();
  }

  /** Returns true if the cluster's feature level allows {@link #undelete}. */
  public boolean canUndelete() throws IOException {
    return client.parts().level().includes(ClusterLevel.RELEASE_0_5);
  }

  /**
   * Adds the entries that are missing on and below a path. Replaces nothing.
   *
   * @param path relative to the directory; empty for all of it
   */
  public void undelete(String directory, String name, String path) throws IOException {
    restoreInParts(request(directory, name).setUndelete(path));
  }

  /** Returns a directory to a snapshot, under the same protection as a delete. */
  public void run(String directory, String name, Protection protection) throws IOException {
    // The command reports a wrong name, which is no reason for a snapshot.
    if (new Snapshots(client)
        .listWithoutSizes(directory).stream().anyMatch(each -> each.name().equals(name))) {
      protection.before(directory, directory);
    }
    RestoreSnapshot.Builder op = request(directory, name);
    try {
      var _ = send(op);
    } catch (PosixException e) {
      // Each part frees the saved rows that it revives, so parts may fit where the whole does not.
      boolean inParts =
          e.errno() == Errno.E2BIG
              ? client.parts().level().includes(ClusterLevel.RELEASE_0_4)
              : lacksMemory(e) && canUndelete();
      if (!inParts) {
        throw explained(e, op);
      }
      restoreInParts(op);
    }
  }

  private RestoreSnapshot.Builder request(String directory, String name) throws IOException {
    return RestoreSnapshot.newBuilder()
        .setDirectory(location(directory))
        .setName(name)
        .setAwaitDeletion(canUndelete());
  }

  private void restoreInParts(RestoreSnapshot.Builder op) throws IOException {
    op.setAfter("");
    try {
      do {
        op.setAfter(sendPart(op).getResumeAfter());
      } while (!op.getAfter().isEmpty());
    } catch (PosixException e) {
      throw explained(e, op);
    }
  }

  private Outcome sendPart(RestoreSnapshot.Builder op) throws IOException {
    while (true) {
      try {
        return send(op);
      } catch (PosixException e) {
        if (!lacksMemory(e) || !canUndelete() || ++memoryPauses > MEMORY_PAUSES_MAX) {
          throw e;
        }
        Waits.sleep(client.parts().host().clock(), PAUSE);
      }
    }
  }

  private Outcome send(RestoreSnapshot.Builder op) throws IOException {
    while (true) {
      Outcome outcome = metadata.copyTree(Command.newBuilder().setRestoreSnapshot(op));
      if (!outcome.getPostponed()) {
        return outcome;
      }
      Waits.sleep(client.parts().host().clock(), PAUSE);
      op.setAwaitDeletion(++pauses < PAUSES_MAX);
    }
  }

  private static boolean lacksMemory(PosixException e) {
    return e.errno() == Errno.ENOSPC
        && String.valueOf(e.getMessage()).contains("not enough memory");
  }

  /** Adds the progress, and replaces the cluster's general advice to delete snapshots. */
  private static PosixException explained(PosixException e, RestoreSnapshot.Builder op) {
    if (!lacksMemory(e) && op.getAfter().isEmpty()) {
      return e;
    }
    String message = String.valueOf(e.getMessage());
    if (lacksMemory(e)) {
      message =
          "not enough memory to restore snapshot %s: keep it, because it may hold the only copy; delete other files, or give the nodes a larger heap"
              .formatted(op.getName());
    }
    if (!op.getAfter().isEmpty()) {
      message +=
          "; restored only the paths up to %s: run the restore again to complete it"
              .formatted(op.getAfter());
    }
    return new PosixException(e.errno(), message);
  }
}
