package io.sandstore.mount.internal.posix;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** Unix sockets that carry file descriptors. No program inherits a descriptor from here. */
public final class UnixSockets {

  /** One byte, and at most two descriptors, which the receiver must close. */
  public record Message(int flags, List<Integer> descriptors) {}

  private static final int AF_UNIX = 1;
  private static final int SOCK_STREAM = 1;
  private static final int SOL_SOCKET = 1;
  private static final int SO_PEERCRED = 17;
  private static final int SO_RCVTIMEO = 20;
  private static final int SO_SNDTIMEO = 21;
  private static final int SCM_RIGHTS = 1;
  private static final int MSG_NOSIGNAL = 0x4000;
  private static final int MSG_CMSG_CLOEXEC = 0x40000000;
  private static final int ENOENT = 2;
  private static final int ECONNRESET = 104;
  private static final int ECONNREFUSED = 111;

  private static final int PATH_BYTES_MAX = 107;
  private static final int BACKLOG = 16;
  private static final long TIMEOUT_SECONDS = 5;

  // msghdr and cmsghdr of 64-bit Linux.
  private static final int MESSAGE_BYTES = 56;
  private static final int DATA = 16;
  private static final int DATA_LENGTH = 24;
  private static final int CONTROL = 32;
  private static final int CONTROL_LENGTH = 40;
  private static final int CONTROL_BYTES = 24;
  private static final int DESCRIPTORS = 16;

  private UnixSockets() {}

  /** Returns two sockets that are connected to each other. */
  public static List<Integer> pair() throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment pair = arena.allocate(JAVA_INT, 2);
      int type = SOCK_STREAM | Libc.O_CLOEXEC;
      Libc.check("create sockets", Libc.call("socketpair", AF_UNIX, type, 0, pair));
      return List.of(pair.getAtIndex(JAVA_INT, 0), pair.getAtIndex(JAVA_INT, 1));
    }
  }

  public static int listen(Path path) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment address = address(arena, path);
      int socket = socket();
      int bound = Libc.call("bind", socket, address, (int) address.byteSize());
      int result = bound < 0 ? bound : Libc.call("listen", socket, BACKLOG);
      if (result < 0) {
        Libc.close(socket);
      }
      Libc.check("listen on " + path, result);
      return socket;
    }
  }

  public static int accept(int listener) throws IOException {
    MemorySegment none = MemorySegment.NULL;
    return Libc.check("accept", Libc.call("accept4", listener, none, none, Libc.O_CLOEXEC));
  }

  /** Returns a socket whose calls time out, or nothing if no process listens at the path. */
  public static OptionalInt connect(Path path) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment address = address(arena, path);
      int socket = socket();
      MemorySegment timeout = arena.allocateFrom(JAVA_LONG, TIMEOUT_SECONDS, 0L);
      Libc.call("setsockopt", socket, SOL_SOCKET, SO_RCVTIMEO, timeout, 16);
      Libc.call("setsockopt", socket, SOL_SOCKET, SO_SNDTIMEO, timeout, 16);
      int result = Libc.call("connect", socket, address, (int) address.byteSize());
      if (result < 0) {
        Libc.close(socket);
      }
      if (result == -ENOENT || result == -ECONNREFUSED) {
        return OptionalInt.empty();
      }
      Libc.check("connect to " + path, result);
      return OptionalInt.of(socket);
    }
  }

  /** Returns true if the other end belongs to the user of this process. */
  public static boolean isOwnUser(int socket) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment peer = arena.allocate(JAVA_INT, 3); // ucred: pid, uid, gid
      MemorySegment length = arena.allocateFrom(JAVA_INT, 12);
      return Libc.call("getsockopt", socket, SOL_SOCKET, SO_PEERCRED, peer, length) == 0
          && peer.getAtIndex(JAVA_INT, 1) == Libc.call("geteuid");
    }
  }

  public static void send(int socket, Message message) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      List<Integer> descriptors = message.descriptors();
      MemorySegment control = arena.allocate(CONTROL_BYTES, 8);
      control.set(JAVA_LONG, 0, DESCRIPTORS + 4L * descriptors.size());
      control.set(JAVA_INT, 8, SOL_SOCKET);
      control.set(JAVA_INT, 12, SCM_RIGHTS);
      for (int i = 0; i < descriptors.size(); i++) {
        control.set(JAVA_INT, DESCRIPTORS + 4L * i, descriptors.get(i).intValue());
      }
      MemorySegment flags = arena.allocateFrom(JAVA_BYTE, (byte) message.flags());
      MemorySegment header =
          header(arena, flags, descriptors.isEmpty() ? MemorySegment.NULL : control);
      Libc.check("send descriptors", Libc.call("sendmsg", socket, header, MSG_NOSIGNAL));
    }
  }

  /** Returns nothing if the other end has closed the connection without a message. */
  public static Optional<Message> receive(int socket) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment flags = arena.allocate(1);
      MemorySegment control = arena.allocate(CONTROL_BYTES, 8);
      int count = Libc.call("recvmsg", socket, header(arena, flags, control), MSG_CMSG_CLOEXEC);
      if (count == 0 || count == -ECONNRESET) {
        return Optional.empty();
      }
      Libc.check("receive descriptors", count);
      List<Integer> descriptors = new ArrayList<>();
      for (long at = DESCRIPTORS; at < control.get(JAVA_LONG, 0); at += 4) {
        descriptors.add(control.get(JAVA_INT, at));
      }
      return Optional.of(new Message(flags.get(JAVA_BYTE, 0), descriptors));
    }
  }

  private static int socket() throws IOException {
    return Libc.check(
        "create a socket", Libc.call("socket", AF_UNIX, SOCK_STREAM | Libc.O_CLOEXEC, 0));
  }

  private static MemorySegment address(Arena arena, Path path) throws IOException {
    if (path.toString().getBytes(UTF_8).length > PATH_BYTES_MAX) {
      throw new IOException(
          "the socket path %s is longer than %d bytes".formatted(path, PATH_BYTES_MAX));
    }
    MemorySegment address = arena.allocate(PATH_BYTES_MAX + 3L, 2);
    address.set(JAVA_SHORT, 0, (short) AF_UNIX);
    address.setString(2, path.toString());
    return address;
  }

  private static MemorySegment header(Arena arena, MemorySegment data, MemorySegment control) {
    MemorySegment header = arena.allocate(MESSAGE_BYTES, 8);
    header.set(ADDRESS, DATA, arena.allocateFrom(JAVA_LONG, data.address(), data.byteSize()));
    header.set(JAVA_LONG, DATA_LENGTH, 1L);
    header.set(ADDRESS, CONTROL, control);
    header.set(JAVA_LONG, CONTROL_LENGTH, control.byteSize());
    return header;
  }
}
