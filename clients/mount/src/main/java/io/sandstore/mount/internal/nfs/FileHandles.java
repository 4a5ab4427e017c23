package io.sandstore.mount.internal.nfs;

import io.sandstore.host.internal.Digests;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.mount.internal.rpc.XdrException;
import io.sandstore.mount.internal.rpc.XdrReader;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Arrays;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * Signs and verifies file handles. A handle has a cluster's tag, a {@link FileId} and a MAC of
 * both, so it needs no table, survives a restart, and proves that the caller got it from this
 * mount. Thread-safe.
 */
final class FileHandles {

  static final FileId ROOT_ID = new FileId.Ordinary(MountRoot.CLUSTER.inode());

  private static final int ORDINARY_BYTES = 2 * Long.BYTES;
  private static final int SIDECAR_BYTES = ORDINARY_BYTES + Long.BYTES + 2 * Integer.BYTES;
  private static final int MAC_BYTES = 16;
  private static final int WIRE_BYTES_MAX = 64;
  private static final String ALGORITHM = "HmacSHA256";

  /** Guarded by this. */
  private final Mac mac;

  /**
   * The contents of a genuine handle. That of the cluster's root has no tag, so it outlives the
   * cluster.
   */
  record Handle(long clusterTag, FileId file) {}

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

  byte[] sign(long clusterTag, FileId file) {
    int signed = file instanceof Sidecar ? SIDECAR_BYTES : ORDINARY_BYTES;
    byte[] handle = new byte[signed + MAC_BYTES];
    ByteBuffer fields = ByteBuffer.wrap(handle);
    fields.putLong(file.equals(ROOT_ID) ? 0 : clusterTag).putLong(file.inode());
    if (file instanceof Sidecar sidecar) {
      fields
          .putLong(sidecar.directory())
          .putInt(sidecar.kind().ordinal())
          .putInt(sidecar.generation());
    }
    fields.put(macOf(handle, signed));
    return handle;
  }

  private synchronized byte[] macOf(byte[] handle, int signed) {
    mac.update(handle, 0, signed);
    return Arrays.copyOf(mac.doFinal(), MAC_BYTES);
  }

  /**
   * Reads a handle.
   *
   * @throws NfsException BADHANDLE unless this mount has signed it
   */
  Handle read(XdrReader in) throws XdrException, NfsException {
    ByteBuffer field = in.opaque(WIRE_BYTES_MAX);
    byte[] received = new byte[field.remaining()];
    field.get(0, received);
    int signed = received.length - MAC_BYTES;
    if ((signed != ORDINARY_BYTES && signed != SIDECAR_BYTES)
        || !MessageDigest.isEqual(
            macOf(received, signed), Arrays.copyOfRange(received, signed, received.length))) {
      throw new NfsException(Status.BADHANDLE, "the file handle is not from this mount");
    }
    long clusterTag = field.getLong();
    long inode = field.getLong();
    if (signed == ORDINARY_BYTES) {
      return new Handle(clusterTag, new FileId.Ordinary(inode));
    }
    long directory = field.getLong();
    Sidecar.Kind kind = Sidecar.Kind.values()[field.getInt()];
    return new Handle(clusterTag, new Sidecar(kind, inode, directory, field.getInt()));
  }
}
