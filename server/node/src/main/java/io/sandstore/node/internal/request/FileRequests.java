package io.sandstore.node.internal.request;

import io.sandstore.config.Squash;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.CommandCheck;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.auth.Capabilities;
import io.sandstore.node.internal.auth.Login.Principal;
import io.sandstore.node.internal.eviction.Evictor;
import io.sandstore.node.internal.membership.ClusterSpace;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.Payloads;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.GetLock;
import io.sandstore.wire.Header;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadRanges;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Executes commands, queries and block I/O. Determines the effective credentials, and checks and
 * issues block capabilities. Thread-safe.
 */
public final class FileRequests {

  /** Maximum size of a command, so that several log entries fit into one frame. */
  private static final int COMMAND_BYTES_MAX = 256 << 10;

  /** Maximum delay of a poll for a lock. Shorter than a client's request timeout. */
  private static final int LOCK_WAIT_MS_MAX = 1500;

  private final Clock clock;
  private final Squash squash;
  private final Router router;
  private final Namespace namespace;
  private final BlockPlane blocks;
  private final Evictor evictor;
  private final WriteBackSpace writeBack;
  private final ClusterSpace space;
  private final RangeReads rangeReads;
  private final SpaceHolders spaceHolders;

  public FileRequests(
      Clock clock,
      Squash squash,
      Router router,
      Namespace namespace,
      BlockPlane blocks,
      Evictor evictor,
      WriteBackSpace writeBack,
      ClusterSpace space) {
    this.clock = clock;
    this.squash = squash;
    this.router = router;
    this.namespace = namespace;
    this.blocks = blocks;
    this.evictor = evictor;
    this.writeBack = writeBack;
    this.space = space;
    this.rangeReads = new RangeReads(clock);
    this.spaceHolders = new SpaceHolders(clock, ask -> namespace.ask(ask));
  }

  private static List<NewExtent.Builder> uploadedBlocks(Command.Builder command) {
    return switch (command.getOpCase()) {
      case WRITE -> command.getWriteBuilder().getExtentsBuilderList();
      case PUBLISH -> command.getPublishBuilder().getExtentsBuilderList();
      case COMPOUND ->
          command.getCompound().hasBlock()
              ? List.of(command.getCompoundBuilder().getBlockBuilder())
              : List.of();
      default -> List.of();
    };
  }

  /** Validates a command and has the primary apply it. */
  Reply mutate(Principal principal, Mutate mutate, Deadline deadline)
      throws IOException, InterruptedException {
    Command command = mutate.getCommand();
    if (command.getSerializedSize() > COMMAND_BYTES_MAX) {
      throw new PosixException(
          Errno.EINVAL, "the command exceeds the limit of " + COMMAND_BYTES_MAX + " bytes");
    }
    Optional<Fault> fault = CommandCheck.fault(command);
    if (fault.isPresent()) {
      throw PosixException.of(fault.get());
    }
    Mutate.Builder effective = mutate.toBuilder();
    effectiveCredentials(principal.caller(), mutate.hasCredentials(), mutate.getCredentials())
        .ifPresent(effective::setCredentials);
    if (principal.capabilityKey().isPresent()) {
      for (NewExtent.Builder block : uploadedBlocks(effective.getCommandBuilder())) {
        capabilities(principal).orElseThrow().check(block);
      }
    }
    evictor.makeRoomInQuotas(effective, deadline);
    try {
      Header.Builder response =
          evictor.whereRoomIsMade(
              deadline,
              () ->
                  mutate.getForwarded()
                      ? router.mutateHere(effective.build(), deadline)
                      : router.mutateRouted(effective.build(), deadline));
      if (response.hasOutcome() && !mutate.getForwarded()) {
        response.setOutcome(SpaceHolders.explainQuota(response.getOutcome()));
      }
      issueForCache(principal, response);
      return withRoute(response);
    } catch (PosixException e) {
      throw mutate.getForwarded()
          ? e
          : spaceHolders.explain(
              e,
              Optional.of(effective.getCredentials()).filter(_ -> effective.hasCredentials()),
              command);
    }
  }

  /** Runs a query, and attaches the first bytes of the file if the caller requested them. */
  Reply query(Principal principal, Ask ask, Deadline deadline)
      throws IOException, InterruptedException {
    Reply answer = withRoute(ask(principal, ask, deadline));
    if (ask.getFirstBytes() == 0 || ask.getForwarded()) {
      return answer;
    }
    evictor.uses().read(answer.header().getAnswer().getAttributes().getInode());
    return FirstBytes.with(answer, ask, router.self(), blocks, deadline);
  }

  private Header.Builder ask(Principal principal, Ask ask, Deadline deadline)
      throws IOException, InterruptedException {
    Ask.Builder effective = ask.toBuilder();
    effectiveCredentials(principal.caller(), ask.hasCredentials(), ask.getCredentials())
        .ifPresent(effective::setCredentials);
    if (ask.getCache().getExclusive() && !writeBack.admits(ask.getCache().getClient(), deadline)) {
      effective.getCacheBuilder().clearExclusive();
    }
    Header.Builder answer =
        ask.getForwarded()
            ? router.askHere(effective.build(), deadline)
            : router.askRouted(effective.build(), deadline);
    if (answer.getCacheUpdate().hasExclusive()) {
      writeBack.monitor();
    }
    if (answer.getAnswer().getExtentsCount() + answer.getAnswer().getFilesCount() > 0
        || ask.getQuery().getReadTree().getLayoutBytes() != 0) {
      capabilities(principal).ifPresent(issuer -> issue(issuer, answer.getAnswerBuilder()));
    }
    issueForCache(principal, answer);
    if (ask.hasCredentials() && !effective.getCredentials().equals(ask.getCredentials())) {
      answer.getAnswerBuilder().setOtherIdentity(true);
    }
    if (answer.getAnswer().hasStats() && !ask.getForwarded()) {
      space.describe(answer.getAnswerBuilder().getStatsBuilder(), deadline);
    }
    if (answer.getAnswer().hasHeldSpace() && !ask.getForwarded()) {
      space.addOverhead(answer.getAnswerBuilder().getHeldSpaceBuilder());
    }
    return answer;
  }

  private void issueForCache(Principal principal, Header.Builder response) {
    if (principal.capabilityKey().isPresent() && response.getCacheUpdate().getInodesCount() > 0) {
      Capabilities issuer = capabilities(principal).orElseThrow();
      for (InodeState.Builder state : response.getCacheUpdateBuilder().getInodesBuilderList()) {
        issue(issuer, state.getAnswerBuilder());
      }
    }
  }

  private static void issue(Capabilities issuer, Answer.Builder answer) {
    answer.getExtentsBuilderList().forEach(issuer::issue);
    answer.getFilesBuilderList().forEach(file -> issue(issuer, file));
    for (Answer.Builder listing : answer.getListingsBuilderList()) {
      for (DirectoryEntry.Builder entry : listing.getEntriesBuilderList()) {
        entry.getExtentsBuilderList().forEach(issuer::issue);
      }
    }
  }

  /**
   * Delays a poll for a lock until the local state shows that the wait may have ended. The response
   * still comes from the primary.
   *
   * @return false if the query is not such a poll
   */
  boolean awaitLock(Ask ask, Deadline deadline) throws InterruptedException {
    GetLock op = ask.getQuery().getGetLock();
    if (op.getTicket() == 0 || op.getWaitMs() <= 0 || ask.getForwarded()) {
      return false;
    }
    Duration limit = Duration.ofMillis(Math.min(op.getWaitMs(), LOCK_WAIT_MS_MAX));
    CompletableFuture<Boolean> ends =
        namespace.waitEnds(op.getInode(), op.getSession(), op.getTicket());
    try {
      Waits.succeeds(clock, ends, deadline.leftAtMost(limit));
      return true;
    } finally {
      namespace.forgetWait(op.getSession(), op.getTicket(), ends);
    }
  }

  Reply readBlock(Principal principal, ReadBlock read, Deadline deadline)
      throws IOException, InterruptedException {
    Optional<Capabilities> needed = capabilities(principal);
    return blocks.read(needed.isPresent() ? needed.get().check(read) : read, deadline);
  }

  Reply readRanges(Principal principal, ReadRanges read, Deadline deadline)
      throws IOException, InterruptedException {
    return rangeReads.read(read, capabilities(principal), blocks, deadline);
  }

  Reply writeBlock(Principal principal, Header request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    int length = payload.remaining();
    WriteBlockReply stored;
    try {
      stored =
          evictor.whereRoomIsMade(
              deadline, () -> store(request, requireNonEmpty(payload), deadline));
    } catch (PosixException e) {
      throw spaceHolders.explain(
          e, effectiveCredentials(principal.caller(), false, Credentials.getDefaultInstance()));
    }
    Header.Builder answer = Header.newBuilder().setWriteBlockReply(stored);
    capabilities(principal)
        .ifPresent(issuer -> issuer.issue(answer.getWriteBlockReplyBuilder(), length));
    return Reply.of(answer);
  }

  private WriteBlockReply store(Header request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    try {
      String holder = request.getWriteBlock().getHolder();
      return holder.isEmpty()
          ? blocks.write(payload, Payloads.sums(request), deadline)
          : blocks.writeTo(holder, payload, Payloads.sums(request), deadline);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOSPC || !request.getWriteBlock().getWrittenBack()) {
        throw e;
      }
      return blocks.writeCompacted(payload, deadline); // It may use part of the reserve.
    }
  }

  private static ByteBuffer requireNonEmpty(ByteBuffer payload) throws PosixException {
    if (!payload.hasRemaining()) {
      throw new PosixException(Errno.EINVAL, "cannot write an empty block");
    }
    return payload;
  }

  /** Returns the principal's block capabilities, or empty if it needs none. */
  private Optional<Capabilities> capabilities(Principal principal) {
    return principal.capabilityKey().map(key -> new Capabilities(key, clock.millis()));
  }

  /** Returns the credentials to enforce. A forwarding node has squashed them already. */
  private Optional<Credentials> effectiveCredentials(
      Caller caller, boolean named, Credentials credentials) throws PosixException {
    if (caller.role().isConfined()) { // The claimed credentials are ignored.
      return Optional.of(Squash.NOBODYS.toBuilder().setUser(caller.name()).setItself(true).build());
    }
    Optional<Fault> fault = CommandCheck.fault(credentials);
    if (fault.isPresent()) {
      throw PosixException.of(fault.get());
    }
    Optional<Credentials> claimed = named ? Optional.of(credentials) : Optional.empty();
    boolean isFinal = caller instanceof Caller.Node || !credentials.getUser().isEmpty();
    return isFinal ? claimed : squash.applyTo(claimed);
  }

  /** Adds the node that the caller should contact next time, if it is not this one. */
  private Reply withRoute(Header.Builder answer) {
    return Reply.of(answer.setRoute(router.elsewhere()));
  }
}
