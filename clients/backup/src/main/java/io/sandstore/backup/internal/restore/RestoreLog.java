package io.sandstore.backup.internal.restore;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Collects the problems of a restore that affect single entries. Thread-safe. */
public final class RestoreLog {

  /** Errors that do not affect other entries, unlike a timeout or a full cluster. */
  private static final Set<Errno> OF_ONE_ENTRY =
      EnumSet.of(
          Errno.EPERM,
          Errno.EACCES,
          Errno.EEXIST,
          Errno.ENOENT,
          Errno.EISDIR,
          Errno.ENOTDIR,
          Errno.ENOTEMPTY,
          Errno.ESTALE,
          Errno.EMLINK,
          Errno.EXDEV,
          Errno.EINVAL,
          Errno.ENAMETOOLONG,
          Errno.EOPNOTSUPP);

  private static final int ACCESS_WARNINGS_MAX = 100;
  private static final int MESSAGES_MAX = 10_000;

  /** An entry or account that was not restored completely. */
  public record Failure(String what, IOException error) {}

  private final List<Failure> failures = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private Set<String> earlierWarnings = Set.of();
  private long accessWarnings;
  private long unlistedFailures;
  private long unlistedWarnings;

  /** Stands for the failures that are not listed. */
  private @Nullable IOException unlistedError;

  static boolean affectsOneEntry(IOException error) {
    return error instanceof DamagedBackupException
        || (error instanceof PosixException posix && OF_ONE_ENTRY.contains(posix.errno()));
  }

  /** Records an error if the restore can continue with other entries, and throws it otherwise. */
  synchronized void failOrThrow(String what, IOException error) throws IOException {
    if (!affectsOneEntry(error)) {
      throw error;
    }
    fail(what, error);
  }

  synchronized void fail(String what, IOException error) {
    if (failures.size() < MESSAGES_MAX) {
      failures.add(new Failure(what, error));
    } else if (unlistedFailures++ == 0 || error instanceof DamagedBackupException) {
      unlistedError = error;
    }
  }

  /** Forgets the failures, whose entries are tried again, and keeps warnings from repeating. */
  public synchronized void startAttempt() {
    failures.clear();
    unlistedFailures = 0;
    unlistedError = null;
    earlierWarnings = Set.copyOf(warnings);
  }

  synchronized long failureCount() {
    return failures.size() + unlistedFailures;
  }

  public synchronized void warn(String message) {
    if (earlierWarnings.contains(message)) {
      return;
    }
    if (warnings.size() < MESSAGES_MAX) {
      warnings.add(message);
    } else {
      unlistedWarnings++;
    }
  }

  /** Warns of the access to an existing path, which may concern any number of them. */
  synchronized void warnOfAccess(String message) {
    if (++accessWarnings <= ACCESS_WARNINGS_MAX) {
      warn(message);
    } else if (accessWarnings == ACCESS_WARNINGS_MAX + 1) {
      warn("further paths keep their owner or a narrower mode");
    }
  }

  public synchronized List<Failure> failures() {
    List<Failure> all = new ArrayList<>(failures);
    all.sort(Comparator.comparing(Failure::what));
    if (unlistedError != null) {
      all.add(new Failure(unlistedFailures + " more entries", unlistedError));
    }
    return List.copyOf(all);
  }

  public synchronized List<String> warnings() {
    List<String> all = new ArrayList<>(new TreeSet<>(warnings));
    if (unlistedWarnings > 0) {
      all.add(unlistedWarnings + " more warnings are not listed");
    }
    return List.copyOf(all);
  }
}
