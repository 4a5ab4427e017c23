package io.sandstore.client.internal.tree;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.RestoreSnapshot;
import java.io.IOException;

/** Returns a directory to a snapshot, under the same {@link Protection} as a delete. */
public final class SnapshotRestore {
  private final SandstoreClient client;
  private final MetadataClient metadata;
  private final Protection protection;

  public SnapshotRestore(SandstoreClient client, Protection protection) {
    this.client = client;
    this.metadata = client.parts().metadata();
    this.protection = protection;
  }

  public void run(String directory, String name) throws IOException {
    // The command reports a wrong name, which is no reason for a snapshot.
    if (new Snapshots(client)
        .listWithoutSizes(directory).stream().anyMatch(each -> each.name().equals(name))) {
      protection.before(directory, directory);
    }
    var op = RestoreSnapshot.newBuilder().setDirectory(location(directory)).setName(name);
    try {
      metadata.copyTree(Command.newBuilder().setRestoreSnapshot(op));
    } catch (PosixException e) {
      if (e.errno() != Errno.E2BIG || !client.parts().level().includes(ClusterLevel.RELEASE_0_4)) {
        throw e;
      }
      restoreInParts(op.setAfter(""));
    }
  }

  private void restoreInParts(RestoreSnapshot.Builder op) throws IOException {
    try {
      do {
        op.setAfter(
            metadata.copyTree(Command.newBuilder().setRestoreSnapshot(op)).getResumeAfter());
      } while (!op.getAfter().isEmpty());
    } catch (PosixException e) {
      throw op.getAfter().isEmpty()
          ? e
          : new PosixException(
              e.errno(),
              "%s; restored only the paths up to %s: run the restore again to complete it"
                  .formatted(e.getMessage(), op.getAfter()));
    }
  }
}
