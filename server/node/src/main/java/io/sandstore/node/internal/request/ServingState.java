package io.sandstore.node.internal.request;

import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.admission.Budget;
import io.sandstore.node.internal.eviction.Evictor;
import io.sandstore.node.internal.extent.ExtentRewriter;
import io.sandstore.node.internal.maintenance.Housekeeping;
import io.sandstore.node.internal.maintenance.LevelRaise;
import io.sandstore.node.internal.membership.MemberChanges;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.CommandLog;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import java.util.Optional;

/** Publishes the parts that exist only once a listening node belongs to a cluster. Thread-safe. */
public final class ServingState {

  public record Parts(
      CommandLog log,
      Namespace namespace,
      BlockPlane blocks,
      Router router,
      FileRequests files,
      MemberChanges members,
      LevelRaise level,
      Evictor evictor,
      Housekeeping housekeeping,
      ExtentRewriter rewriter,
      Budget budget) {}

  private volatile Optional<Parts> parts = Optional.empty();

  public void publish(Parts started) {
    assert parts.isEmpty() : "a node starts once";
    parts = Optional.of(started);
  }

  public Optional<Parts> parts() {
    return parts;
  }

  public Parts serving() throws PosixException {
    return parts.orElseThrow(
        () -> new PosixException(Errno.EAGAIN, "this node is not in a cluster yet"));
  }

  public boolean isResizable() {
    return parts.filter(p -> p.members().isResizable()).isPresent();
  }

  /** Returns the newest members in this node's log, committed or not. */
  public Configuration members() {
    return parts.map(p -> p.log().standing().members()).orElse(Configuration.getDefaultInstance());
  }
}
