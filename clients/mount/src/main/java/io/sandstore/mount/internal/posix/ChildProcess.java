package io.sandstore.mount.internal.posix;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A process that inherits descriptors and the standard streams. Not thread-safe. */
public final class ChildProcess {

  /** The child's number of the first descriptor that it is given. */
  public static final int FIRST_DESCRIPTOR = 3;

  private static final int F_DUPFD_CLOEXEC = 1030;
  private static final int WNOHANG = 1;
  private static final int ENOENT = 2;
  private static final int SIGKILL = 9;
  private static final int SIGTERM = 15;

  /** More than posix_spawn_file_actions_t takes in glibc and musl. */
  private static final int ACTIONS_BYTES = 256;

  private final int pid;
  private boolean exited;

  private ChildProcess(int pid) {
    this.pid = pid;
  }

  /**
   * Starts a program from the PATH.
   *
   * @param variables are added to this process's environment
   * @throws FileNotFoundException if the program is not installed
   */
  public static ChildProcess start(
      List<String> command, Map<String, String> variables, List<Integer> descriptors)
      throws IOException {
    Map<String, String> all = new HashMap<>(System.getenv());
    all.putAll(variables);
    List<String> environment = new ArrayList<>();
    all.forEach((name, value) -> environment.add(name + "=" + value));
    String program = command.getFirst();
    List<Integer> copies = new ArrayList<>();
    try (Arena arena = Arena.ofConfined()) {
      // Copies with higher numbers, so that placing one descriptor cannot overwrite another.
      int lowest = FIRST_DESCRIPTOR + descriptors.size();
      for (int descriptor : descriptors) {
        int copy = Libc.call("fcntl", descriptor, F_DUPFD_CLOEXEC, lowest);
        copies.add(Libc.check("copy a descriptor", copy));
      }
      MemorySegment actions = arena.allocate(ACTIONS_BYTES, 8);
      Libc.call("posix_spawn_file_actions_init", actions);
      for (int i = 0; i < copies.size(); i++) {
        Libc.call("posix_spawn_file_actions_adddup2", actions, copies.get(i), FIRST_DESCRIPTOR + i);
      }
      MemorySegment pid = arena.allocate(JAVA_INT);
      MemorySegment words = strings(arena, command);
      MemorySegment named = strings(arena, environment);
      int error =
          Libc.call("posix_spawnp", pid, program, actions, MemorySegment.NULL, words, named);
      Libc.call("posix_spawn_file_actions_destroy", actions);
      if (error == ENOENT) {
        throw new FileNotFoundException(program + " is not installed");
      }
      Libc.check("start " + program, -error);
      return new ChildProcess(pid.get(JAVA_INT, 0));
    } finally {
      copies.forEach(Libc::close);
    }
  }

  private static MemorySegment strings(Arena arena, List<String> all) {
    MemorySegment list = arena.allocate(ADDRESS, all.size() + 1L);
    for (int i = 0; i < all.size(); i++) {
      list.setAtIndex(ADDRESS, i, arena.allocateFrom(all.get(i)));
    }
    return list;
  }

  public boolean isAlive() {
    exited = exited || Libc.call("waitpid", pid, MemorySegment.NULL, WNOHANG) != 0;
    return !exited;
  }

  public void awaitExit() {
    exited = exited || Libc.call("waitpid", pid, MemorySegment.NULL, 0) == pid;
  }

  public void terminate() {
    if (isAlive()) {
      Libc.call("kill", pid, SIGTERM);
    }
  }

  /** Kills the process group that the child leads, or has led. */
  public void killGroup() {
    Libc.call("kill", -pid, SIGKILL);
  }
}
