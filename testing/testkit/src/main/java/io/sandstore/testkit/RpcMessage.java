package io.sandstore.testkit;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/** Builds an ONC RPC call for a test. It shares no code with the server, and checks nothing. */
public final class RpcMessage {

  public static final int NFS = 100003;
  public static final int MOUNT = 100005;

  private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

  /** Starts a call with AUTH_SYS credentials. */
  public static RpcMessage call(int xid, int program, int version, int procedure, int uid) {
    RpcMessage credentials = new RpcMessage().ints(0).string("test").ints(uid, uid, 0);
    RpcMessage header = new RpcMessage().ints(xid, 0, 2, program, version, procedure);
    return header.ints(1).opaque(credentials.toBytes()).ints(0, 0);
  }

  public RpcMessage ints(int... values) {
    for (int value : values) {
      bytes.writeBytes(ByteBuffer.allocate(4).putInt(value).array());
    }
    return this;
  }

  public RpcMessage int64(long value) {
    return ints((int) (value >>> 32), (int) value);
  }

  public RpcMessage opaque(byte[] value) {
    ints(value.length);
    bytes.writeBytes(value);
    bytes.writeBytes(new byte[-value.length & 3]);
    return this;
  }

  public RpcMessage string(String value) {
    return opaque(value.getBytes(StandardCharsets.UTF_8));
  }

  public RpcMessage handle(NfsClient.Handle handle) {
    return opaque(HexFormat.of().parseHex(handle.hex()));
  }

  /** Appends a sattr3 that sets only the mode. */
  public RpcMessage mode(int mode) {
    return ints(1, mode, 0, 0, 0, 0, 0);
  }

  public byte[] toBytes() {
    return bytes.toByteArray();
  }
}
