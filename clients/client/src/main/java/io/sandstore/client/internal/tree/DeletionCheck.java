package io.sandstore.client.internal.tree;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.CheckedDeletion;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;

/**
 * The result of checking that a tree can be removed.
 *
 * @param snapshots the number of automatic snapshots in it
 * @param scheduledTtlMs the longest remaining lifetime of one that serves undelete; 0 if there is
 *     none
 * @param byCluster one query sufficed, so one command may suffice for the removal
 * @param expendable the directory is empty or a cache, and so needs no snapshot
 */
public record DeletionCheck(
    int snapshots, long scheduledTtlMs, boolean byCluster, boolean expendable) {

  public static DeletionCheck of(SandstoreClient client, NamedEntry entry) throws IOException {
    if (!entry.stat().isDirectory()) {
      return new DeletionCheck(0, 0, false, false); // A single unlink cannot stop halfway.
    }
    if (Set.of("", ".", "..").contains(entry.name())) {
      throw new PosixException(Errno.EINVAL, "the path must end with the name of the directory");
    }
    ClientParts parts = client.parts();
    Query.Builder query = Query.newBuilder().setCheckDeletion(entry.toDeletion());
    Optional<CheckedDeletion> answer =
        Attempts.get(() -> parts.metadata().query(query).getDeletion(), Errno.E2BIG);
    CheckedDeletion found =
        answer.isPresent() ? answer.get() : new WalkedCheck(client, entry).run();
    return new DeletionCheck(
        found.getSnapshots(), found.getScheduledTtlMs(), answer.isPresent(), found.getExpendable());
  }
}
