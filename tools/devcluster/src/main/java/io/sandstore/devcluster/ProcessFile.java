package io.sandstore.devcluster;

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

  /** Returns the process if it runs. If it was just killed, waits until it has exited. */
  public Optional<ProcessHandle> process() throws IOException {
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    String text = Files.readString(file).strip();
    if (!text.matches("[0-9]{1,18}( [0-9]{1,18})?")) {
      return Optional.empty();
    }
    String[] fields = text.split(" ", -1);
    Optional<ProcessHandle> found = ProcessHandle.of(Long.parseLong(fields[0]));
    if (found.isEmpty() || !isOurs(found.get(), fields)) {
      return Optional.empty();
    }
    ProcessState state = ProcessState.of(found.get());
    boolean gone =
        state == ProcessState.EXITED
            || (state == ProcessState.EXITING && endsWithin(found.get(), KILLED_WITHIN));
    return gone ? Optional.empty() : found;
  }

  private boolean isOurs(ProcessHandle process, String[] fields) throws IOException {
    if (fields.length == 2) {
      return Math.abs(began(process) - Long.parseLong(fields[1])) <= BEGAN_WITHIN_MS;
    }
    // Release 0.1.0 wrote only a node's process ID. A process that reuses it is newer than the
    // file.
    return began(process) <= Files.getLastModifiedTime(file).toMillis() + BEGAN_WITHIN_MS
        && ProcessState.commandLine(process).contains(LocalCluster.PROGRAM + " node");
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
      kill(process);
    }
  }

  /** Sends SIGKILL and waits until the process has exited. */
  static void kill(ProcessHandle process) throws IOException {
    process.destroyForcibly();
    if (!endsWithin(process, KILLED_WITHIN)) {
      throw new IOException("process %d is still running after SIGKILL".formatted(process.pid()));
    }
  }

  private static boolean endsWithin(ProcessHandle process, Duration limit) throws IOException {
    try {
      if (process.parent().equals(Optional.of(ProcessHandle.current()))) {
        process.onExit().get(limit.toMillis(), TimeUnit.MILLISECONDS);
        return true;
      }
      // For another parent's child, onExit() also waits until that parent reaps it.
      long start = System.nanoTime();
      while (ProcessState.of(process) != ProcessState.EXITED) {
        if (System.nanoTime() - start > limit.toNanos()) {
          return false;
        }
        Thread.sleep(20);
      }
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
