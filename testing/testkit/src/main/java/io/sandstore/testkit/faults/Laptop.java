package io.sandstore.testkit.faults;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A client machine that has a {@link SlowLink} and can sleep. It is a new network namespace, which
 * reaches only the given endpoints and shares the caller's files and mounts. Needs root, gcc, ip
 * and nsenter.
 */
public final class Laptop implements AutoCloseable {

  /** Longer than a client session, a lock and a mount's calls last by default. */
  public static final Duration PAST_TIMEOUTS = Duration.ofSeconds(80);

  private final Path clockLibrary;
  private final Path clockFile;
  private final ControlWord suspendedSeconds;
  private final SlowLink link;
  private final Path namespace;

  /**
   * @param directory for this laptop's helper programs and control files
   * @param endpoints servers as {@code 127.0.0.1:PORT}, which have the same address on the laptop
   */
  public Laptop(Path directory, List<String> endpoints, SlowLink.Speed speed) throws IOException {
    clockLibrary = NativeCode.library("suspend", directory);
    clockFile = directory.resolve("suspended").toAbsolutePath();
    suspendedSeconds = new ControlWord(clockFile);
    link = new SlowLink(directory, endpoints, speed);
    namespace = namespaceOf(link.process.toHandle());
  }

  public SlowLink link() {
    return link;
  }

  /** Changes a command so that it and its descendants run on the laptop, and returns it. */
  public ProcessBuilder host(ProcessBuilder command) {
    List<String> words = new ArrayList<>(List.of("nsenter", "--net=" + namespace));
    words.addAll(command.command());
    command.environment().put("SANDSTORE_SOCKET_DIR", "off"); // a Unix socket would bypass the link
    command.environment().put("SUSPENDED_SECONDS", clockFile.toString());
    command
        .environment()
        .merge("LD_PRELOAD", clockLibrary.toString(), (others, own) -> others + ":" + own);
    return command.command(words);
  }

  /** Stops all processes and the link for a time, during which all clocks advance. */
  public void sleep(Duration time) throws IOException, InterruptedException {
    stopFor(time, 0);
  }

  /**
   * Like {@link #sleep}, but the monotonic clock omits the whole seconds, as under a closed lid.
   */
  public void suspend(Duration time) throws IOException, InterruptedException {
    stopFor(time, time.toSeconds());
  }

  private void stopFor(Duration time, long omittedSeconds)
      throws IOException, InterruptedException {
    link.disconnect();
    try {
      signalAll("STOP");
      // The margin covers threads that stop late, whose clock must not go back.
      Thread.sleep(time.plusMillis(100));
      suspendedSeconds.set(suspendedSeconds.get() + omittedSeconds);
    } finally {
      signal("CONT", processes());
      link.reconnect();
    }
  }

  /** Repeats until no process has forked meanwhile. */
  private void signalAll(String name) throws IOException {
    Set<Long> signaled = new HashSet<>();
    for (List<Long> found = processes(); signaled.addAll(found); found = processes()) {
      signal(name, found);
    }
  }

  private static void signal(String name, List<Long> pids) throws IOException {
    // kill fails if one of them has exited, but still signals the others.
    String targets = pids.stream().map(String::valueOf).collect(Collectors.joining(" "));
    Shell.run(List.of("sh", "-c", "kill -" + name + " " + targets + " || true"));
  }

  /** Includes daemons, which are no longer descendants of this process. */
  private List<Long> processes() {
    return ProcessHandle.allProcesses().filter(this::hosts).map(ProcessHandle::pid).toList();
  }

  private boolean hosts(ProcessHandle process) {
    try {
      return process.pid() != link.process.pid()
          && Files.isSameFile(namespaceOf(process), namespace)
          && link.process.isAlive(); // otherwise another process may have its ID
    } catch (IOException exited) {
      return false;
    }
  }

  private static Path namespaceOf(ProcessHandle process) {
    return Path.of("/proc/" + process.pid() + "/ns/net");
  }

  /** Kills the laptop's processes and removes its namespaces. */
  @Override
  public void close() throws IOException {
    signalAll("KILL");
    link.process.destroyForcibly();
  }
}
