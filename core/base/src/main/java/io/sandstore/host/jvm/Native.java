package io.sandstore.host.jvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.Platform;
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

/** Calls the file functions of the C library that the JDK does not offer. */
final class Native {

  private static final int O_RDONLY = 0;
  private static final int O_RDWR = 2;
  private static final Linker LINKER = Linker.nativeLinker();
  private static final MemoryLayout STATE = Linker.Option.captureStateLayout();
  private static final long ERRNO =
      STATE.byteOffset(MemoryLayout.PathElement.groupElement("errno"));
  private static final Optional<MethodHandle> OPEN =
      handle(
          "open",
          FunctionDescriptor.of(JAVA_INT, ValueLayout.ADDRESS, JAVA_INT),
          Linker.Option.captureCallState("errno"));
  private static final FunctionDescriptor ON_DESCRIPTOR = FunctionDescriptor.of(JAVA_INT, JAVA_INT);
  private static final Optional<MethodHandle> CLOSE = handle("close", ON_DESCRIPTOR);
  private static final Optional<MethodHandle> FSYNC = handle("fsync", ON_DESCRIPTOR);
  private static final Optional<MethodHandle> SYNCFS = handle("syncfs", ON_DESCRIPTOR);
  private static final Optional<MethodHandle> FALLOCATE =
      handle("posix_fallocate", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG));
  private static final Optional<MethodHandle> STATVFS =
      handle("statvfs", FunctionDescriptor.of(JAVA_INT, ValueLayout.ADDRESS, ValueLayout.ADDRESS));

  // struct statvfs of glibc and musl on 64-bit Linux: eleven words, room for what may be added.
  private static final int STATVFS_BYTES = 256;
  private static final int F_FILES = 40;
  private static final int F_FAVAIL = 56;

  /** Linked on first use, which clients never reach. */
  private static final class Advice {
    static final int WILLNEED = 3;
    static final Optional<MethodHandle> FADVISE =
        handle(
            "posix_fadvise",
            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));
  }

  private Native() {}

  /** What is to be done with a descriptor; 0 if it went well. */
  @FunctionalInterface
  private interface Call {
    int with(int descriptor) throws Throwable;
  }

  private static boolean isAvailableOnLinux(Optional<MethodHandle> function) {
    return Platform.usesLinuxInterfaces()
        && function.isPresent()
        && OPEN.isPresent()
        && CLOSE.isPresent();
  }

  static boolean hasSyncfs() {
    return isAvailableOnLinux(SYNCFS);
  }

  /**
   * Makes every small block since the last snapshot durable with one syncfs(2), where an fsync per
   * file would take one journal commit each. Since Linux 5.8 it also reports write-back errors.
   */
  static void syncfs(Path directory) throws IOException {
    sync("syncfs", SYNCFS, directory);
  }

  /** Unlike FileChannel.force on macOS, this does not flush the drive's cache. */
  static void fsync(Path path) throws IOException {
    sync("fsync", FSYNC, path);
  }

  private static void sync(String name, Optional<MethodHandle> function, Path path)
      throws IOException {
    MethodHandle sync = function.orElseThrow(() -> new IOException("this system has no " + name));
    if (open(path, O_RDONLY, d -> (int) sync.invokeExact(d)) != 0) {
      throw new IOException(name + " failed on " + path);
    }
  }

  /**
   * Extends a file and reserves its space in few extents, without writing. On 64-bit Linux only.
   *
   * @return false if this system or file system does not support posix_fallocate(3)
   * @throws NoRoomException if there is not enough free space
   */
  static boolean allocate(Path file, long bytes) throws IOException {
    if (!isAvailableOnLinux(FALLOCATE) || ValueLayout.ADDRESS.byteSize() != 8) {
      return false;
    }
    int error = open(file, O_RDWR, d -> (int) FALLOCATE.orElseThrow().invokeExact(d, 0L, bytes));
    if (error == SystemError.ENOSPC.number() || error == SystemError.EDQUOT.number()) {
      throw new NoRoomException(
          "no space left to allocate %d bytes for %s".formatted(bytes, file.getFileName()));
    }
    return error == 0;
  }

  /** Returns true if the kernel has accepted the advice to load a range. On 64-bit Linux only. */
  static boolean willNeed(Path file, long position, long length) {
    if (!isAvailableOnLinux(Advice.FADVISE) || ValueLayout.ADDRESS.byteSize() != 8) {
      return false;
    }
    MethodHandle advise = Advice.FADVISE.orElseThrow();
    try {
      return open(
              file, O_RDONLY, d -> (int) advise.invokeExact(d, position, length, Advice.WILLNEED))
          == 0;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Returns the free inodes of a file system. Returns {@link Long#MAX_VALUE} if it creates inodes
   * on demand, or if this is not 64-bit Linux.
   */
  static long freeFiles(Path directory) throws IOException {
    return inodes(directory, F_FAVAIL);
  }

  /** As {@link #freeFiles}, but includes the inodes in use. */
  static long totalFiles(Path directory) throws IOException {
    return inodes(directory, F_FILES);
  }

  private static long inodes(Path directory, int field) throws IOException {
    if (!isAvailableOnLinux(STATVFS) || ValueLayout.ADDRESS.byteSize() != 8) {
      return Long.MAX_VALUE;
    }
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment path = arena.allocateFrom(directory.toString());
      MemorySegment result = arena.allocate(STATVFS_BYTES, 8);
      if ((int) STATVFS.orElseThrow().invokeExact(path, result) != 0) {
        throw new IOException("statvfs failed on " + directory);
      }
      boolean counted = result.get(JAVA_LONG, F_FILES) > 0;
      return counted ? result.get(JAVA_LONG, field) : Long.MAX_VALUE;
    } catch (IOException | RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IOException("statvfs failed on " + directory, e);
    }
  }

  /** Returns the effective uid of this process. */
  static int userId() throws IOException {
    try {
      return (int) handle("geteuid", FunctionDescriptor.of(JAVA_INT)).orElseThrow().invokeExact();
    } catch (Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IOException("geteuid failed", e);
    }
  }

  /** A function, if this system's C library has it. */
  @SuppressWarnings("restricted")
  private static Optional<MethodHandle> handle(
      String name, FunctionDescriptor type, Linker.Option... options) {
    return LINKER
        .defaultLookup()
        .find(name)
        .map(symbol -> LINKER.downcallHandle(symbol, type, options));
  }

  /** Opens what is there, calls, closes it; what the call returned. */
  private static int open(Path path, int flags, Call call) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment name = arena.allocateFrom(path.toString());
      MemorySegment state = arena.allocate(STATE);
      int descriptor = (int) OPEN.orElseThrow().invokeExact(state, name, flags);
      if (descriptor < 0) {
        int errno = state.get(JAVA_INT, ERRNO);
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
