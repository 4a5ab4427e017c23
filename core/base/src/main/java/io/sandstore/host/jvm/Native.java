package io.sandstore.host.jvm;

import io.sandstore.host.internal.SystemError;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;

/** What the JDK does not offer of files: calls of the C library that take a descriptor. */
final class Native {

  static final int O_RDONLY = 0;
  static final int O_RDWR = 2;
  private static final Linker LINKER = Linker.nativeLinker();
  private static final MemoryLayout STATE = Linker.Option.captureStateLayout();
  private static final long ERRNO =
      STATE.byteOffset(MemoryLayout.PathElement.groupElement("errno"));
  private static final Optional<MethodHandle> OPEN =
      handle(
          "open",
          FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT),
          Linker.Option.captureCallState("errno"));
  private static final Optional<MethodHandle> CLOSE =
      handle("close", FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));

  private Native() {}

  /** What is to be done with a descriptor; 0 if it went well. */
  @FunctionalInterface
  interface Call {
    int with(int descriptor) throws Throwable;
  }

  static boolean canOpen() {
    return OPEN.isPresent() && CLOSE.isPresent();
  }

  /** A function, if this system's C library has it. */
  @SuppressWarnings("restricted")
  static Optional<MethodHandle> handle(
      String name, FunctionDescriptor type, Linker.Option... options) {
    return LINKER
        .defaultLookup()
        .find(name)
        .map(symbol -> LINKER.downcallHandle(symbol, type, options));
  }

  /** Opens what is there, calls, closes it; what the call returned. */
  static int open(Path path, int flags, Call call) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment name = arena.allocateFrom(path.toString());
      MemorySegment state = arena.allocate(STATE);
      int descriptor = (int) OPEN.orElseThrow().invokeExact(state, name, flags);
      if (descriptor < 0) {
        int errno = state.get(ValueLayout.JAVA_INT, ERRNO);
        throw errno == SystemError.ENOENT.number()
            ? new NoSuchFileException(path.toString())
            : new IOException("cannot open " + path + ": errno " + errno);
      }
      try {
        return call.with(descriptor);
      } finally {
        int ignored = (int) CLOSE.orElseThrow().invokeExact(descriptor);
      }
    } catch (IOException | RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IOException("a system call failed on " + path, e);
    }
  }
}
