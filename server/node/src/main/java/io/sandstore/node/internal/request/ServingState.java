package io.sandstore.node.internal.request;

import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.admission.Budget;
import io.sandstore.node.internal.eviction.Evictor;
import io.sandstore.node.internal.extent.ExtentRewriter;
import io.sandstore.node.internal.maintenance.FloorRaise;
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
      FloorRaise floor,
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

  /** Returns the parts at any feature level, or throws EAGAIN while this node has none. */
  public Parts joined() throws PosixException {
    return parts.orElseThrow(
        () -> new PosixException(Errno.EAGAIN, "this node is not in a cluster yet"));
  }

  /** As {@link #joined}, but also throws EAGAIN while the feature level is below the floor. */
  public Parts serving() throws PosixException {
    Parts joined = joined();
    Optional<String> why = joined.floor().whyNotServing();
    if (why.isPresent()) {
      throw new PosixException(Errno.EAGAIN, why.get());
    }
    return joined;
  }

  public boolean isServing() {
    return parts.filter(p -> p.floor().whyNotServing().isEmpty()).isPresent();
  }

  public boolean isResizable() {
    return isServing() && parts.orElseThrow().members().isResizable();
  }

  /** Returns the newest members in this node's log, committed or not. */
  public Configuration members() {
    return parts.map(p -> p.log().standing().members()).orElse(Configuration.getDefaultInstance());
  }
}
