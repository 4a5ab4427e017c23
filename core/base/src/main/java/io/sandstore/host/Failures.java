package io.sandstore.host;

import java.io.UncheckedIOException;
import java.net.UnknownHostException;
import java.nio.file.FileSystemException;
import java.util.Locale;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Describes exceptions in plain words, for error messages and log lines. */
public final class Failures {

  private static final int CAUSES_MAX = 16; // Causes can form a cycle.
  private static final int CHARS_MAX = 400;

  private Failures() {}

  /**
   * Returns the reason for a failure. Never empty. It has Java class names only if the failure
   * {@linkplain #isInternal is internal}.
   */
  public static String describe(@Nullable Throwable wrapped) {
    if (wrapped == null) {
      return "unknown error";
    }
    if (isInternal(wrapped)) {
      return internal(wrapped);
    }
    Throwable failure = unwrap(wrapped);
    String message = failure.getMessage();
    if (message == null || message.isBlank()) {
      return failure instanceof TimeoutException ? "timed out" : words(failure);
    }
    // The JDK puts only the path or the host name into these messages.
    boolean lacksReason =
        failure instanceof FileSystemException file
            ? file.getReason() == null
            : failure instanceof UnknownHostException && !message.contains(" ");
    return lacksReason ? message + ": " + words(failure) : message;
  }

  /**
   * Returns true for an unchecked exception or an error, also inside wrappers. An {@link
   * IllegalArgumentException} with a message reports invalid input, and so is not internal.
   */
  public static boolean isInternal(Throwable wrapped) {
    return switch (unwrap(wrapped)) {
      case UncheckedIOException _ -> false;
      case IllegalArgumentException invalid -> lacksMessage(invalid);
      case RuntimeException _, Error _ -> true;
      default -> false;
    };
  }

  /** Returns the class and message of an unexpected exception and of its root cause, shortened. */
  public static String internal(Throwable wrapped) {
    Throwable failure = unwrap(wrapped);
    Throwable root = failure;
    for (int i = 0; i < CAUSES_MAX && root.getCause() != null; i++) {
      root = root.getCause();
    }
    String text = "internal error: " + shorten(failure);
    return failure.getCause() == null ? text : text + ", caused by " + shorten(root);
  }

  /** Skips wrappers that have no message of their own, such as {@code ExecutionException}. */
  private static Throwable unwrap(Throwable wrapped) {
    Throwable failure = wrapped;
    for (int i = 0; i < CAUSES_MAX; i++) {
      Throwable cause = failure.getCause();
      if (cause == null
          || !(lacksMessage(failure) || cause.toString().equals(failure.getMessage()))) {
        break;
      }
      failure = cause;
    }
    return failure;
  }

  private static boolean lacksMessage(Throwable failure) {
    String message = failure.getMessage();
    return message == null || message.isBlank();
  }

  private static String shorten(Throwable failure) {
    String text = failure.toString();
    return text.length() > CHARS_MAX ? text.substring(0, CHARS_MAX) + "..." : text;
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
