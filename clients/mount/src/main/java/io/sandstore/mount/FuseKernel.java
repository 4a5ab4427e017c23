package io.sandstore.mount;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.StructLayout;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.VarHandle;

/**
 * The calls of the C library that a mount needs, the same on all 64-bit Linux. Each returns what C
 * does, or the negative errno.
 */
final class FuseKernel {

  static final int O_RDWR = 2;
  static final int O_CLOEXEC = 02000000;
  static final long MS_RDONLY = 1;
  static final long MS_NOSUID = 2;
  static final long MS_NODEV = 4;
  static final long MS_DIRSYNC = 128;
  static final int MNT_FORCE = 1;
  static final int MNT_DETACH = 2;
  static final int UMOUNT_NOFOLLOW = 8;
  private static final short POLLIN = 1;
  private static final long FUSE_DEV_IOC_CLONE = 0x8004e500L;

  private static final Linker LINKER = Linker.nativeLinker();
  private static final StructLayout STATE = Linker.Option.captureStateLayout();
  private static final VarHandle ERRNO =
      STATE.varHandle(MemoryLayout.PathElement.groupElement("errno"));

  private final MethodHandle open =
      handle("open", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT), 2);
  private final MethodHandle close = handle("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));
  private final MethodHandle writev =
      handle("writev", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_INT));
  private final MethodHandle mount =
      handle(
          "mount", FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS, ADDRESS, JAVA_LONG, ADDRESS));
  private final MethodHandle umount =
      handle("umount2", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT));
  private final MethodHandle pageSize = handle("getpagesize", FunctionDescriptor.of(JAVA_INT));
  private final MethodHandle ioctl =
      handle("ioctl", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, ADDRESS), 2);

  /** The two calls that every request takes. The compiler inlines only constant handles. */
  private static final class Device {
    static final MethodHandle READ =
        handle("read", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG));
    static final MethodHandle POLL =
        handle("poll", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT));
    static final MethodHandle WRITE =
        handle("write", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG));

    /** Receives errno on long-lived threads. */
    static final ThreadLocal<MemorySegment> STATES =
        ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(STATE));

    static long transfer(boolean reads, int fd, MemorySegment bytes) {
      if (Thread.currentThread().isVirtual()) {
        return call(state -> invoke(reads, state, fd, bytes));
      }
      MemorySegment state = STATES.get();
      long result = invoke(reads, state, fd, bytes);
      return result >= 0 ? result : -(int) ERRNO.get(state, 0L);
    }

    private static long invoke(boolean reads, MemorySegment state, int fd, MemorySegment bytes) {
      try {
        return reads
            ? (long) READ.invokeExact(state, fd, bytes, bytes.byteSize())
            : (long) WRITE.invokeExact(state, fd, bytes, bytes.byteSize());
      } catch (RuntimeException | Error e) {
        throw e;
      } catch (Throwable e) {
        throw new IllegalStateException(e); // C throws nothing.
      }
    }
  }

  private FuseKernel() {}

  /**
   * @throws UnsupportedOperationException on another system, with a line that says what to do
   */
  static FuseKernel linux() {
    String system = System.getProperty("os.name");
    String processor = System.getProperty("os.arch");
    boolean known = processor.equals("amd64") || processor.equals("aarch64");
    if (!system.equals("Linux") || !known) {
      throw new UnsupportedOperationException(
          "mount needs Linux on x86-64 or arm64, but this is %s on %s:".formatted(system, processor)
              + " use the S3 gateway ('sandstore s3') or the file commands of 'sandstore'");
    }
    return new FuseKernel();
  }

  /** The same bytes as the kernel's are behind these calls; all have the state first. */
  @SuppressWarnings("restricted")
  static MethodHandle handle(String name, FunctionDescriptor descriptor) {
    return LINKER.downcallHandle(
        LINKER.defaultLookup().findOrThrow(name),
        descriptor,
        Linker.Option.captureCallState("errno"));
  }

  @SuppressWarnings("restricted")
  private static MethodHandle handle(String name, FunctionDescriptor descriptor, int fixed) {
    return LINKER.downcallHandle(
        LINKER.defaultLookup().findOrThrow(name),
        descriptor,
        Linker.Option.captureCallState("errno"),
        Linker.Option.firstVariadicArg(fixed));
  }

  interface Call {
    Object invoke(MemorySegment state) throws Throwable;
  }

  /** What C returned, or the negative errno. */
  static long call(Call call) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment state = arena.allocate(STATE);
      long result = ((Number) call.invoke(state)).longValue();
      return result >= 0 ? result : -(int) ERRNO.get(state, 0L);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e); // C throws nothing
    }
  }

  int open(String path, int flags) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment name = arena.allocateFrom(path);
      return (int) call(state -> (int) open.invokeExact(state, name, flags));
    }
  }

  int close(int fd) {
    return (int) call(state -> (int) close.invokeExact(state, fd));
  }

  long read(int fd, MemorySegment into) {
    return Device.transfer(true, fd, into);
  }

  long write(int fd, MemorySegment from, long count) {
    return Device.transfer(false, fd, from.asSlice(0, count));
  }

  /** Writes a message that continues with one byte at address 0. Reading that gives EFAULT. */
  long writeWithUnreadableByte(int fd, MemorySegment message) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment iovecs =
          arena.allocateFrom(JAVA_LONG, message.address(), message.byteSize(), 0, 1);
      return call(state -> (long) writev.invokeExact(state, fd, iovecs, 2));
    }
  }

  /** True if a read would return something at once. */
  boolean isReadable(int fd) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment asked = arena.allocate(8, 4); // struct pollfd: what is wanted, what there is
      asked.set(JAVA_INT, 0, fd);
      asked.set(JAVA_SHORT, 4, POLLIN);
      long ready = call(state -> (int) Device.POLL.invokeExact(state, asked, 1L, 0));
      return ready > 0 && (asked.get(JAVA_SHORT, 6) & POLLIN) != 0;
    }
  }

  int mount(String source, String directory, String type, long flags, String data) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment from = arena.allocateFrom(source);
      MemorySegment at = arena.allocateFrom(directory);
      MemorySegment kind = arena.allocateFrom(type);
      MemorySegment more = arena.allocateFrom(data);
      return (int) call(state -> (int) mount.invokeExact(state, from, at, kind, flags, more));
    }
  }

  int unmount(String directory, int flags) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment at = arena.allocateFrom(directory);
      return (int) call(state -> (int) umount.invokeExact(state, at, flags));
    }
  }

  int pageSize() {
    return (int) call(state -> (int) pageSize.invokeExact(state));
  }

  /** Makes a descriptor of the device, on which nothing is mounted, another one of a mount. */
  int join(int fd, int mounted) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment with = arena.allocateFrom(JAVA_INT, mounted);
      return (int) call(state -> (int) ioctl.invokeExact(state, fd, FUSE_DEV_IOC_CLONE, with));
    }
  }

  /** A piece of memory that a call can fill, at a page's beginning. */
  static MemorySegment memory(long bytes) {
    return Arena.ofAuto().allocate(ValueLayout.JAVA_BYTE.byteSize() * bytes, 4096);
  }
}
