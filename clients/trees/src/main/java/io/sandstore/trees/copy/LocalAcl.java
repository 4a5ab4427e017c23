package io.sandstore.trees.copy;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.host.internal.Platform;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.Charset;
import java.nio.file.Path;

/** Reads the POSIX ACL of a file on Linux, which the JDK does not offer. Thread-safe. */
final class LocalAcl {
  private static final int NAMED_USER = 0x02;
  private static final int OWNING_GROUP = 0x04;
  private static final int NAMED_GROUP = 0x08;
  private static final int HEADER_BYTES = 4;
  private static final int ENTRY_BYTES = 8;
  private static final int XATTR_BYTES_MAX = 64 << 10;

  /** Linked on first use. */
  private static final class Libc {
    static final Charset NAMES = Charset.forName(System.getProperty("sun.jnu.encoding", ""), UTF_8);
    static final MemorySegment ACCESS_ACL = Arena.global().allocateFrom("system.posix_acl_access");

    @SuppressWarnings("restricted")
    static final MethodHandle GETXATTR =
        Linker.nativeLinker()
            .downcallHandle(
                Linker.nativeLinker().defaultLookup().findOrThrow("getxattr"),
                FunctionDescriptor.of(JAVA_LONG, ADDRESS, ADDRESS, ADDRESS, JAVA_LONG));
  }

  private LocalAcl() {}

  /**
   * Returns the mode that gives no one more access without the file's ACL than they have with it.
   * With an ACL, the group's bits are only a mask, and a named entry can deny what others may do.
   */
  static int modeWithout(Path file, int mode) throws IOException {
    if ((mode & 077) == 0 || !Platform.usesLinuxInterfaces()) {
      return mode;
    }
    ByteBuffer acl = read(file).order(ByteOrder.LITTLE_ENDIAN);
    int mask = mode >> 3 & 7;
    int group = mask;
    int others = mode & 7;
    for (int at = HEADER_BYTES; at + ENTRY_BYTES <= acl.limit(); at += ENTRY_BYTES) {
      int tag = acl.getShort(at);
      int rights = acl.getShort(at + 2) & mask;
      group &= tag == NAMED_USER || tag == OWNING_GROUP ? rights : 7;
      others &= tag == NAMED_USER || tag == NAMED_GROUP ? rights : 7;
    }
    return (mode & ~077) | group << 3 | others;
  }

  /** Returns no bytes if the file or its file system has no ACL. */
  private static ByteBuffer read(Path file) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment path =
          arena.allocateFrom(ValueLayout.JAVA_BYTE, (file + "\0").getBytes(Libc.NAMES));
      long size = (long) Libc.GETXATTR.invokeExact(path, Libc.ACCESS_ACL, MemorySegment.NULL, 0L);
      if (size <= 0) {
        return ByteBuffer.allocate(0);
      }
      MemorySegment value = arena.allocate(XATTR_BYTES_MAX);
      size = (long) Libc.GETXATTR.invokeExact(path, Libc.ACCESS_ACL, value, value.byteSize());
      return ByteBuffer.wrap(value.asSlice(0, Math.max(0, size)).toArray(ValueLayout.JAVA_BYTE));
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IOException("getxattr failed on " + file, e);
    }
  }
}
