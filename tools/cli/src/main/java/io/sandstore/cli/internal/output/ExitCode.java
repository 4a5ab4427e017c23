package io.sandstore.cli.internal.output;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.UntrustedException;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.trees.copy.NotCopiedException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;

/** How a command ends: the numbers of sysexits.h, and the shell's own. The only table of them. */
public enum ExitCode {
  DONE(0, "done"),
  REFUSED(1, "operation rejected; see the error message"),
  DEGRADED(3, "the cluster responds, but has a critical health condition"),
  USAGE(64, "invalid usage; nothing was changed"),
  DATA(65, "verification failed, or a file could not be copied"),
  NOT_FOUND(66, "no such file or directory"),
  UNAVAILABLE(69, "the cluster is unreachable, timed out or has no primary"),
  INTERNAL(70, "internal error"),
  NOT_CREATED(73, "path exists, has the wrong type or is a non-empty directory"),
  IO(74, "I/O error, such as a full disk"),
  TRY_AGAIN(75, "temporary failure; try again"),
  NOT_PERMITTED(77, "permission denied or authentication failed"),
  OUTPUT_CLOSED(141, "standard output was closed: broken pipe");

  private final int number;
  private final String meaning;

  ExitCode(int number, String meaning) {
    this.number = number;
    this.meaning = meaning;
  }

  public int number() {
    return number;
  }

  public String meaning() {
    return meaning;
  }

  /** {@link #INTERNAL} for what no command should end with. */
  public static ExitCode of(Exception e) {
    return switch (e) {
      case EntryFailures.SeveralException several
          when several.getCause() instanceof IOException first ->
          of(first);
      case PosixException posix -> of(posix.errno());
      case UntrustedException untrusted -> NOT_PERMITTED;
      case NotCopiedException data -> DATA;
      case DamagedBackupException data -> DATA;
      case NoSuchFileException missing -> NOT_FOUND;
      case AccessDeniedException denied -> NOT_PERMITTED;
      case FileAlreadyExistsException there -> NOT_CREATED;
      case DirectoryNotEmptyException there -> NOT_CREATED;
      case NotDirectoryException there -> NOT_CREATED;
      case FileSystemException local -> IO;
      case IOException io -> UNAVAILABLE;
      case IllegalArgumentException usage -> USAGE;
      default -> INTERNAL;
    };
  }

  private static ExitCode of(Errno errno) {
    return switch (errno) {
      case ENOENT -> NOT_FOUND;
      case EPERM, EACCES, EROFS -> NOT_PERMITTED;
      case EEXIST, EISDIR, ENOTDIR, ENOTEMPTY -> NOT_CREATED;
      case EIO, ENOSPC, EDQUOT, EFBIG -> IO;
      case ETIMEDOUT -> UNAVAILABLE;
      case EAGAIN -> TRY_AGAIN;
      default -> REFUSED;
    };
  }
}
