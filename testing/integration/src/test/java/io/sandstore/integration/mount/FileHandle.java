package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.SystemCalls.call;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;

/** A {@code struct file_handle} of a FUSE mount. */
final class FileHandle {

  static final int ESTALE = 116;

  private static final int BYTES_MAX = 128;
  private static final long MS_REMOUNT = 32;
  private static final long MS_NOSUID_NODEV = 6;

  private final byte[] bytes;

  private FileHandle(byte[] bytes) {
    this.bytes = bytes;
  }

  static FileHandle of(Path file) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment handle = arena.allocate(8 + BYTES_MAX, 4);
      handle.set(ValueLayout.JAVA_INT, 0, BYTES_MAX);
      MemorySegment mount = arena.allocate(8);
      assertThat(call("name_to_handle_at", SystemCalls.AT_FDCWD, file.toString(), handle, mount, 0))
          .isZero();
      return new FileHandle(handle.toArray(ValueLayout.JAVA_BYTE));
    }
  }

  /** Makes the kernel forget a mount's unused names and inodes, and no others. */
  static void dropCaches(Path mount) {
    assertThat(call("mount", "", mount.toString(), "", MS_REMOUNT | MS_NOSUID_NODEV, 0L)).isZero();
  }

  /** Returns this handle with another node ID. */
  FileHandle withNode(long node) {
    ByteBuffer copy = ByteBuffer.wrap(bytes.clone()).order(ByteOrder.nativeOrder());
    return new FileHandle(copy.putInt(8, (int) (node >>> 32)).putInt(12, (int) node).array());
  }

  String hex() {
    return HexFormat.of().formatHex(bytes);
  }

  /** Returns a descriptor, or the negative errno. */
  int open(Path mount, int flags) {
    int root = (int) call("open", mount.toString(), SystemCalls.O_RDONLY, 0);
    try (Arena arena = Arena.ofConfined()) {
      return (int)
          call("open_by_handle_at", root, arena.allocateFrom(ValueLayout.JAVA_BYTE, bytes), flags);
    } finally {
      call("close", root);
    }
  }

  boolean isStale(Path mount) {
    int fd = open(mount, SystemCalls.O_RDONLY);
    if (fd >= 0) {
      call("close", fd);
    }
    return fd == -ESTALE;
  }

  String read(Path mount) throws IOException {
    return use(mount, Files::readString);
  }

  /** Returns the path under which the kernel has connected a directory. */
  Path path(Path mount) throws IOException {
    return use(mount, Files::readSymbolicLink);
  }

  interface Use<T> {
    T apply(Path descriptor) throws IOException;
  }

  <T> T use(Path mount, Use<T> use) throws IOException {
    int fd = open(mount, SystemCalls.O_RDONLY);
    assertThat(fd).as("open_by_handle_at").isNotNegative();
    try {
      return use.apply(Path.of("/proc/self/fd/" + fd));
    } finally {
      call("close", fd);
    }
  }
}
