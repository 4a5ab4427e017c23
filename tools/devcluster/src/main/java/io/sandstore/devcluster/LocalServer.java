package io.sandstore.devcluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.host.internal.MountEntry;
import io.sandstore.host.internal.Platform;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An S3 gateway or a FUSE mount that runs as a process on this machine. Its log and its process ID
 * are in the files NAME.log and NAME.pid, so a later program can stop it. NAME is {@code s3}, or
 * the last name of the mount point. One thread starts it; any thread may stop it.
 */
public final class LocalServer {

  /** Starts the line that a gateway prints once it accepts requests. */
  public static final String GATEWAY_READY = "S3 for ";

  private static final Pattern SUPERVISOR = Pattern.compile("supervised by process (\\d+),");
  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);
  private static final Duration STOP_LIMIT = Duration.ofSeconds(15);

  /** Chooses the build of {@code sandstore}, its environment and its cluster. */
  @FunctionalInterface
  public interface Program {
    ProcessBuilder command(List<String> arguments);
  }

  /** A started process, and the length of the log before it. */
  private record Launch(Process process, long logOffset) {}

  private final Program program;
  private final List<String> arguments;
  private final @Nullable Path mountPoint;
  private final boolean supervised;
  private final Path log;
  private final ProcessFile processFile;
  private volatile @Nullable Launch launch;

  /** The process file still has the command that starts the supervisor. */
  private boolean awaitsSupervisor;

  private LocalServer(Path directory, Program program, @Nullable Path point, boolean supervised) {
    String name = point == null ? "s3" : String.valueOf(point.getFileName());
    this.program = program;
    this.mountPoint = point;
    this.supervised = supervised;
    this.log = directory.resolve(name + ".log");
    this.processFile = new ProcessFile(directory.resolve(name + ".pid"));
    this.arguments =
        point == null
            ? List.of("s3")
            : List.of("mount", point.toString(), supervised ? "--log=" + log : "--foreground");
  }

  /** Returns a gateway whose files are in the directory. */
  public static LocalServer gateway(Path directory, Program program) {
    return new LocalServer(directory, program, null, false);
  }

  /** Returns a mount that one process serves. It needs Linux. */
  public static LocalServer mount(Path directory, Program program, Path point) {
    return new LocalServer(directory, program, point.toAbsolutePath(), false);
  }

  /** Returns a mount in the background, as users start it. Its process is the supervisor. */
  public static LocalServer supervisedMount(Path directory, Program program, Path point) {
    return new LocalServer(directory, program, point.toAbsolutePath(), true);
  }

  public Path log() {
    return log;
  }

  /**
   * Starts the command with these options, and returns without waiting. Output is appended to the
   * log.
   *
   * @return the command's process, which for a supervised mount exits once that is ready
   * @throws IllegalStateException if it is already running
   */
  public synchronized Process start(List<String> options) throws IOException {
    if (process().isPresent()) {
      throw new IllegalStateException("cannot %s: it is already running".formatted(action()));
    }
    if (mountPoint != null) {
      Files.createDirectories(mountPoint);
    }
    List<String> all = new ArrayList<>(arguments);
    all.addAll(options);
    long logOffset = log.toFile().length();
    Process process = run(all);
    launch = new Launch(process, logOffset);
    awaitsSupervisor = supervised;
    processFile.write(process.toHandle());
    return process;
  }

  private Process run(List<String> words) throws IOException {
    ProcessBuilder builder = program.command(words).redirectErrorStream(true);
    Process process =
        builder.redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile())).start();
    process.getOutputStream().close();
    return process;
  }

  /**
   * Returns true once the latest start accepts requests. Never accesses the mounted file system.
   *
   * @throws IOException with the output of that start, if it has failed
   */
  public boolean isReady() throws IOException {
    Launch latest = latest();
    boolean exited = !latest.process.isAlive();
    if (exited && !(supervised && process().isPresent())) {
      throw failure(latest, "");
    }
    if (supervised) {
      return exited;
    }
    return mountPoint == null ? output(latest).contains(GATEWAY_READY) : isMounted(mountPoint);
  }

  /** Waits until {@link #isReady}. After a timeout the process still runs. */
  public void awaitReady(Duration limit) throws IOException, InterruptedException {
    long start = System.nanoTime();
    while (!isReady()) {
      if (System.nanoTime() - start > limit.toNanos()) {
        throw failure(latest(), "timed out after %d s; ".formatted(limit.toSeconds()));
      }
      latest().process.waitFor(POLL_INTERVAL);
    }
  }

  private Launch latest() {
    Launch latest = launch;
    if (latest == null) {
      throw new IllegalStateException("cannot wait for a server that was not started");
    }
    return latest;
  }

  private static boolean isMounted(Path point) throws IOException {
    return Platform.usesLinuxInterfaces()
        && MountEntry.at(point).filter(MountEntry::isSandstore).isPresent();
  }

  private String output(Launch from) throws IOException {
    try (InputStream in = Files.newInputStream(log)) {
      in.skipNBytes(from.logOffset);
      return new String(in.readAllBytes(), UTF_8).strip();
    }
  }

  private IOException failure(Launch of, String reason) throws IOException {
    return new IOException("cannot %s: %s%s".formatted(action(), reason, output(of)));
  }

  private String action() {
    return mountPoint == null ? "start the S3 gateway" : "mount " + mountPoint;
  }

  /** Returns its process if it runs, whichever program has started it. */
  public synchronized Optional<ProcessHandle> process() throws IOException {
    Launch latest = launch;
    if (awaitsSupervisor && latest != null) {
      if (latest.process.isAlive()) {
        return Optional.of(latest.process.toHandle());
      }
      awaitsSupervisor = false;
      Matcher printed = SUPERVISOR.matcher(output(latest));
      Optional<ProcessHandle> supervisor =
          printed.find() ? ProcessHandle.of(Long.parseLong(printed.group(1))) : Optional.empty();
      if (supervisor.isPresent()) {
        processFile.write(supervisor.get());
      }
    }
    return processFile.process();
  }

  /**
   * Sends SIGTERM, and SIGKILL after 15 seconds. Then kills its child processes, and detaches a
   * mount that is left. Does nothing if nothing is left.
   */
  public synchronized void stop() throws IOException {
    List<ProcessHandle> children = process().stream().flatMap(ProcessHandle::descendants).toList();
    processFile.end(STOP_LIMIT);
    children.forEach(ProcessHandle::destroyForcibly);
    Files.deleteIfExists(processFile.file());
    if (mountPoint != null && isMounted(mountPoint)) {
      Process umount = run(List.of("umount", "--lazy", mountPoint.toString()));
      ProcessFile.awaitEnd(umount.toHandle(), STOP_LIMIT);
      if (isMounted(mountPoint)) {
        throw new IOException("cannot unmount %s; see %s".formatted(mountPoint, log));
      }
    }
  }

  /** Sends SIGKILL to it and its children, and waits until it has exited. A mount stays behind. */
  public synchronized void kill() throws IOException {
    Optional<ProcessHandle> process = process();
    if (process.isPresent()) {
      List<ProcessHandle> children = process.get().descendants().toList();
      process.get().destroyForcibly(); // First, or a supervisor would replace its child.
      children.forEach(ProcessHandle::destroyForcibly);
      ProcessFile.kill(process.get());
    }
  }
}
