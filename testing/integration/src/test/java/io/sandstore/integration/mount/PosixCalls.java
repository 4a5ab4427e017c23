package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.SystemCalls.AT_FDCWD;
import static io.sandstore.integration.mount.SystemCalls.call;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;

/**
 * System calls of several users below one directory, and what they must come to. What came to
 * something else is kept, so that one run tells all of it.
 */
final class PosixCalls {

  static final int EPERM = 1;
  static final int ENOENT = 2;
  static final int ENXIO = 6;
  static final int EACCES = 13;
  static final int EEXIST = 17;
  static final int ENOTDIR = 20;
  static final int EISDIR = 21;
  static final int EINVAL = 22;
  static final int ENAMETOOLONG = 36;
  static final int ENOTEMPTY = 39;
  static final int ELOOP = 40;

  static final int UTIME_NOW = (1 << 30) - 1;
  static final int UTIME_OMIT = (1 << 30) - 2;

  /**
   * Who calls. As the file system sees it, and this thread alone, whose privileges go with it.
   *
   * @param more groups besides the first
   */
  record User(int uid, int gid, List<Integer> more) {
    User(int uid, int gid, Integer... more) {
      this(uid, gid, List.of(more));
    }
  }

  static final User ROOT = new User(0, 0);

  /** Kinds of files, each of which can be made. */
  enum Kind {
    FILE,
    DIRECTORY,
    FIFO,
    CHARACTER,
    BLOCK,
    SOCKET,
    LINK
  }

  /** A call on a path, with something that is there for what else it takes. */
  record PathCall(String name, ToLongFunction<String> on) {}

  private final Path root;
  private final List<String> differences = new ArrayList<>();
  private int checks;

  PosixCalls(Path root) {
    this.root = root;
  }

  int checks() {
    return checks;
  }

  List<String> differences() {
    return differences;
  }

  String path(String name) {
    return root + "/" + name;
  }

  /**
   * @param expected what C returns, or a positive errno as {@code -error}
   */
  void expect(long expected, long result, String format, Object... what) {
    checks++;
    if (result != expected) {
      differences.add(
          "%s: %s came to %d, not %d"
              .formatted(root.getFileName(), format.formatted(what), result, expected));
    }
  }

  static long as(User user, LongSupplier made) {
    if (user.equals(ROOT)) {
      return made.getAsLong();
    }
    setGroups(user.more);
    call("setfsgid", user.gid);
    call("setfsuid", user.uid);
    try {
      return made.getAsLong();
    } finally {
      call("setfsuid", 0);
      call("setfsgid", 0);
      setGroups(List.of());
    }
  }

  /** Of this thread: the function of that name changes all of them. */
  private static void setGroups(List<Integer> groups) {
    long number = System.getProperty("os.arch").equals("amd64") ? 116 : 159;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment list = arena.allocate(ValueLayout.JAVA_INT, groups.size() + 1L);
      for (int i = 0; i < groups.size(); i++) {
        list.setAtIndex(ValueLayout.JAVA_INT, i, groups.get(i));
      }
      call("syscall", number, (long) groups.size(), list);
    }
  }

  // --- Calls whose result is 0 or an error ---

  static long open(String path, int flags, int mode) {
    long fd = call("open", path, flags, mode);
    return fd < 0 ? fd : call("close", (int) fd);
  }

  static long make(Kind kind, String path) {
    return switch (kind) {
      case FILE -> open(path, SystemCalls.O_CREAT | SystemCalls.O_EXCL | 1, 0644);
      case DIRECTORY -> call("mkdir", path, 0755);
      case FIFO -> call("mknod", path, 0010644, 0L);
      case CHARACTER -> call("mknod", path, 0020644, 0x103L);
      case BLOCK -> call("mknod", path, 0060644, 0x700L);
      case SOCKET -> call("mknod", path, 0140644, 0L);
      case LINK -> call("symlink", "nowhere", path);
    };
  }

  static long remove(Kind kind, String path) {
    return call(kind == Kind.DIRECTORY ? "rmdir" : "unlink", path);
  }

  static long readlink(String path) {
    try (Arena arena = Arena.ofConfined()) {
      long length = call("readlink", path, arena.allocate(4096), 4096L);
      return Math.min(0, length);
    }
  }

  /** Seconds and nanoseconds of access and change. */
  static long utimensat(String path, long... times) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment both = arena.allocateFrom(ValueLayout.JAVA_LONG, times);
      return call("utimensat", AT_FDCWD, path, both, 0);
    }
  }

  /**
   * All that take a path to something.
   *
   * @param there a file that calls with two paths have for the other one
   * @param free a name that is free
   */
  static List<PathCall> pathCalls(String there, String free) {
    return List.of(
        new PathCall("access", path -> call("access", path, 0)),
        new PathCall("chmod", path -> call("chmod", path, 0600)),
        new PathCall("chown", path -> call("chown", path, 1, 1)),
        new PathCall("lchown", path -> call("lchown", path, 1, 1)),
        new PathCall("link from", path -> call("link", path, free)),
        new PathCall("link to", path -> call("link", there, path)),
        new PathCall("mkdir", path -> call("mkdir", path, 0755)),
        new PathCall("mkfifo", path -> call("mkfifo", path, 0644)),
        new PathCall("mknod", path -> call("mknod", path, 0140644, 0L)),
        new PathCall("open", path -> open(path, SystemCalls.O_RDONLY, 0)),
        new PathCall("creat", path -> open(path, SystemCalls.O_CREAT | 1, 0644)),
        new PathCall("readlink", PosixCalls::readlink),
        new PathCall("rename from", path -> call("rename", path, free)),
        new PathCall("rename to", path -> call("rename", there, path)),
        new PathCall("rmdir", path -> call("rmdir", path)),
        new PathCall("symlink", path -> call("symlink", "nowhere", path)),
        new PathCall("truncate", path -> call("truncate", path, 10L)),
        new PathCall("unlink", path -> call("unlink", path)),
        new PathCall("utimensat", path -> utimensat(path, 1, 0, 1, 0)));
  }

  // --- What is there ---

  Map<String, Object> attributes(String path) throws IOException {
    return Files.readAttributes(
        Path.of(path),
        "unix:mode,nlink,uid,gid,size,ctime,lastModifiedTime",
        LinkOption.NOFOLLOW_LINKS);
  }

  int mode(String path) throws IOException {
    return (int) attributes(path).get("mode") & 07777;
  }
}
