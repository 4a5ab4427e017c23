package io.sandstore.mount.internal.nfs;

import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.HexFormat;

/** The random values of one mount, which a restarted server must have too. Immutable. */
public final class MountSecret {

  /** The start of every export path. It identifies these mounts in the system's mount table. */
  static final String EXPORT_PREFIX = "/sandstore-";

  private static final int KEY_BYTES = 32;
  private static final int TOKEN_BYTES = 16;

  private static final int BYTES = KEY_BYTES + TOKEN_BYTES;

  private final byte[] bytes = new byte[BYTES];

  private MountSecret() {}

  public static MountSecret random() {
    MountSecret secret = new MountSecret();
    new SecureRandom().nextBytes(secret.bytes);
    return secret;
  }

  static MountSecret readFrom(ByteBuffer in) {
    MountSecret secret = new MountSecret();
    in.get(secret.bytes);
    return secret;
  }

  void writeTo(ByteBuffer out) {
    out.put(bytes);
  }

  /** Returns the key that signs file handles. */
  byte[] key() {
    return Arrays.copyOf(bytes, KEY_BYTES);
  }

  /** Returns the path to mount. Every user can see it in ps and mount, so it works only once. */
  public String exportPath() {
    return EXPORT_PREFIX + HexFormat.of().formatHex(bytes, KEY_BYTES, BYTES);
  }
}
