package io.sandstore.node.internal.auth;

import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.node.internal.peer.QueuedTraffic;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Query;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Collectors;

/** Maps requests to the roles that may send them. Each command defines its own roles. */
public final class Permissions {

  private static final Set<Role> EVERYBODY = EnumSet.complementOf(EnumSet.of(Role.GUEST));
  private static final Set<Role> WHO_READS =
      EnumSet.of(Role.NODE, Role.ADMIN, Role.USER, Role.READER);
  private static final Set<Role> WHO_WRITES = EnumSet.of(Role.NODE, Role.ADMIN, Role.USER);
  private static final Set<Role> WHO_GOVERNS = EnumSet.of(Role.NODE, Role.ADMIN);
  private static final Set<Role> WHO_OPERATES = EnumSet.of(Role.ADMIN, Role.OPERATOR);
  private static final Set<Role> WHO_INSPECTS = EnumSet.of(Role.NODE, Role.ADMIN, Role.OPERATOR);
  private static final Set<Role> ADMINS = EnumSet.of(Role.ADMIN);
  private static final Set<Role> NODES = EnumSet.of(Role.NODE);
  private static final Set<Role> NOBODY = EnumSet.noneOf(Role.class);

  private Permissions() {}

  /**
   * Refuses what this caller may not ask, before anything happens.
   *
   * @throws PosixException with a line that says why: EACCES if others may ask it, else EPROTO
   */
  public static void check(Caller caller, Header request) throws PosixException {
    Set<Role> may = may(request);
    if (may.isEmpty()) {
      throw new PosixException(
          Errno.EPROTO, "this release does not support request " + request.getBodyCase());
    }
    boolean greeted = may.contains(Role.NODE) || caller instanceof Caller.Operator;
    if (!greeted || !may.contains(caller.role())) {
      throw new PosixException(
          Errno.EACCES,
          "%s may not request '%s': allowed roles are %s"
              .formatted(
                  caller.who(),
                  RequestLabels.operation(request),
                  may.stream().map(Role::word).collect(Collectors.joining(", "))));
    }
    if (request.getMutate().getCommand().hasCredentials()) {
      throw new PosixException(
          Errno.EPROTO, "the caller's identity must be in the request header, not in the command");
    }
    if (request.getLog() != QueuedTraffic.LOG) {
      throw new PosixException(
          Errno.EPROTO, "this node has no log " + Integer.toUnsignedLong(request.getLog()));
    }
  }

  private static Set<Role> may(Header request) {
    return switch (request.getBodyCase()) {
      case PING -> EVERYBODY;
      case STATUS_REQUEST ->
          request.getStatusRequest().getSettings() || request.getStatusRequest().getMetrics()
              ? WHO_INSPECTS
              : EVERYBODY;
      case ASK -> request.getAsk().getForwarded() ? NODES : may(request.getAsk().getQuery());
      case READ_BLOCK -> request.getReadBlock().getLocal() ? NODES : WHO_READS;
      case READ_RANGES, KEEP_LEASES, DOOR -> WHO_READS;
      case MUTATE ->
          request.getMutate().getForwarded()
              ? NODES
              : Operations.of(request.getMutate().getCommand()).roles();
      case WRITE_BLOCK -> WHO_WRITES;
      case STEP_ASIDE -> WHO_OPERATES;
      case CHECK_NODE -> request.getCheckNode().getForwarded() ? NODES : WHO_GOVERNS;
      case BEGIN_ANEW, FINALIZE_UPGRADE -> ADMINS;
      case CHANGE_MEMBERS -> request.getChangeMembers().getForwarded() ? NODES : ADMINS;
      case CHANGE_DISK -> request.getChangeDisk().getForwarded() ? NODES : ADMINS;
      case BLOCK_CALL, LOG_CALL, PROBE, ADOPT, JOIN, CACHE_USE, MAKE_ROOM -> NODES;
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
          NOBODY;
    };
  }

  private static Set<Role> may(Query query) {
    if (query.hasGetAccounts()) {
      return query.getGetAccounts().getSecrets() ? NODES : WHO_GOVERNS;
    }
    return query.hasInspect() ? WHO_GOVERNS : WHO_READS;
  }
}
