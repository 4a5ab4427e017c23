package io.sandstore.host;

import java.net.UnknownHostException;
import java.nio.file.FileSystemException;
import java.util.Locale;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Describes exceptions in plain words, for error messages and log lines. */
public final class Failures {

  private Failures() {}

  /** Returns the reason for a failure without Java class names. Never empty. */
  public static String describe(@Nullable Throwable failure) {
    if (failure == null) {
      return "unknown error";
    }
    String message = failure.getMessage();
    Throwable cause = failure.getCause();
    boolean blank = message == null || message.isBlank();
    if (cause != null && (blank || cause.toString().equals(message))) {
      return describe(cause); // a wrapper, such as ExecutionException
    }
    if (message == null || blank) {
      return failure instanceof TimeoutException ? "timed out" : words(failure);
    }
    // The JDK puts only the path or the host name into these messages.
    boolean lacksReason =
        failure instanceof FileSystemException file
            ? file.getReason() == null
            : failure instanceof UnknownHostException && !message.contains(" ");
    return lacksReason ? message + ": " + words(failure) : message;
  }

  /** Turns {@code NoSuchFileException} into "no such file". */
  private static String words(Throwable failure) {
    String name = failure.getClass().getSimpleName().replaceFirst("(Exception|Error)$", "");
    return switch (name) {
      case "" -> "unknown error";
      case "IO" -> "I/O error";
      case "EOF" -> "unexpected end of data";
      case "Connect" -> "cannot connect";
      default -> name.replaceAll("(?<=[a-z])(?=[A-Z])", " ").toLowerCase(Locale.ROOT);
    };
  }
}
