package io.sandstore.mount.internal.posix;

import java.io.IOException;
import java.lang.foreign.Linker;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Ends system calls that block in native code, where {@link Thread#interrupt} has no effect. */
public final class BlockedCalls {

  /** A real-time signal that neither the C library nor the JVM uses. */
  private static final int SIGNAL = 42;

  static {
    // Any function without effects will do as the handler.
    Libc.call("signal", SIGNAL, Linker.nativeLinker().defaultLookup().findOrThrow("getpid"));
    Libc.call("siginterrupt", SIGNAL, 1);
  }

  private BlockedCalls() {}

  /** Fails with EINTR the calls that platform threads with this prefix are blocked in right now. */
  public static void interrupt(String namePrefix) throws IOException {
    try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc/self/task"))) {
      for (Path thread : threads) {
        if (name(thread).startsWith(namePrefix)) {
          int id = Integer.parseInt(thread.getFileName().toString());
          Libc.call("tgkill", Libc.call("getpid"), id, SIGNAL);
        }
      }
    }
  }

  private static String name(Path thread) {
    try {
      return Files.readString(thread.resolve("comm"));
    } catch (IOException e) {
      return ""; // It has exited.
    }
  }
}
