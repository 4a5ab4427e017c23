package io.sandstore.chaos.mixed;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;

/**
 * System calls that must work while a mount hangs. Starting {@code kill} or {@code umount} would
 * hang too, because a child process first closes this process's files on the mount.
 */
final class Libc {

  static final int SIGQUIT = 3;
  static final int SIGCONT = 18;
  static final int SIGSTOP = 19;
  private static final int MNT_FORCE_AND_DETACH = 3;

  private Libc() {}

  static void signal(ProcessHandle process, int signal) {
    if (process.isAlive()) {
      call("kill", ValueLayout.JAVA_INT, (int) process.pid(), signal);
    }
  }

  /** Fails all pending calls and detaches the mount, if there is one. */
  static void unmount(Path point) {
    try (Arena arena = Arena.ofConfined()) {
      call(
          "umount2",
          ValueLayout.ADDRESS,
          arena.allocateFrom(point.toString()),
          MNT_FORCE_AND_DETACH);
    }
  }

  @SuppressWarnings("restricted")
  private static void call(String function, MemoryLayout type, Object first, int second) {
    Linker linker = Linker.nativeLinker();
    try {
      linker
          .downcallHandle(
              linker.defaultLookup().findOrThrow(function),
              FunctionDescriptor.of(ValueLayout.JAVA_INT, type, ValueLayout.JAVA_INT))
          .invokeWithArguments(first, second);
    } catch (Throwable e) {
      throw new IllegalStateException("cannot call " + function, e);
    }
  }
}
