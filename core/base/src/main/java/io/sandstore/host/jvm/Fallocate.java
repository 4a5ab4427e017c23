package io.sandstore.host.jvm;

import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.Platform;
import io.sandstore.host.internal.SystemError;
import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import java.util.Optional;

/**
 * posix_fallocate(3): room for a file without a byte written, in few pieces of the disk. On 64-bit
 * Linux only.
 */
final class Fallocate {

  private static final Optional<MethodHandle> FALLOCATE =
      Platform.usesLinuxInterfaces() && ValueLayout.ADDRESS.byteSize() == 8
          ? Native.handle(
              "posix_fallocate",
              FunctionDescriptor.of(
                  ValueLayout.JAVA_INT,
                  ValueLayout.JAVA_INT,
                  ValueLayout.JAVA_LONG,
                  ValueLayout.JAVA_LONG))
          : Optional.empty();

  private Fallocate() {}

  /**
   * Makes a file that long, with room for all of it.
   *
   * @return false if this system or file system has no way to do so
   * @throws NoRoomException if there is not so much
   */
  static boolean allocate(Path file, long bytes) throws IOException {
    if (FALLOCATE.isEmpty() || !Native.canOpen()) {
      return false;
    }
    MethodHandle allocate = FALLOCATE.get();
    int error = Native.open(file, Native.O_RDWR, d -> (int) allocate.invokeExact(d, 0L, bytes));
    if (error == SystemError.ENOSPC.number() || error == SystemError.EDQUOT.number()) {
      throw new NoRoomException(
          "no space left to allocate %d bytes for %s".formatted(bytes, file.getFileName()));
    }
    return error == 0;
  }
}
