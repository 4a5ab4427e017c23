package io.sandstore.csi;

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
import java.nio.file.Path;

/** Creates and removes bind mounts. Needs root and Linux 5.12 on x86-64 or arm64. */
@SuppressWarnings("restricted")
final class BindMounts {
  private static final long SYS_OPEN_TREE = 428;
  private static final long SYS_MOVE_MOUNT = 429;
  private static final long SYS_MOUNT_SETATTR = 442;

  private static final long AT_FDCWD = -100;
  private static final long AT_SYMLINK_NOFOLLOW = 0x100;
  private static final long AT_EMPTY_PATH = 0x1000;
  private static final long OPEN_TREE_CLONE = 1;
  private static final long MOVE_MOUNT_F_EMPTY_PATH = 4;
  private static final long MOUNT_ATTR_RDONLY = 1;
  private static final long MOUNT_ATTR_NOEXEC = 8;
  private static final long MS_PRIVATE = 1 << 18;
  private static final int MNT_DETACH = 2;
  private static final int UMOUNT_NOFOLLOW = 8;
  private static final int ENOSYS = 38;
  private static final int ENOTCONN = 107;

  private static final Linker.Option ERRNO = Linker.Option.captureCallState("errno");
  private static final MemoryLayout STATE = Linker.Option.captureStateLayout();
  private static final MethodHandle SYSCALL =
      function(
          "syscall",
          FunctionDescriptor.of(
              JAVA_LONG, JAVA_LONG, JAVA_LONG, ADDRESS, JAVA_LONG, ADDRESS, JAVA_LONG),
          ERRNO,
          Linker.Option.firstVariadicArg(1));
  private static final MethodHandle UMOUNT =
      function("umount2", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT), ERRNO);
  private static final MethodHandle CLOSE =
      function("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT), ERRNO);

  private BindMounts() {}

  /**
   * Mounts a directory atomically with its options. With mount(2) they would need a remount, which
   * does not propagate from the plugin's container to the machine.
   */
  static void bind(Path source, Path target, boolean readOnly, boolean noExec) throws IOException {
    String action = "mount %s on %s".formatted(source, target);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment from = arena.allocateFrom(source.toString());
      MemorySegment to = arena.allocateFrom(target.toString());
      MemorySegment empty = arena.allocateFrom("");
      long set = (readOnly ? MOUNT_ATTR_RDONLY : 0) | (noExec ? MOUNT_ATTR_NOEXEC : 0);
      MemorySegment attr = arena.allocateFrom(JAVA_LONG, set, 0, MS_PRIVATE, 0); // mount_attr
      long flags = OPEN_TREE_CLONE | AT_SYMLINK_NOFOLLOW;

      long tree =
          call(action, SYSCALL, SYS_OPEN_TREE, AT_FDCWD, from, flags, MemorySegment.NULL, 0L);
      try {
        call(action, SYSCALL, SYS_MOUNT_SETATTR, tree, empty, AT_EMPTY_PATH, attr, attr.byteSize());
        call(action, SYSCALL, SYS_MOVE_MOUNT, tree, empty, AT_FDCWD, to, MOVE_MOUNT_F_EMPTY_PATH);
      } finally {
        call(action, CLOSE, (int) tree);
      }
    }
  }

  /** Detaches the topmost mount without a request to its file system. */
  static void detach(Path target) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      call(
          "unmount " + target,
          UMOUNT,
          arena.allocateFrom(target.toString()),
          MNT_DETACH | UMOUNT_NOFOLLOW);
    }
  }

  private static MethodHandle function(
      String name, FunctionDescriptor signature, Linker.Option... options) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), signature, options);
  }

  private static long call(String action, MethodHandle function, Object... arguments)
      throws IOException {
    int errno;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment state = arena.allocate(STATE);
      long result = ((Number) function.bindTo(state).invokeWithArguments(arguments)).longValue();
      if (result >= 0) {
        return result;
      }
      errno = state.get(JAVA_INT, STATE.byteOffset(MemoryLayout.PathElement.groupElement("errno")));
    } catch (Throwable e) {
      throw new IllegalStateException("cannot " + action, e);
    }
    String reason =
        switch (errno) {
          case ENOSYS -> "Linux 5.12 or later is required";
          case ENOTCONN -> "the process of the machine's mount has exited";
          default -> "errno " + errno;
        };
    throw new IOException("cannot " + action + ": " + reason);
  }
}
