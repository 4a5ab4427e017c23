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
  private static final long SYS_OPENAT2 = 437;
  private static final long SYS_MOUNT_SETATTR = 442;

  private static final long AT_FDCWD = -100;
  private static final long O_PATH = 010000000;
  private static final long RESOLVE_NO_SYMLINKS = 4;
  private static final long AT_EMPTY_PATH = 0x1000;
  private static final long OPEN_TREE_CLONE = 1;
  private static final long MOVE_MOUNT_F_EMPTY_PATH = 4;
  private static final long MOUNT_ATTR_RDONLY = 1;
  private static final long MS_PRIVATE = 1 << 18;
  private static final int MNT_DETACH = 2;
  private static final int UMOUNT_NOFOLLOW = 8;
  private static final int ENOSYS = 38;
  private static final int ELOOP = 40;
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

  /** A bind mount that is not visible before it is attached. */
  record Tree(long descriptor) implements AutoCloseable {
    void attach(Path target) throws IOException {
      try (Arena arena = Arena.ofConfined()) {
        MemorySegment empty = arena.allocateFrom("");
        MemorySegment to = arena.allocateFrom(target.toString());
        long flags = MOVE_MOUNT_F_EMPTY_PATH;
        call("mount on " + target, SYSCALL, SYS_MOVE_MOUNT, descriptor, empty, AT_FDCWD, to, flags);
      }
    }

    @Override
    public void close() throws IOException {
      call("close a mount", CLOSE, (int) descriptor);
    }
  }

  /**
   * Prepares a mount of a directory with its options. With mount(2) they would need a remount,
   * which does not propagate from the plugin's container to the machine. Follows no symbolic link,
   * because one in the cluster could lead to any directory of this container.
   */
  static Tree open(Path source, MountOptions options) throws IOException {
    String action = "mount " + source;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment from = arena.allocateFrom(source.toString());
      MemorySegment empty = arena.allocateFrom("");
      MemorySegment how = arena.allocateFrom(JAVA_LONG, O_PATH, 0, RESOLVE_NO_SYMLINKS); // open_how
      MemorySegment howBytes = MemorySegment.ofAddress(how.byteSize());
      long set = options.readOnly() ? MOUNT_ATTR_RDONLY : 0;
      MemorySegment attr = arena.allocateFrom(JAVA_LONG, set, 0, MS_PRIVATE, 0); // mount_attr

      long found = call(action, SYSCALL, SYS_OPENAT2, AT_FDCWD, from, how.address(), howBytes, 0L);
      long tree;
      try {
        long flags = OPEN_TREE_CLONE | AT_EMPTY_PATH;
        tree = call(action, SYSCALL, SYS_OPEN_TREE, found, empty, flags, MemorySegment.NULL, 0L);
      } finally {
        call(action, CLOSE, (int) found);
      }
      try {
        call(action, SYSCALL, SYS_MOUNT_SETATTR, tree, empty, AT_EMPTY_PATH, attr, attr.byteSize());
      } catch (IOException e) {
        call(action, CLOSE, (int) tree);
        throw e;
      }
      return new Tree(tree);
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
          case ELOOP -> "the path contains a symbolic link";
          case ENOTCONN -> "the process of the machine's mount has exited";
          default -> "errno " + errno;
        };
    throw new IOException("cannot " + action + ": " + reason);
  }
}
