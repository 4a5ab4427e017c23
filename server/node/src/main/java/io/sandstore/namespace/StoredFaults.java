package io.sandstore.namespace;

import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Outcome;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Converts error messages between their current wording and the wording that is stored.
 *
 * <p>A session stores the outcome of each command, error message included, so these messages are
 * part of the replicated state and of snapshots. Every release must store the same bytes for the
 * same log. To reword a message that applying a command can produce, add it here with the text of
 * the release that introduced it. Never change a stored text.
 */
@NullMarked
final class StoredFaults {

  /** Two templates for one message. Each {@code {}} stands for a value, in the same order. */
  record Wording(Errno errno, Template current, Template stored) {
    Wording(Errno errno, String current, String stored) {
      this(errno, new Template(current), new Template(stored));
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

  /** The first match applies. */
  static final List<Wording> WORDINGS =
      List.of(
          new Wording(
              Errno.EPERM,
              "sticky directory: {} is owned by another user",
              "{} is in a sticky directory, and belongs to somebody else"),
          new Wording(
              Errno.EPERM,
              "not permitted: {} is owned by another user",
              "{} belongs to somebody else"),
          new Wording(
              Errno.EPERM,
              "only root can change the owner or group of {}",
              "only root gives {} away"),
          new Wording(Errno.EPERM, "only root can create device files", "only root makes devices"),
          new Wording(
              Errno.EPERM, "only root can access extended attribute {}", "only root sees {}"),
          new Wording(
              Errno.ENODATA, "only root can access extended attribute {}", "only root sees {}"),
          new Wording(Errno.EPERM, "only root can set extended attribute {}", "only root sets {}"),
          new Wording(
              Errno.ENOSPC,
              "too many accounts: the limit is {}; revoke unused ones",
              "there are {} accounts: revoke some"),
          new Wording(
              Errno.ESTALE,
              "block {} expired before it was committed: write it again",
              "block {} waited too long; write it again"),
          new Wording(
              Errno.ESTALE,
              "all replicas of block {} were lost: write it again",
              "no member that held block {} is left"),
          new Wording(
              Errno.EACCES,
              "this user is unknown or was revoked",
              "this user is not known, or was revoked"),
          new Wording(
              Errno.EACCES, "the operator role has no access to files", "an operator sees no file"),
          new Wording(
              Errno.EACCES,
              "no permission to reach this file from the user's trees",
              "no permission to get to this file"),
          new Wording(Errno.EACCES, "this operation needs the admin role", "that is for admins"),
          new Wording(
              Errno.EOPNOTSUPP,
              "cannot change the mode of a symbolic link",
              "a symbolic link has no mode to change"),
          new Wording(
              Errno.EINVAL,
              "invalid nanoseconds within a millisecond: {}",
              "not a part of a millisecond: {}"),
          new Wording(
              Errno.EISDIR, "cannot truncate a directory", "a directory has no size to change"),
          new Wording(
              Errno.EINVAL,
              "the source and destination ranges overlap in the same file",
              "ranges of one file that overlap"),
          new Wording(
              Errno.EINVAL,
              "this lock owner is already waiting for a lock",
              "this owner waits for a lock already"),
          new Wording(
              Errno.EDEADLK,
              "deadlock: waiting for this lock would create a cycle",
              "whoever has this lock waits for its owner"),
          new Wording(
              Errno.ENOLCK,
              "too many waiters for locks on this file: the limit is {}",
              "{} wait for locks of this file already"),
          new Wording(
              Errno.ENOLCK,
              "too many locks on this file: the limit is {}",
              "a file has at most {} locks"),
          new Wording(
              Errno.ENOLCK,
              "too many locks for this client: the limit is {}",
              "a client has at most {} locks"),
          new Wording(
              Errno.ENOLCK,
              "too many lock waiters to check for a deadlock",
              "too many wait for one another to find a deadlock"),
          new Wording(
              Errno.EISDIR,
              "cannot create {}/: a file name must not end with a slash",
              "{}/ is no name of a file"),
          new Wording(
              Errno.ENXIO,
              "cannot open {}: it is a special file of type {}",
              "{} has no bytes here: it is a {}"),
          new Wording(
              Errno.EPERM, "cannot create a hard link to a directory", "a directory has one name"),
          new Wording(
              Errno.EMLINK, "too many hard links: the limit is {}", "a file has at most {} names"),
          new Wording(
              Errno.EEXIST,
              "the file already has extended attributes",
              "a file that has attributes already"),
          new Wording(
              Errno.EEXIST,
              "cannot replace {}: it was changed concurrently",
              "{} is not what it was"),
          new Wording(
              Errno.EPERM,
              "only root can release a tree copy",
              "only root lets go of what it copied"),
          new Wording(
              Errno.ENOTDIR, "a tree copy needs a directory", "only directories are copied so"),
          new Wording(
              Errno.EPERM,
              "only root can copy a tree",
              "only root copies what belongs to everybody"),
          new Wording(
              Errno.E2BIG,
              "the tree copy needs more than the limit of {} bytes of heap",
              "a copy of this tree takes over {} bytes of the heap"),
          new Wording(Errno.EACCES, "only a directory can have {}", "only a directory has {}"),
          new Wording(
              Errno.ENOSPC,
              "the file's extended attributes would exceed the limit of {} bytes",
              "extended attributes of over {} bytes together"),
          new Wording(
              Errno.EPERM,
              "only regular files and directories can have user attributes",
              "only files and directories have attributes of users"),
          new Wording(
              Errno.ENODATA,
              "only regular files and directories can have user attributes",
              "only files and directories have attributes of users"),
          new Wording(
              Errno.EOPNOTSUPP,
              "unsupported extended attribute namespace: {}",
              "no such kind of attribute: {}"),
          new Wording(
              Errno.EINVAL,
              "the extended attribute has a prefix but no name",
              "a prefix without a name"),
          new Wording(
              Errno.EFBIG, "the range exceeds the maximum file size", "beyond the longest file"),
          new Wording(
              Errno.EAGAIN,
              "the cluster's membership has changed",
              "the members are others by now"),
          new Wording(
              Errno.EPROTO,
              "the cluster is at feature level {}, but this operation needs level {}: upgrade all nodes",
              "the cluster is at feature level {}, this needs {}"),
          new Wording(
              Errno.MISMATCH, "the member is no longer in the cluster", "no member any more"),
          new Wording(
              Errno.EAGAIN,
              "the extents to merge were overwritten",
              "the file shows nothing of these pieces any more"));

  private StoredFaults() {}

  /** Returns the outcome as a session stores it. */
  static Outcome toStored(Outcome outcome) {
    return convert(outcome, Wording::current, Wording::stored);
  }

  /** Returns a stored outcome as a client receives it. */
  static Outcome fromStored(Outcome outcome) {
    return convert(outcome, Wording::stored, Wording::current);
  }

  private static Outcome convert(
      Outcome outcome, Function<Wording, Template> from, Function<Wording, Template> to) {
    if (outcome.getStepsList().stream().anyMatch(Outcome::hasFault)) {
      List<Outcome> steps =
          outcome.getStepsList().stream().map(step -> convert(step, from, to)).toList();
      return outcome.toBuilder().clearSteps().addAllSteps(steps).build();
    }
    if (outcome.hasStepFault()) {
      return outcome.toBuilder().setStepFault(convert(outcome.getStepFault(), from, to)).build();
    }
    return outcome.hasFault()
        ? outcome.toBuilder().setFault(convert(outcome.getFault(), from, to)).build()
        : outcome;
  }

  private static Fault convert(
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
