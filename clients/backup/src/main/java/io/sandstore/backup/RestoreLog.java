package io.sandstore.backup;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/** Collects the problems of a restore that affect single entries. Thread-safe. */
final class RestoreLog {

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
          Errno.EINVAL,
          Errno.ENAMETOOLONG,
          Errno.EOPNOTSUPP);

  private static final int WIDENED_PATHS_MAX = 100;

  private final List<Restore.Failure> failures = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private long widened;

  static boolean affectsOneEntry(IOException error) {
    return error instanceof DamagedBackupException
        || (error instanceof PosixException posix && OF_ONE_ENTRY.contains(posix.errno()));
  }

  /** Records an error if the restore can continue with other entries, and throws it otherwise. */
  synchronized void failOrThrow(String what, IOException error) throws IOException {
    if (!affectsOneEntry(error)) {
      throw error;
    }
    failures.add(new Restore.Failure(what, error));
  }

  synchronized void warn(String message) {
    warnings.add(message);
  }

  synchronized void widened(Supplier<String> path) {
    if (++widened <= WIDENED_PATHS_MAX) {
      warn(path.get() + ": the backup gives it a wider mode, or another owner or group");
    } else if (widened == WIDENED_PATHS_MAX + 1) {
      warn("further paths get a wider mode, or another owner or group");
    }
  }

  synchronized List<Restore.Failure> failures() {
    return failures.stream().sorted(Comparator.comparing(Restore.Failure::what)).toList();
  }

  synchronized List<String> warnings() {
    return warnings.stream().sorted().toList();
  }
}
