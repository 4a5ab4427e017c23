package io.sandstore.host.internal;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/** The message digests that every JDK provides. */
public final class Digests {
  private Digests() {}

  public static MessageDigest create(String algorithm) {
    try {
      return MessageDigest.getInstance(algorithm);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(algorithm + " is not available in this JDK", e);
    }
  }

  public static byte[] sha256(String text) {
    return create("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
  }
}
