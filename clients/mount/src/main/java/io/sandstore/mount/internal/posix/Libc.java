package io.sandstore.mount.internal.posix;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Calls the C library of 64-bit Linux by name, for calls that need not be fast. */
public final class Libc {
  public static final int O_RDWR = 2;
  public static final int O_CREAT = 0100;
  public static final int O_CLOEXEC = 02000000;

  private static final MemoryLayout STATE = Linker.Option.captureStateLayout();
  private static final long ERRNO =
      STATE.byteOffset(MemoryLayout.PathElement.groupElement("errno"));

  private record Signature(String function, FunctionDescriptor type) {}

  private static final Map<Signature, MethodHandle> HANDLES = new ConcurrentHashMap<>();

  private Libc() {}

  /**
   * Returns the function's result, or the negative errno.
   *
   * @param arguments ints, longs, strings and memory segments
   */
  public static int call(String function, Object... arguments) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment state = arena.allocate(STATE);
      List<Object> values = new ArrayList<>();
      values.add(state);
      FunctionDescriptor type = FunctionDescriptor.of(JAVA_INT);
      for (Object argument : arguments) {
        values.add(argument instanceof String text ? arena.allocateFrom(text) : argument);
        type = type.appendArgumentLayouts(layout(argument));
      }
      MethodHandle handle = HANDLES.computeIfAbsent(new Signature(function, type), Libc::link);
      int result = (int) handle.invokeWithArguments(values);
      return result >= 0 ? result : -state.get(JAVA_INT, ERRNO);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e); // C throws nothing.
    }
  }

  /** Returns a result of {@link #call}, unless it is an error. */
  public static int check(String action, int result) throws IOException {
    if (result < 0) {
      throw new IOException("cannot %s: errno %d".formatted(action, -result));
    }
    return result;
  }

  public static void close(int descriptor) {
    call("close", descriptor);
  }

  private static MemoryLayout layout(Object argument) {
    return switch (argument) {
      case Integer _ -> JAVA_INT;
      case Long _ -> JAVA_LONG;
      default -> ADDRESS;
    };
  }

  @SuppressWarnings("restricted")
  private static MethodHandle link(Signature signature) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow(signature.function()),
        signature.type(),
        Linker.Option.captureCallState("errno"));
  }
}
