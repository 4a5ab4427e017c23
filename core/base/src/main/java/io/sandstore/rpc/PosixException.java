package io.sandstore.rpc;

import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import java.io.IOException;

/** A definite refusal, with the POSIX code that says why. The operation had no effect. */
public final class PosixException extends IOException {

  private static final long serialVersionUID = 1;

  private final Errno errno;

  public PosixException(Errno errno, String message) {
    super(message);
    this.errno = errno;
    super.fillInStackTrace();
  }

  private PosixException(Fault fault) {
    super(fault.getMessage());
    this.errno = fault.getErrno();
  }

  /** Like {@link #of}, for a routine result whose stack trace would cost more than the call. */
  public static PosixException withoutTrace(Fault fault) {
    return new PosixException(fault);
  }

  /** Ignores the call from the superclass's constructor. */
  @Override
  public synchronized Throwable fillInStackTrace() {
    return errno == null ? this : super.fillInStackTrace();
  }

  public static PosixException of(Fault fault) {
    return new PosixException(fault.getErrno(), fault.getMessage());
  }

  public Errno errno() {
    return errno;
  }

  /**
   * True of what a node refuses by what it has and knows itself, before it passes a command on. It
   * says nothing of the same command that another one, or the same one before, may have taken.
   */
  public boolean isOfOneNode() {
    return switch (errno) {
      case ENOSPC, ENOLCK, EPROTO, EACCES -> true;
      default -> false;
    };
  }

  public Fault fault() {
    return Fault.newBuilder().setErrno(errno).setMessage(String.valueOf(getMessage())).build();
  }
}
