package io.sandstore.mount.internal.nfs;

import io.sandstore.host.internal.Digests;
import io.sandstore.mount.internal.rpc.XdrException;
import io.sandstore.mount.internal.rpc.XdrReader;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * Signs and verifies file handles. A handle has a cluster's tag, an inode and a MAC of both, so it
 * needs no table, survives a restart, and proves that the caller got it from this mount.
 * Thread-safe.
 */
final class FileHandles {

  static final long ROOT = 1;

  private static final int SIGNED_BYTES = 2 * Long.BYTES;
  private static final int MAC_BYTES = 16;
  private static final int WIRE_BYTES_MAX = 64;
  private static final String ALGORITHM = "HmacSHA256";

  /** Guarded by this. */
  private final Mac mac;

  /** The contents of a genuine handle. The root's has no tag, so it outlives its cluster. */
  record Handle(long clusterTag, long inode) {}

  FileHandles(MountSecret secret) {
    try {
      mac = Mac.getInstance(ALGORITHM);
      mac.init(new SecretKeySpec(secret.key(), ALGORITHM));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(ALGORITHM + " is not available in this JDK", e);
    }
  }

  static long tagOf(String clusterId) {
    return ByteBuffer.wrap(Digests.sha256(clusterId)).getLong();
  }

  synchronized byte[] sign(long clusterTag, long inode) {
    byte[] handle = new byte[SIGNED_BYTES + MAC_BYTES];
    ByteBuffer fields = ByteBuffer.wrap(handle);
    fields.putLong(inode == ROOT ? 0 : clusterTag).putLong(inode);
    mac.update(handle, 0, SIGNED_BYTES);
    fields.put(mac.doFinal(), 0, MAC_BYTES);
    return handle;
  }

  /**
   * Reads a handle.
   *
   * @throws NfsException BADHANDLE unless this mount has signed it
   */
  Handle read(XdrReader in) throws XdrException, NfsException {
    ByteBuffer field = in.opaque(WIRE_BYTES_MAX);
    if (field.remaining() == SIGNED_BYTES + MAC_BYTES) {
      Handle handle = new Handle(field.getLong(0), field.getLong(Long.BYTES));
      byte[] received = new byte[field.remaining()];
      field.get(received);
      if (MessageDigest.isEqual(received, sign(handle.clusterTag(), handle.inode()))) {
        return handle;
      }
    }
    throw new NfsException(Status.BADHANDLE, "the file handle is not from this mount");
  }
}
