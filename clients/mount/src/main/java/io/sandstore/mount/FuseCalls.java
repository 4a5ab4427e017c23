package io.sandstore.mount;

import io.sandstore.host.internal.IoCall;
import io.sandstore.mount.internal.activity.CallMeter;
import io.sandstore.mount.internal.activity.Caller;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Measures the kernel's requests under the names of the system calls that cause them. */
final class FuseCalls {

  /** It releases files and writes pages for no process, and hides those of other containers. */
  private static final Caller KERNEL = new Caller(0, "kernel");

  private FuseCalls() {}

  static CallMeter newMeter() {
    Processes processes = new Processes();
    return new CallMeter(
        System::nanoTime,
        thread -> {
          int process = processes.of(thread);
          return process == 0 ? KERNEL : new Caller(process, processes.name(process));
        },
        process -> process != 0 && ProcessHandle.of(process).isEmpty());
  }

  static ByteBuffer measure(CallMeter meter, FuseRequest request, IoCall<ByteBuffer> work)
      throws IOException {
    return meter.measure(request.pid(), name(request.opcode()), reads(request.opcode()), work);
  }

  private static boolean reads(int opcode) {
    return switch (opcode) {
      case Fuse.LOOKUP, Fuse.GETATTR, Fuse.ACCESS, Fuse.READLINK, Fuse.OPEN, Fuse.READ -> true;
      case Fuse.OPENDIR, Fuse.READDIR, Fuse.GETXATTR, Fuse.LISTXATTR -> true;
      default -> false;
    };
  }

  private static String name(int opcode) {
    return switch (opcode) {
      case Fuse.LOOKUP -> "lookup";
      case Fuse.GETATTR -> "stat";
      case Fuse.SETATTR -> "setattr";
      case Fuse.ACCESS -> "access";
      case Fuse.READLINK -> "readlink";
      case Fuse.SYMLINK -> "symlink";
      case Fuse.LINK -> "link";
      case Fuse.CREATE, Fuse.MKNOD, Fuse.TMPFILE -> "create";
      case Fuse.MKDIR -> "mkdir";
      case Fuse.UNLINK -> "unlink";
      case Fuse.RMDIR -> "rmdir";
      case Fuse.RENAME, Fuse.RENAME2 -> "rename";
      case Fuse.OPEN -> "open";
      case Fuse.READ -> "read";
      case Fuse.WRITE -> "write";
      case Fuse.FLUSH -> "close";
      case Fuse.RELEASE, Fuse.RELEASEDIR -> "release";
      case Fuse.FSYNC, Fuse.FSYNCDIR, Fuse.SYNCFS -> "fsync";
      case Fuse.OPENDIR -> "opendir";
      case Fuse.READDIR -> "readdir";
      case Fuse.GETXATTR, Fuse.LISTXATTR -> "getxattr";
      case Fuse.SETXATTR, Fuse.REMOVEXATTR -> "setxattr";
      case Fuse.GETLK, Fuse.SETLK, Fuse.SETLKW -> "lock";
      case Fuse.STATFS -> "statfs";
      case Fuse.FALLOCATE -> "fallocate";
      case Fuse.LSEEK -> "lseek";
      case Fuse.COPY_FILE_RANGE -> "copy";
      default -> "other";
    };
  }
}
