package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/** Runs the tools that can destroy data in two calls, plan and apply. Runs one call at a time. */
final class Planner {
  private static final int WAIT_SECONDS = 30;

  interface Proposal {
    Change of(Arguments arguments) throws IOException;
  }

  private final ReentrantLock lock = new ReentrantLock(true);
  private final Cluster cluster;
  private final PlanTokens tokens;
  private final AutoSnapshots snapshots;

  Planner(Cluster cluster, PlanTokens tokens, AutoSnapshots snapshots) {
    this.cluster = cluster;
    this.tokens = tokens;
    this.snapshots = snapshots;
  }

  Tool tool(String name, String description, Proposal proposal, Parameter... parameters) {
    List<Parameter> all = new ArrayList<>(List.of(parameters));
    all.add(
        Parameter.text(
                "token", "Omit at first. To apply a returned plan, repeat the call with its token")
            .optional());
    return new Tool(
        name, description, Tool.Effect.DESTROYS, all, arguments -> run(name, proposal, arguments));
  }

  private ObjectNode run(String tool, Proposal proposal, Arguments arguments) throws IOException {
    String call = tool + " " + arguments.digest();
    String token = arguments.text("token");
    acquire();
    try {
      return token.isEmpty()
          ? plan(call, proposal.of(arguments))
          : apply(tokens.redeem(token, call), proposal, arguments);
    } finally {
      lock.unlock();
    }
  }

  private void acquire() throws IOException {
    try {
      if (!lock.tryLock(WAIT_SECONDS, TimeUnit.SECONDS)) {
        throw new PosixException(
            Errno.EAGAIN,
            "other changes are still running after " + WAIT_SECONDS + " s: repeat this call");
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the server is stopping");
    }
  }

  private ObjectNode plan(String call, Change change) throws IOException {
    return switch (change) {
      case Change.Additive(IoTask action) -> {
        action.run();
        yield Change.done();
      }
      case Change.Destructive destructive -> {
        ObjectNode result = Json.object().put("status", "planned");
        result.setAll(destructive.preview().run());
        yield result
            .put("token", tokens.issue(call, stateOf(destructive)))
            .put("expires_in_seconds", tokens.ttl().toSeconds())
            .put("next", "Nothing has changed yet. To apply, repeat the call with this token.");
      }
    };
  }

  private ObjectNode apply(String state, Proposal proposal, Arguments arguments)
      throws IOException {
    Change.Destructive change = requireState(state, proposal.of(arguments));
    if (change.scope().isEmpty()) {
      change.action().run();
      return Change.done();
    }
    // The second check shows that the snapshot holds the planned state.
    AutoSnapshots.Taken taken =
        snapshots.around(
            change.scope().get(), () -> requireState(state, proposal.of(arguments)).action().run());
    ObjectNode result = Change.done();
    result.putObject("snapshot").put("path", taken.directory()).put("name", taken.name());
    snapshots
        .undo()
        .ifPresent(
            undo ->
                result.putObject("undo").put("path", undo.directory()).put("name", undo.name()));
    return result;
  }

  /** Includes the cluster, because inode numbers and versions repeat in its replacement. */
  private String stateOf(Change.Destructive change) throws IOException {
    return cluster.client().clusterId() + " " + change.state();
  }

  private Change.Destructive requireState(String state, Change change) throws IOException {
    if (change instanceof Change.Destructive destructive && stateOf(destructive).equals(state)) {
      return destructive;
    }
    throw new PosixException(
        Errno.ESTALE,
        "the files have changed since the plan: call again without the token for a new plan");
  }
}
