package io.sandstore.node.internal.request;

import com.google.protobuf.ByteString;
import io.sandstore.host.Deadline;
import io.sandstore.node.internal.auth.Login.Principal;
import io.sandstore.node.internal.disk.DiskCommands.Holdings;
import io.sandstore.node.internal.disk.Storage;
import io.sandstore.node.internal.membership.DrainRules;
import io.sandstore.node.internal.membership.Founding;
import io.sandstore.node.internal.membership.MemberChanges;
import io.sandstore.node.internal.peer.QueuedTraffic;
import io.sandstore.replication.Configurations;
import io.sandstore.rpc.Payloads;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.ChangeDisk;
import io.sandstore.wire.Done;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;

/** Routes each authorized request to the code that executes it. Thread-safe. */
public record RequestDispatcher(
    ServingState node,
    Handshake handshake,
    Founding founding,
    QueuedTraffic traffic,
    Doors doors,
    Storage storage,
    StatusRequests status) {

  /** Responds with the status of this node, or of all nodes that respond before the deadline. */
  @FunctionalInterface
  public interface StatusRequests {
    Header.Builder respond(StatusRequest request, Deadline deadline)
        throws IOException, InterruptedException;
  }

  /** Delays a poll for a lock and returns true, or returns false for any other request. */
  boolean awaitLock(Header request, Deadline deadline) throws PosixException, InterruptedException {
    return request.hasAsk() && files().awaitLock(request.getAsk(), deadline);
  }

  /** Passes another node's message to the log, if this node has one yet. */
  void receive(String from, ByteString message, Runnable handOff) {
    traffic.heard(from);
    node.parts().ifPresent(parts -> parts.log().receiveInline(from, message, handOff));
  }

  /**
   * Executes a request that {@code Permissions} has allowed for this principal. Below the floor of
   * the feature level, a node only replicates, reports its status and lets the level rise.
   */
  Reply dispatch(Principal principal, Header request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    return switch (request.getBodyCase()) {
      case MUTATE -> {
        boolean raises = request.getMutate().getCommand().hasRaiseLevel();
        yield (raises ? node.joined().files() : files())
            .mutate(principal, request.getMutate(), deadline);
      }
      case ASK -> files().query(principal, request.getAsk(), deadline);
      case WRITE_BLOCK -> files().writeBlock(principal, request, payload, deadline);
      case READ_BLOCK -> {
        boolean replicates = request.getReadBlock().getLocal();
        yield (replicates ? node.joined().files() : files())
            .readBlock(principal, request.getReadBlock(), deadline);
      }
      case READ_RANGES -> files().readRanges(principal, request.getReadRanges(), deadline);
      case CHECK_NODE ->
          Reply.of(
              Header.newBuilder()
                  .setCheckNodeReply(checks().handle(request.getCheckNode(), deadline)));
      case STATUS_REQUEST -> Reply.of(status.respond(request.getStatusRequest(), deadline));
      case BLOCK_CALL ->
          Reply.of(
              Header.newBuilder()
                  .setBlockCall(
                      node.joined()
                          .blocks()
                          .handle(request.getBlockCall(), payload, Payloads.sums(request))));
      case LOG_CALL ->
          Reply.of(
              Header.newBuilder()
                  .setLogCall(node.joined().log().handle(request.getLogCall(), payload)));
      case PROBE -> probe(request.getProbe().getMemberId());
      case ADOPT -> {
        founding.adopt(request.getAdopt());
        yield done();
      }
      case JOIN -> {
        MemberChanges.requireOwnName(principal.caller(), request.getJoin());
        node.serving().members().join(request.getJoin(), deadline);
        yield done();
      }
      case STEP_ASIDE -> {
        node.joined().members().transferPrimary(request.getStepAside().getTo(), deadline);
        yield done();
      }
      case BEGIN_ANEW -> {
        founding.beginAnew();
        yield done();
      }
      case FINALIZE_UPGRADE -> {
        int level = node.joined().level().raiseNow(deadline);
        yield Reply.of(Header.newBuilder().setOutcome(Outcome.newBuilder().setValue(level)));
      }
      case CHANGE_MEMBERS -> {
        node.serving().members().changeMembers(request.getChangeMembers(), deadline);
        yield done();
      }
      case CHANGE_DISK -> {
        changeDisk(request.getChangeDisk(), deadline);
        yield done();
      }
      case CACHE_USE -> {
        node.serving().evictor().uses().heard(request.getCacheUse());
        yield done();
      }
      case MAKE_ROOM -> {
        node.serving().evictor().makeRoom(Duration.ofMillis(request.getMakeRoom().getAttemptMs()));
        yield done();
      }
      case KEEP_LEASES ->
          Reply.of(node.serving().router().renew(request.getKeepLeases().getCache(), deadline));
      case PING ->
          request.getPing().getListNodes()
              ? Reply.of(Header.newBuilder().setHelloReply(handshake.nodes()))
              : done();
      case DOOR -> {
        doors.heard(request.getDoor());
        yield done();
      }
      case FAULT,
          HELLO,
          HELLO_REPLY,
          OUTCOME,
          ANSWER,
          WRITE_BLOCK_REPLY,
          READ_BLOCK_REPLY,
          READ_RANGES_REPLY,
          CHECK_NODE_REPLY,
          NODE_STATUS,
          CLUSTER_STATUS,
          DONE,
          LOG_CAST,
          PROBE_REPLY,
          KEEP_LEASES_REPLY,
          BODY_NOT_SET ->
          throw new IllegalStateException("not a request: " + request.getBodyCase());
    };
  }

  /** Passes the request on if it is for another node, since a client may reach only one. */
  private void changeDisk(ChangeDisk request, Deadline deadline)
      throws IOException, InterruptedException {
    ServingState.Parts parts = node.serving();
    Member member =
        Configurations.byName(parts.namespace().configuration(), request.getNode())
            .orElseThrow(
                () ->
                    new PosixException(
                        Errno.ENOENT,
                        "there is no node '%s': see 'sandstore status'"
                            .formatted(request.getNode())));
    if (request.getForwarded() || request.getNode().equals(parts.router().self())) {
      long bytes = parts.namespace().census().heldBy(member).bytes();
      Holdings held = new Holdings(bytes, parts.blocks().health().complete());
      storage.commands().execute(request, held, parts.namespace().featureLevel(), deadline);
    } else {
      Header.Builder forwarded =
          Header.newBuilder().setChangeDisk(request.toBuilder().setForwarded(true));
      parts.router().peer(request.getNode()).call(forwarded, deadline).close();
    }
  }

  private CheckRequests checks() throws PosixException {
    ServingState.Parts parts = node.serving();
    long member = founding.identity().getMemberId();
    return new CheckRequests(
        handshake.host().clock(), member, parts.router(), parts.namespace(), parts.blocks());
  }

  private FileRequests files() throws PosixException {
    return node.serving().files();
  }

  /** Reports this node's bootstrap state, and whether the probing member was removed. */
  private Reply probe(long member) {
    boolean removed =
        member != 0
            && node.parts()
                .filter(parts -> DrainRules.wasRemoved(parts.namespace().configuration(), member))
                .isPresent();
    return Reply.of(
        Header.newBuilder().setProbeReply(founding.probe().toBuilder().setRemoved(removed)));
  }

  private static Reply done() {
    return Reply.of(Header.newBuilder().setDone(Done.getDefaultInstance()));
  }
}
