package io.sandstore.mount.internal.nfs;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;

/** The status of an NFS reply, nfsstat3. */
enum Status {
  OK(0),
  PERM(1),
  NOENT(2),
  IO(5),
  NXIO(6),
  ACCES(13),
  EXIST(17),
  XDEV(18),
  NOTDIR(20),
  ISDIR(21),
  INVAL(22),
  FBIG(27),
  NOSPC(28),
  ROFS(30),
  MLINK(31),
  NAMETOOLONG(63),
  NOTEMPTY(66),
  DQUOT(69),
  STALE(70),
  BADHANDLE(10001),
  NOT_SYNC(10002),
  BAD_COOKIE(10003),
  NOTSUPP(10004),
  TOOSMALL(10005),
  SERVERFAULT(10006),
  BADTYPE(10007),

  /** The client sends the call again after a few seconds. */
  JUKEBOX(10008);

  final int code;

  Status(int code) {
    this.code = code;
  }

  /** Returns the status for a failure, which is {@link #JUKEBOX} if the cluster is unavailable. */
  static Status of(IOException failure) {
    return switch (failure) {
      case NfsException own -> own.status();
      case PosixException posix ->
          posix.errno() == Errno.EIO ? ofLoss(posix) : ofErrno(posix.errno());
      default -> IO;
    };
  }

  /** A handle reports an earlier loss as EIO. Its cause decides whether a retry can help. */
  private static Status ofLoss(PosixException loss) {
    Status cause = loss.getCause() instanceof PosixException earlier ? of(earlier) : IO;
    return switch (cause) {
      case JUKEBOX, ACCES, ROFS, STALE -> cause;
      default -> IO;
    };
  }

  private static Status ofErrno(Errno errno) {
    return switch (errno) {
      case EPERM -> PERM;
      case ENOENT -> NOENT;
      case ENXIO -> NXIO;
      case EACCES -> ACCES;
      case EEXIST -> EXIST;
      case EXDEV -> XDEV;
      case ENOTDIR -> NOTDIR;
      case EISDIR -> ISDIR;
      case EINVAL, ELOOP -> INVAL;
      case EFBIG -> FBIG;
      case ENOSPC -> NOSPC;
      case EROFS -> ROFS;
      case EMLINK -> MLINK;
      case ENAMETOOLONG -> NAMETOOLONG;
      case ENOTEMPTY -> NOTEMPTY;
      case EDQUOT -> DQUOT;
      case ESTALE -> STALE;
      case EPROTO, EOPNOTSUPP -> NOTSUPP;
      case ETIMEDOUT, EAGAIN, NOT_PRIMARY, SESSION_EXPIRED -> JUKEBOX;
      default -> IO;
    };
  }
}
