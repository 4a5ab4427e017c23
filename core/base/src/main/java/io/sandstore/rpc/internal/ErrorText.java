package io.sandstore.rpc.internal;

import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.NotLinkException;
import java.util.Locale;

/** Formats exceptions for users of the command-line tools. Only internal errors name a class. */
public final class ErrorText {

  private ErrorText() {}

  /**
   * Returns the exception's message, supplying a reason where the JDK gives none. Control
   * characters are escaped; a message about a file or an argument is always one line.
   */
  public static String of(Throwable failure) {
    if (Failures.isInternal(failure)) {
      return Escapes.text(Failures.internal(failure));
    }
    if (failure instanceof PosixException posix) {
      return Escapes.value(posix.errno() + ": " + posix.getMessage());
    }
    if (failure instanceof FileSystemException local) {
      return Escapes.value(
          local.getFile() == null ? reason(local) : local.getFile() + ": " + reason(local));
    }
    String message = failure.getMessage();
    Throwable cause = failure.getCause();
    // A wrapper without a message of its own uses cause.toString(), which has the class name.
    if (cause != null && (message == null || message.equals(cause.toString()))) {
      return of(cause);
    }
    if (message == null) {
      return typeInWords(failure);
    }
    // Other messages may quote the output of a program.
    return failure instanceof IllegalArgumentException
        ? Escapes.value(message)
        : Escapes.text(message);
  }

  private static String reason(FileSystemException failure) {
    if (failure.getReason() != null) {
      return failure.getReason();
    }
    return switch (failure) {
      case NoSuchFileException _ -> "no such file or directory";
      case AccessDeniedException _ -> "permission denied";
      case FileAlreadyExistsException _ -> "already exists";
      case DirectoryNotEmptyException _ -> "directory not empty";
      case NotDirectoryException _ -> "not a directory";
      case NotLinkException _ -> "not a symbolic link";
      case FileSystemLoopException _ -> "too many levels of symbolic links";
      default -> "file system error";
    };
  }

  /** Turns {@code ClosedChannelException} into "closed channel error". */
  private static String typeInWords(Throwable failure) {
    String type = failure.getClass().getSimpleName().replaceFirst("(Exception|Error)$", "");
    String words = type.replaceAll("(?<=[a-z])(?=[A-Z])", " ").toLowerCase(Locale.ROOT);
    return (words + " error").strip();
  }
}
