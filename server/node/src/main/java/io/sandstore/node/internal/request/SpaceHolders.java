package io.sandstore.node.internal.request;

import io.sandstore.namespace.Namespace;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.GetHeldSpace;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.Query;
import io.sandstore.wire.TreeRecord;
import java.util.Optional;
import java.util.stream.Collectors;

/** Names the snapshots that hold space in ENOSPC errors, because deleting files may not help. */
final class SpaceHolders {
  private static final int NAMED_MAX = 3;

  private SpaceHolders() {}

  /** Uses the local state, and only the snapshots that the caller may list. */
  static PosixException explain(
      PosixException error, Namespace namespace, Optional<Credentials> caller) {
    if (error.errno() != Errno.ENOSPC) {
      return error;
    }
    Ask.Builder ask =
        Ask.newBuilder()
            .setQuery(Query.newBuilder().setGetHeldSpace(GetHeldSpace.getDefaultInstance()));
    caller.ifPresent(ask::setCredentials);
    HeldSpace held = namespace.ask(ask.build()).getHeldSpace();
    if (held.getBytes() == 0) {
      return error;
    }
    String largest =
        held.getLargestList().stream()
            .limit(NAMED_MAX)
            .map(SpaceHolders::describe)
            .collect(Collectors.joining(", "));
    return new PosixException(
        Errno.ENOSPC,
        "%s; %d snapshot(s) hold %d bytes of deleted or overwritten data, most of all %s"
            .formatted(error.getMessage(), held.getSnapshots(), held.getBytes(), largest));
  }

  private static String describe(TreeRecord snapshot) {
    return snapshot.getName() + " of " + snapshot.getSourcePath();
  }
}
