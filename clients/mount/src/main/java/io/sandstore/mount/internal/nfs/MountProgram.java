package io.sandstore.mount.internal.nfs;

import io.sandstore.mount.internal.rpc.RpcCall;
import io.sandstore.mount.internal.rpc.RpcReplies;
import io.sandstore.mount.internal.rpc.XdrException;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/** The MOUNT protocol, which exchanges the export path for the root's handle once. Thread-safe. */
final class MountProgram {

  static final int NUMBER = 100005;

  private static final int NULL = 0;
  private static final int MNT = 1;
  private static final int DUMP = 2;
  private static final int UMNT = 3;
  private static final int UMNTALL = 4;
  private static final int EXPORT = 5;

  private static final int PATH_BYTES_MAX = 1024;

  private final byte[] exportPath;
  private final Supplier<byte[]> rootHandle;
  private final AtomicBoolean used = new AtomicBoolean();

  MountProgram(MountSecret secret, Supplier<byte[]> rootHandle) {
    this.exportPath = secret.exportPath().getBytes(StandardCharsets.UTF_8);
    this.rootHandle = rootHandle;
  }

  /** Rejects all further attempts to mount. */
  void close() {
    used.set(true);
  }

  ByteBuffer reply(RpcCall call) throws XdrException {
    XdrWriter out = RpcReplies.success(call.xid());
    return switch (call.procedure()) {
      case NULL, UMNT, UMNTALL -> out.toBuffer(); // Anyone can send these, so they do nothing.
      case DUMP, EXPORT -> out.bool(false).toBuffer(); // An empty list hides the path.
      case MNT -> mount(call.arguments().opaque(PATH_BYTES_MAX), out).toBuffer();
      default -> RpcReplies.unknownProcedure(call.xid());
    };
  }

  private XdrWriter mount(ByteBuffer field, XdrWriter out) {
    byte[] path = new byte[field.remaining()];
    field.get(path);
    int end = exportPath.length;
    boolean hasVolumeName = path.length > end && path[end] == '/';
    if (!MessageDigest.isEqual(hasVolumeName ? Arrays.copyOf(path, end) : path, exportPath)
        || !used.compareAndSet(false, true)) {
      return out.int32(Status.ACCES.code);
    }
    out.int32(Status.OK.code).opaque(rootHandle.get());
    return out.int32(1).int32(RpcCall.AUTH_SYS); // The list of accepted flavors.
  }
}
