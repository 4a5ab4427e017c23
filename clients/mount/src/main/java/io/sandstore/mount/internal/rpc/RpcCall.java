package io.sandstore.mount.internal.rpc;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.OptionalInt;

/**
 * The header of a call, and its encoded arguments.
 *
 * @param xid the transaction ID, which the reply and a retransmission repeat
 * @param uid the user that AUTH_SYS credentials claim; empty with AUTH_NONE
 */
public record RpcCall(
    int xid, int program, int version, int procedure, OptionalInt uid, ByteBuffer body) {

  public static final int AUTH_SYS = 1;

  private static final int AUTH_NONE = 0;
  private static final int CALL = 0;
  private static final int AUTH_BYTES_MAX = 400;
  private static final int MACHINE_BYTES_MAX = 255;

  /** A record is not a call that can be served. */
  public static final class RejectedException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient ByteBuffer reply;

    private RejectedException(String reason, ByteBuffer reply) {
      super(reason);
      this.reply = reply;
    }

    public ByteBuffer reply() {
      return reply;
    }
  }

  /**
   * Parses one record.
   *
   * @throws RejectedException if its header is malformed or unsupported
   */
  public static RpcCall parse(byte[] record) throws RejectedException {
    XdrReader in = new XdrReader(ByteBuffer.wrap(record));
    int xid = 0;
    try {
      xid = in.int32();
      if (in.int32() != CALL) {
        throw new XdrException("the message is not a call");
      }
      if (in.int32() != RpcReplies.RPC_VERSION) {
        throw new RejectedException("unsupported RPC version", RpcReplies.rpcMismatch(xid));
      }
      int program = in.int32();
      int version = in.int32();
      int procedure = in.int32();
      OptionalInt uid = credentials(xid, in);
      in.int32(); // The verifier, which neither flavor uses.
      in.opaque(AUTH_BYTES_MAX);
      return new RpcCall(xid, program, version, procedure, uid, in.rest());
    } catch (XdrException e) {
      throw new RejectedException(String.valueOf(e.getMessage()), RpcReplies.garbage(xid));
    }
  }

  private static OptionalInt credentials(int xid, XdrReader in)
      throws XdrException, RejectedException {
    int flavor = in.int32();
    XdrReader credentials = new XdrReader(in.opaque(AUTH_BYTES_MAX));
    if (flavor == AUTH_NONE) {
      return OptionalInt.empty();
    }
    if (flavor != AUTH_SYS) {
      throw new RejectedException("unsupported credentials", RpcReplies.badCredentials(xid));
    }
    credentials.int32(); // The stamp.
    credentials.opaque(MACHINE_BYTES_MAX);
    return OptionalInt.of(credentials.int32());
  }

  /** Returns a new reader at the first argument. */
  public XdrReader arguments() {
    return new XdrReader(body);
  }
}
