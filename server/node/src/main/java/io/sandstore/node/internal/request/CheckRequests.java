package io.sandstore.node.internal.request;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.internal.check.Scans;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.CheckNode;
import io.sandstore.wire.CheckNodeReply;
import io.sandstore.wire.CheckNodeReply.Replica;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.RaiseBlockFloor;
import java.io.IOException;
import java.time.Duration;
import java.util.OptionalLong;

/**
 * Executes a node's part of {@code fsck}, or passes it on, since a client may reach only one node.
 * Thread-safe.
 *
 * @param member this node's member ID
 */
record CheckRequests(
    Clock clock, long member, Cluster cluster, Namespace namespace, BlockPlane blocks) {
  private static final int BLOCKS_MAX = 4096;

  /** A request starts no further page or block after this time. */
  private static final Duration WORK_TIME = Duration.ofMillis(300);

  /** Less than a client waits for one node. */
  private static final Duration FORWARD_LIMIT = Duration.ofMillis(2500);

  CheckNodeReply handle(CheckNode request, Deadline deadline)
      throws IOException, InterruptedException {
    if (request.getBlocksCount() > BLOCKS_MAX) {
      throw new PosixException(
          Errno.EINVAL,
          "cannot check %d blocks in one request: the limit is %d"
              .formatted(request.getBlocksCount(), BLOCKS_MAX));
    }
    String node = request.getNode();
    if (!node.isEmpty() && !node.equals(cluster.self()) && !request.getForwarded()) {
      return forward(request, clock.deadline(deadline.leftAtMost(FORWARD_LIMIT)));
    }
    Deadline enough = clock.deadline(WORK_TIME);
    return switch (request.getAction()) {
      case SCAN ->
          namespace
              .scans()
              .advance(
                  request.getScan(),
                  Scans.PAGE_ROWS,
                  () -> !enough.passed(),
                  request.getDigestsAt());
      case END_SCAN -> {
        namespace.scans().end(request.getScan());
        yield CheckNodeReply.getDefaultInstance();
      }
      case MARK -> {
        // The floor starts at 1 and never falls. A full cluster accepts this command too.
        var unchanged = RaiseBlockFloor.newBuilder().setFloor(1);
        Responses.check(
            cluster.mutate(Command.newBuilder().setRaiseBlockFloor(unchanged).build(), deadline));
        yield CheckNodeReply.getDefaultInstance();
      }
      case FIND, READ -> checkReplicas(request, enough);
      case ACTION_UNKNOWN, UNRECOGNIZED ->
          throw new PosixException(Errno.EPROTO, "this release does not support this check");
    };
  }

  private CheckNodeReply forward(CheckNode request, Deadline limit) throws InterruptedException {
    Header.Builder forwarded =
        Header.newBuilder().setCheckNode(request.toBuilder().setForwarded(true));
    try (Frame response = cluster.peer(request.getNode()).call(forwarded, limit)) {
      return response.header().getCheckNodeReply();
    } catch (IOException e) {
      boolean older = e instanceof PosixException posix && posix.errno() == Errno.EPROTO;
      return CheckNodeReply.newBuilder()
          .setFailure(older ? "it runs an older release" : Failures.describe(e))
          .build();
    }
  }

  private CheckNodeReply checkReplicas(CheckNode request, Deadline enough) {
    CheckNodeReply.Builder reply = CheckNodeReply.newBuilder();
    for (long block : request.getBlocksList()) {
      reply.addReplicas(checkReplica(block, request.getAction() == CheckNode.Action.READ));
      if (enough.passed()) {
        break;
      }
    }
    int members = namespace.configuration().getMembersCount();
    return reply.setReplicasWanted(blocks.replicas(members)).build();
  }

  private Replica checkReplica(long block, boolean read) {
    boolean present = blocks.has(block);
    if (present && !read) {
      return Replica.INTACT;
    }
    if (!isHolder(block)) {
      return Replica.NOT_HOLDER;
    }
    Replica state = present ? Replica.CORRUPT : Replica.MISSING;
    try {
      if (blocks.verify(block, namespace.blockLength(block))) {
        return Replica.INTACT;
      }
    } catch (IOException e) {
      state = Replica.UNVERIFIED;
    }
    // The block may have been released or moved, and deleted, during the check.
    return isHolder(block) ? state : Replica.NOT_HOLDER;
  }

  private boolean isHolder(long block) {
    OptionalLong where = namespace.where(block);
    return where.isPresent()
        && blocks.whereabouts().holders(where.getAsLong(), namespace.configuration()).stream()
            .anyMatch(holder -> holder.getId() == member);
  }
}
