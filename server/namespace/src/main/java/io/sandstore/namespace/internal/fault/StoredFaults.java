package io.sandstore.namespace.internal.fault;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Semantics;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Outcome;
import java.util.List;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Converts the faults in outcomes between the form that sessions store and the one that clients
 * receive. Every release must store the same bytes for the same log.
 *
 * <p>From feature level 11, a fault is stored as the code and arguments of its {@link Reason}.
 * Below, it is stored as text: the reason's first wording, rewritten by a frozen table.
 */
public final class StoredFaults {

  /** Two templates for one message. Each {@code {}} stands for a value, in the same order. */
  record Wording(Errno errno, Template current, Template stored) {
    Wording(Errno errno, Reason reason, String stored) {
      this(errno, new Template(reason.first), new Template(stored));
    }
  }

  /** The fixed parts of a message, before, between and after its values. */
  record Template(List<String> parts) {
    Template(String text) {
      this(List.of(text.split("\\{}", -1)));
    }

    /** Returns the message in the other template's words, or null if it does not match this one. */
    @Nullable String rewrite(String message, Template other) {
      if (!message.endsWith(parts.getLast()) || !message.startsWith(parts.getFirst())) {
        return null;
      }
      // From the end, because only the first value can be a file name, which may contain any part.
      int end = message.length() - parts.getLast().length();
      StringBuilder text = new StringBuilder(other.parts.getLast());
      for (int i = parts.size() - 2; i >= 0; i--) {
        String part = parts.get(i);
        int at = i == 0 ? 0 : message.lastIndexOf(part, end - part.length());
        if (at < 0 || at + part.length() > end) {
          return null;
        }
        text.insert(0, other.parts.get(i) + message.substring(at + part.length(), end));
        end = at;
      }
      return end == 0 ? text.toString() : null;
    }
  }

  /** The texts of release 0.2.0. The first match applies. Frozen: add and change nothing. */
  static final List<Wording> WORDINGS =
      List.of(
          new Wording(
              Errno.EPERM,
              Reason.STICKY_DIRECTORY,
              "{} is in a sticky directory, and belongs to somebody else"),
          new Wording(Errno.EPERM, Reason.NOT_OWNER, "{} belongs to somebody else"),
          new Wording(Errno.EPERM, Reason.ROOT_ONLY_CHOWN, "only root gives {} away"),
          new Wording(Errno.EPERM, Reason.ROOT_ONLY_DEVICE, "only root makes devices"),
          new Wording(Errno.EPERM, Reason.ROOT_ONLY_XATTR, "only root sees {}"),
          new Wording(Errno.ENODATA, Reason.ROOT_ONLY_XATTR, "only root sees {}"),
          new Wording(Errno.EPERM, Reason.ROOT_ONLY_SET_XATTR, "only root sets {}"),
          new Wording(Errno.ENOSPC, Reason.TOO_MANY_ACCOUNTS, "there are {} accounts: revoke some"),
          new Wording(
              Errno.ESTALE, Reason.BLOCK_EXPIRED, "block {} waited too long; write it again"),
          new Wording(Errno.ESTALE, Reason.BLOCK_LOST, "no member that held block {} is left"),
          new Wording(Errno.EACCES, Reason.UNKNOWN_USER, "this user is not known, or was revoked"),
          new Wording(Errno.EACCES, Reason.ACCESS_AS_OPERATOR, "an operator sees no file"),
          new Wording(
              Errno.EACCES, Reason.ACCESS_OUTSIDE_TREES, "no permission to get to this file"),
          new Wording(Errno.EACCES, Reason.ADMIN_ONLY, "that is for admins"),
          new Wording(
              Errno.EOPNOTSUPP, Reason.SYMLINK_CHMOD, "a symbolic link has no mode to change"),
          new Wording(Errno.EINVAL, Reason.NANOSECONDS_INVALID, "not a part of a millisecond: {}"),
          new Wording(Errno.EISDIR, Reason.TRUNCATE_DIRECTORY, "a directory has no size to change"),
          new Wording(Errno.EINVAL, Reason.RANGES_OVERLAP, "ranges of one file that overlap"),
          new Wording(
              Errno.EINVAL, Reason.LOCK_ALREADY_WAITING, "this owner waits for a lock already"),
          new Wording(
              Errno.EDEADLK, Reason.LOCK_DEADLOCK, "whoever has this lock waits for its owner"),
          new Wording(
              Errno.ENOLCK, Reason.TOO_MANY_WAITERS, "{} wait for locks of this file already"),
          new Wording(Errno.ENOLCK, Reason.TOO_MANY_FILE_LOCKS, "a file has at most {} locks"),
          new Wording(Errno.ENOLCK, Reason.TOO_MANY_CLIENT_LOCKS, "a client has at most {} locks"),
          new Wording(
              Errno.ENOLCK,
              Reason.LOCK_GRAPH_TOO_LARGE,
              "too many wait for one another to find a deadlock"),
          new Wording(Errno.EISDIR, Reason.TRAILING_SLASH, "{}/ is no name of a file"),
          new Wording(Errno.ENXIO, Reason.IS_SPECIAL_FILE, "{} has no bytes here: it is a {}"),
          new Wording(Errno.EPERM, Reason.LINK_TO_DIRECTORY, "a directory has one name"),
          new Wording(Errno.EMLINK, Reason.TOO_MANY_LINKS, "a file has at most {} names"),
          new Wording(
              Errno.EEXIST, Reason.PUBLISH_HAS_XATTRS, "a file that has attributes already"),
          new Wording(Errno.EEXIST, Reason.PUBLISH_CONFLICT, "{} is not what it was"),
          new Wording(Errno.EPERM, Reason.ROOT_ONLY_RELEASE, "only root lets go of what it copied"),
          new Wording(Errno.ENOTDIR, Reason.TREE_COPY_OF_FILE, "only directories are copied so"),
          new Wording(
              Errno.EPERM,
              Reason.ROOT_ONLY_TREE_COPY,
              "only root copies what belongs to everybody"),
          new Wording(
              Errno.E2BIG,
              Reason.TREE_COPY_TOO_LARGE,
              "a copy of this tree takes over {} bytes of the heap"),
          new Wording(Errno.EACCES, Reason.XATTR_NEEDS_DIRECTORY, "only a directory has {}"),
          new Wording(
              Errno.ENOSPC,
              Reason.XATTRS_TOO_LARGE,
              "extended attributes of over {} bytes together"),
          new Wording(
              Errno.EPERM,
              Reason.XATTR_ON_SPECIAL_FILE,
              "only files and directories have attributes of users"),
          new Wording(
              Errno.ENODATA,
              Reason.XATTR_ON_SPECIAL_FILE,
              "only files and directories have attributes of users"),
          new Wording(
              Errno.EOPNOTSUPP, Reason.UNKNOWN_XATTR_PREFIX, "no such kind of attribute: {}"),
          new Wording(Errno.EINVAL, Reason.XATTR_NAME_MISSING, "a prefix without a name"),
          new Wording(Errno.EFBIG, Reason.RANGE_TOO_LARGE, "beyond the longest file"),
          new Wording(Errno.EAGAIN, Reason.MEMBERSHIP_CHANGED, "the members are others by now"),
          new Wording(
              Errno.EPROTO,
              Reason.LEVEL_TOO_LOW,
              "the cluster is at feature level {}, this needs {}"),
          new Wording(Errno.MISMATCH, Reason.MEMBER_REMOVED, "no member any more"),
          new Wording(
              Errno.EAGAIN,
              Reason.MERGE_OVERWRITTEN,
              "the file shows nothing of these pieces any more"));

  private StoredFaults() {}

  /** Returns the outcome of a command that was just applied, as a session stores it. */
  public static Outcome toStored(Outcome coded, FeatureLevel level) {
    return Semantics.of(level).storesFaultCodes()
        ? coded
        : convert(toResponse(coded, level), StoredFaults::toStoredText);
  }

  /** Returns the outcome of a command that was just applied, as a client receives it. */
  public static Outcome toResponse(Outcome coded, FeatureLevel level) {
    return Semantics.of(level).storesFaultCodes()
        ? fromStored(coded)
        : convert(coded, fault -> Reason.describe(fault, reason -> reason.first));
  }

  /** Returns an outcome that was stored at any level, as a client receives it. */
  public static Outcome fromStored(Outcome stored) {
    return convert(
        stored,
        fault ->
            fault.getCode() == 0
                ? rewrite(fault, Wording::stored, Wording::current)
                : Reason.describe(fault, reason -> reason.current));
  }

  static Fault toStoredText(Fault described) {
    return rewrite(described, Wording::current, Wording::stored);
  }

  private static Outcome convert(Outcome outcome, UnaryOperator<Fault> how) {
    if (outcome.getStepsCount() > 0
        && outcome.getStepsList().stream().anyMatch(Outcome::hasFault)) {
      List<Outcome> steps =
          outcome.getStepsList().stream().map(step -> convert(step, how)).toList();
      return outcome.toBuilder().clearSteps().addAllSteps(steps).build();
    }
    if (outcome.hasStepFault()) {
      return outcome.toBuilder().setStepFault(how.apply(outcome.getStepFault())).build();
    }
    return outcome.hasFault()
        ? outcome.toBuilder().setFault(how.apply(outcome.getFault())).build()
        : outcome;
  }

  private static Fault rewrite(
      Fault fault, Function<Wording, Template> from, Function<Wording, Template> to) {
    for (Wording wording : WORDINGS) {
      if (wording.errno() == fault.getErrno()) {
        String text = from.apply(wording).rewrite(fault.getMessage(), to.apply(wording));
        if (text != null) {
          return fault.toBuilder().setMessage(text).build();
        }
      }
    }
    return fault;
  }
}
