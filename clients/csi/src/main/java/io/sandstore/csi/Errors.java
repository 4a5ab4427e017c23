package io.sandstore.csi;

import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;

/** Creates the gRPC errors that the CSI specification prescribes. */
final class Errors {
  private static final int SHOWN_MAX = 200;

  private Errors() {}

  static StatusRuntimeException of(Code code, String format, Object... arguments) {
    return code.toStatus().withDescription(format.formatted(arguments)).asRuntimeException();
  }

  static StatusRuntimeException invalid(String format, Object... arguments) {
    return of(Code.INVALID_ARGUMENT, format, arguments);
  }

  /** Quotes a caller's text, shortened because the message must fit into a gRPC trailer. */
  static String quote(String text) {
    return "'" + (text.length() > SHOWN_MAX ? text.substring(0, SHOWN_MAX) + "..." : text) + "'";
  }

  /** An unknown outcome is UNAVAILABLE, so that Kubernetes retries or undoes the call. */
  static Status statusOf(Exception failure) {
    if (failure instanceof StatusRuntimeException known) {
      return known.getStatus();
    }
    Status status =
        switch (failure) {
          case PosixException posix -> statusOf(posix.errno());
          case IOException _ -> Status.UNAVAILABLE;
          default -> Status.INTERNAL.withCause(failure);
        };
    return status.withDescription(
        failure instanceof IOException ? Failures.describe(failure) : Failures.internal(failure));
  }

  private static Status statusOf(Errno errno) {
    return switch (errno) {
      case ENOENT -> Status.NOT_FOUND;
      case EPERM, EACCES -> Status.PERMISSION_DENIED;
      case ENOSPC, EDQUOT, E2BIG -> Status.RESOURCE_EXHAUSTED;
      case ENOTEMPTY, ENOTDIR, EXDEV, EROFS, EPROTO -> Status.FAILED_PRECONDITION;
      case EEXIST -> Status.ABORTED;
      default -> Status.UNAVAILABLE;
    };
  }
}
