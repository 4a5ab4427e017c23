package io.sandstore.trees.copy;

import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.host.internal.IoTask;
import io.sandstore.host.internal.SystemError;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Collects the errors of single paths, so that a command can finish the others and then fail. A
 * sole error is thrown as it is. Several are reported as they occur, and then counted. Thread-safe.
 */
public final class EntryFailures implements AutoCloseable {
  /** Counts errors that were reported already. Its cause is the first of them. */
  public static final class SeveralException extends IOException {
    private static final long serialVersionUID = 1;

    private SeveralException(long count, IOException first) {
      super(count + " paths failed; all others are done", first);
    }
  }

  private final Consumer<IOException> reporter;
  private @Nullable IOException first;
  private boolean firstReported;
  private long count;

  public EntryFailures(Consumer<IOException> reporter) {
    this.reporter = reporter;
  }

  /** Returns false for an outage, a lack of space, or another error that every path would get. */
  static boolean affectsOnePath(IOException error) {
    return error instanceof PosixException e
        ? !Outages.isOutage(e) && e.errno() != Errno.ENOSPC && e.errno() != Errno.EDQUOT
        : error instanceof FileSystemException && !SystemError.isShortage(error);
  }

  /** Records an error whose message names its path. */
  public synchronized void add(IOException error) {
    count++;
    if (first == null) {
      first = error;
    } else {
      reportFirst();
      reporter.accept(error);
    }
  }

  /** Records an error if it affects only this path, and throws it otherwise. */
  public void addOrThrow(String path, IOException error) throws IOException {
    if (!affectsOnePath(error)) {
      throw error;
    }
    add(named(path, error));
  }

  /** Returns false if the task has failed for its path. */
  public boolean attempt(String path, IoTask task) throws IOException {
    try {
      task.run();
      return true;
    } catch (IOException e) {
      addOrThrow(path, e);
      return false;
    }
  }

  /** Returns a result that records the error of a step, unless its file has been removed. */
  public StepBatch.Result unlessGone(String path) {
    return cause -> {
      if (cause.errno() != Errno.ESTALE && cause.errno() != Errno.ENOENT) {
        addOrThrow(path, cause);
      }
    };
  }

  private static IOException named(String path, IOException error) {
    return switch (error) {
      case PosixException e when !String.valueOf(e.getMessage()).contains(path) ->
          new PosixException(e.errno(), path + ": " + e.getMessage());
      case AccessDeniedException e when isOfTemporary(e) ->
          new AccessDeniedException(path, null, "no permission to write its copy");
      case FileSystemException e when isOfTemporary(e) ->
          new FileSystemException(path, null, e.getReason());
      default -> error;
    };
  }

  private static boolean isOfTemporary(FileSystemException error) {
    return error.getFile() == null || PartialFiles.hasPartialName(error.getFile());
  }

  public synchronized long count() {
    return count;
  }

  /** Throws the sole error, or a {@link SeveralException}. */
  public synchronized void requireNone() throws IOException {
    if (first != null) {
      firstReported = true;
      throw count == 1 ? first : new SeveralException(count, first);
    }
  }

  private void reportFirst() {
    if (first != null && !firstReported) {
      firstReported = true;
      reporter.accept(first);
    }
  }

  /** Reports a sole error if a more serious one has ended the command. */
  @Override
  public synchronized void close() {
    reportFirst();
  }
}
