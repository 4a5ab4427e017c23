package io.sandstore.tree.internal;

import com.google.protobuf.ByteString;
import io.sandstore.host.internal.Digests;
import java.nio.ByteBuffer;
import java.security.MessageDigest;

/**
 * Hashes the changes of a clone. A client hashes what it has listed, and a promotion what it finds,
 * so the encoding must never change. Not thread-safe.
 */
public final class ChangeDigest {
  public static final int BYTES = 16;

  private final MessageDigest digest = Digests.create("SHA-256");

  /** Adds a path with the identities of its files in the clone and in the source. */
  public ChangeDigest add(String path, ByteString ours, ByteString theirs) {
    return add(path).add(ours).add(theirs);
  }

  public ChangeDigest add(String text) {
    return add(ByteString.copyFromUtf8(text));
  }

  public ChangeDigest add(ByteString bytes) {
    add(bytes.size());
    digest.update(bytes.toByteArray());
    return this;
  }

  public ChangeDigest add(long number) {
    digest.update(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
    return this;
  }

  public ByteString finish() {
    return ByteString.copyFrom(digest.digest(), 0, BYTES);
  }
}
