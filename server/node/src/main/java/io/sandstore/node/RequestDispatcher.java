package io.sandstore.node;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.node.Login.Principal;
import io.sandstore.rpc.Payloads;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.Done;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;

/** Routes each authorized request to the code that executes it. Thread-safe. */
final class RequestDispatcher {

  private final Node node;
  private final FileRequests files;
  private final AdminRequests admin;
  private final Handshake handshake;

  RequestDispatcher(Node node, Clock clock) {
    this.node = node;
    this.files = new FileRequests(node, clock);
    this.admin = new AdminRequests(node);
    this.handshake = new Handshake(node, clock);
  }

  /** Delays a poll for a lock and returns true, or returns false for any other request. */
  boolean awaitLock(Header request, Deadline deadline) throws PosixException, InterruptedException {
    return files.awaitLock(request.getAsk(), deadline);
  }

  /** Executes a request that {@link Permissions} has allowed for this principal. */
  Reply dispatch(Principal principal, Header request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    return switch (request.getBodyCase()) {
      case MUTATE -> files.mutate(principal, request.getMutate(), deadline);
      case ASK -> files.query(principal, request.getAsk(), deadline);
      case WRITE_BLOCK -> files.writeBlock(principal, request, payload, deadline);
      case READ_BLOCK -> files.readBlock(principal, request.getReadBlock(), deadline);
      case READ_RANGES -> files.readRanges(principal, request.getReadRanges(), deadline);
      case STATUS_REQUEST -> admin.status(request.getStatusRequest(), deadline);
      case BLOCK_CALL ->
          Reply.of(
              Header.newBuilder()
                  .setBlockCall(
                      node.serving()
                          .blocks()
                          .handle(request.getBlockCall(), payload, Payloads.sums(request))));
      case LOG_CALL ->
          Reply.of(
              Header.newBuilder()
                  .setLogCall(node.serving().log().handle(request.getLogCall(), payload)));
      case PROBE -> admin.probe(request.getProbe());
      case ADOPT -> {
        admin.adopt(request.getAdopt());
        yield done();
      }
      case JOIN -> {
        AdminRequests.requireOwnName(principal.caller(), request.getJoin());
        admin.join(request.getJoin(), deadline);
        yield done();
      }
      case STEP_ASIDE -> {
        admin.transferPrimary(request.getStepAside().getTo(), deadline);
        yield done();
      }
      case BEGIN_ANEW -> {
        admin.bootstrapAgain();
        yield done();
      }
      case FINALIZE_UPGRADE -> admin.finalizeUpgrade(deadline);
      case CHANGE_MEMBERS -> {
        admin.changeMembers(request.getChangeMembers(), deadline);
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
          Reply.of(
              request.getKeepLeases().hasCache()
                  ? node.serving().router().renew(request.getKeepLeases().getCache(), deadline)
                  : node.serving().leases().keep(request.getKeepLeases(), deadline));
      case PING ->
          request.getPing().getListNodes()
              ? Reply.of(Header.newBuilder().setHelloReply(handshake.nodes()))
              : done();
      case DOOR -> {
        node.doors().heard(request.getDoor());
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

  private static Reply done() {
    return Reply.of(Header.newBuilder().setDone(Done.getDefaultInstance()));
  }
}
