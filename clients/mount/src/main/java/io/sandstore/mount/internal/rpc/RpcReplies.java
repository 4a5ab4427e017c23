package io.sandstore.mount.internal.rpc;

import java.nio.ByteBuffer;

/** Builds the headers of replies. */
public final class RpcReplies {

  static final int RPC_VERSION = 2;

  private static final int REPLY = 1;
  private static final int MSG_ACCEPTED = 0;
  private static final int MSG_DENIED = 1;

  private static final int SUCCESS = 0;
  private static final int PROG_UNAVAIL = 1;
  private static final int PROG_MISMATCH = 2;
  private static final int PROC_UNAVAIL = 3;
  private static final int GARBAGE_ARGS = 4;

  private static final int RPC_MISMATCH = 0;
  private static final int AUTH_ERROR = 1;
  private static final int AUTH_BADCRED = 1;

  private RpcReplies() {}

  /** Starts a reply, to which the caller appends the procedure's results. */
  public static XdrWriter success(int xid) {
    return accepted(xid, SUCCESS);
  }

  public static ByteBuffer unknownProgram(int xid) {
    return accepted(xid, PROG_UNAVAIL).toBuffer();
  }

  public static ByteBuffer unknownVersion(int xid, int supported) {
    return accepted(xid, PROG_MISMATCH).int32(supported).int32(supported).toBuffer();
  }

  public static ByteBuffer unknownProcedure(int xid) {
    return accepted(xid, PROC_UNAVAIL).toBuffer();
  }

  public static ByteBuffer garbage(int xid) {
    return accepted(xid, GARBAGE_ARGS).toBuffer();
  }

  static ByteBuffer rpcMismatch(int xid) {
    return denied(xid, RPC_MISMATCH).int32(RPC_VERSION).int32(RPC_VERSION).toBuffer();
  }

  static ByteBuffer badCredentials(int xid) {
    return denied(xid, AUTH_ERROR).int32(AUTH_BADCRED).toBuffer();
  }

  private static XdrWriter accepted(int xid, int status) {
    XdrWriter out = new XdrWriter().int32(xid).int32(REPLY).int32(MSG_ACCEPTED);
    return out.int32(0).int32(0).int32(status); // The verifier is an empty AUTH_NONE.
  }

  private static XdrWriter denied(int xid, int reason) {
    return new XdrWriter().int32(xid).int32(REPLY).int32(MSG_DENIED).int32(reason);
  }
}
