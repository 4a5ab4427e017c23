package io.sandstore.mount;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The helper of the system that may mount for those who may not. It opens the device, mounts it,
 * and sends the descriptor over a socket that it is started with; the JDK starts no process with a
 * socket, so the C library does.
 */
final class Fusermount {

  private static final String PROGRAM = "fusermount3";
  private static final String MISSING =
      "mounting without root needs '%s', which is not installed: install fuse3".formatted(PROGRAM);

  /** By which the program is told its socket. */
  private static final String SOCKET = "_FUSE_COMMFD";

  private static final int AF_UNIX = 1;
  private static final int SOCK_STREAM = 1;

  // msghdr and cmsghdr of 64-bit Linux.
  private static final int MESSAGE_BYTES = 56;
  private static final int DATA = 16;
  private static final int DATA_LENGTH = 24;
  private static final int CONTROL = 32;
  private static final int CONTROL_LENGTH = 40;
  private static final int CONTROL_BYTES = 24;
  private static final int DESCRIPTOR = 16;

  private final FuseKernel kernel;
  private final MethodHandle socketPair =
      FuseKernel.handle(
          "socketpair", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS));
  private final MethodHandle receive =
      FuseKernel.handle("recvmsg", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_INT));
  private final MethodHandle spawn =
      FuseKernel.handle(
          "posix_spawnp",
          FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS));
  private final MethodHandle await =
      FuseKernel.handle("waitpid", FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT));

  Fusermount(FuseKernel kernel) {
    this.kernel = kernel;
  }

  /**
   * Mounts on a directory. What the program has to say goes to this process's standard error.
   *
   * @param options as fusermount3 takes them
   * @return a descriptor of the device
   * @throws IOException with a line that says what to do if it cannot be
   */
  int mount(Path directory, String options) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment pair = arena.allocate(JAVA_INT, 2);
      check("socketpair", socketPair(pair));
      int theirs = pair.getAtIndex(JAVA_INT, 0);
      int ours = pair.getAtIndex(JAVA_INT, 1);
      int child;
      try {
        child = start(arena, theirs, List.of(PROGRAM, "-o", options, "--", directory.toString()));
      } finally {
        kernel.close(theirs);
      }
      int mounted;
      try {
        mounted = descriptor(arena, ours);
      } finally {
        kernel.close(ours);
      }
      FuseKernel.call(state -> (int) await.invokeExact(state, child, MemorySegment.NULL, 0));
      if (mounted < 0) {
        throw new IOException("%s failed to mount %s".formatted(PROGRAM, directory));
      }
      return mounted;
    }
  }

  private static void check(String what, long result) throws IOException {
    if (result < 0) {
      throw new IOException("%s failed: errno %d".formatted(what, -result));
    }
  }

  private long socketPair(MemorySegment pair) {
    return FuseKernel.call(
        state -> (int) socketPair.invokeExact(state, AF_UNIX, SOCK_STREAM, 0, pair));
  }

  private int start(Arena arena, int socket, List<String> command) throws IOException {
    Map<String, String> environment = new TreeMap<>(System.getenv());
    environment.put(SOCKET, Integer.toString(socket));
    List<String> variables = new ArrayList<>();
    environment.forEach((name, value) -> variables.add(name + "=" + value));
    MemorySegment child = arena.allocate(JAVA_INT);
    MemorySegment program = arena.allocateFrom(PROGRAM);
    MemorySegment none = MemorySegment.NULL;
    MemorySegment words = strings(arena, command);
    MemorySegment named = strings(arena, variables);
    long error =
        FuseKernel.call(
            state -> (int) spawn.invokeExact(state, child, program, none, none, words, named));
    if (error == KernelException.ENOENT) {
      throw new IOException(MISSING);
    }
    check(PROGRAM, -error);
    return child.get(JAVA_INT, 0);
  }

  /** As C has lists: pointers, and a null pointer behind them. */
  private static MemorySegment strings(Arena arena, List<String> all) {
    MemorySegment list = arena.allocate(ADDRESS, all.size() + 1L);
    for (int i = 0; i < all.size(); i++) {
      list.setAtIndex(ADDRESS, i, arena.allocateFrom(all.get(i)));
    }
    return list;
  }

  /** The descriptor that comes over a socket; negative if none does. */
  private int descriptor(Arena arena, int socket) {
    MemorySegment control = arena.allocate(CONTROL_BYTES, 8);
    MemorySegment data = arena.allocate(16, 8); // an iovec: one byte, which means nothing
    data.set(ADDRESS, 0, arena.allocate(1));
    data.set(JAVA_LONG, 8, 1);
    MemorySegment message = arena.allocate(MESSAGE_BYTES, 8);
    message.set(ADDRESS, DATA, data);
    message.set(JAVA_LONG, DATA_LENGTH, 1);
    message.set(ADDRESS, CONTROL, control);
    message.set(JAVA_LONG, CONTROL_LENGTH, CONTROL_BYTES);
    long count = FuseKernel.call(state -> (long) receive.invokeExact(state, socket, message, 0));
    boolean came = count > 0 && message.get(JAVA_LONG, CONTROL_LENGTH) >= DESCRIPTOR + 4;
    return came ? control.get(JAVA_INT, DESCRIPTOR) : -1;
  }

  static void unmount(Path directory, boolean lazily) throws IOException {
    List<String> command = new ArrayList<>(List.of(PROGRAM, "-u"));
    if (lazily) {
      command.add("-z");
    }
    command.add(directory.toString());
    Process process;
    try {
      process = new ProcessBuilder(command).redirectErrorStream(true).start();
    } catch (IOException e) {
      throw new IOException(MISSING, e);
    }
    String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    try {
      if (process.waitFor() != 0) {
        throw new IOException(said.strip());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    }
  }
}
