package io.sandstore.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Says which process was started, for whoever looks after it later. The number may be another
 * program's by now: ours is the one that began when the file says, within what the kernel's boot
 * time wanders.
 */
public record ProcessFile(Path file) {

  private static final long BEGAN_WITHIN_MS = 5_000;

  /** Only a disk or a debugger holds up one that was killed. */
  private static final Duration KILLED_WITHIN = Duration.ofSeconds(30);

  public void write(ProcessHandle process) throws IOException {
    Files.writeString(file, process.pid() + " " + began(process));
  }

  /** The process, if it runs. */
  public Optional<ProcessHandle> process() throws IOException {
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    String text = Files.readString(file).strip();
    if (!text.matches("[0-9]{1,18} [0-9]{1,18}")) {
      return Optional.empty();
    }
    long pid = Long.parseLong(text.substring(0, text.indexOf(' ')));
    long began = Long.parseLong(text.substring(text.indexOf(' ') + 1));
    return ProcessHandle.of(pid)
        .filter(ProcessHandle::isAlive)
        .filter(p -> Math.abs(began(p) - began) <= BEGAN_WITHIN_MS);
  }

  /** Asks the process to end, if it runs, and makes it after a while. */
  public void end(Duration patience) throws IOException {
    Optional<ProcessHandle> running = process();
    if (running.isPresent()) {
      running.get().destroy();
      awaitEnd(running.get(), patience);
    }
  }

  /** Waits for a process that was asked to end, and makes it after a while. */
  static void awaitEnd(ProcessHandle process, Duration patience) throws IOException {
    if (!endsWithin(process, patience)) {
      process.destroyForcibly();
      if (!endsWithin(process, KILLED_WITHIN)) {
        throw new IOException("process %d is still running after SIGKILL".formatted(process.pid()));
      }
    }
  }

  private static boolean endsWithin(ProcessHandle process, Duration limit) throws IOException {
    try {
      process.onExit().get(limit.toMillis(), TimeUnit.MILLISECONDS);
      return true;
    } catch (TimeoutException e) {
      return false;
    } catch (ExecutionException e) {
      throw new IOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException(
          "interrupted while waiting for process %d to exit".formatted(process.pid()), e);
    }
  }

  private static long began(ProcessHandle process) {
    return process.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
  }
}
