package io.sandstore.mount.internal.nfs;

import java.security.SecureRandom;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The number that WRITE and COMMIT return. A client keeps what it has written until a COMMIT
 * returns the same number, and otherwise writes it again. Thread-safe.
 */
final class WriteVerifier {

  /** Random, because a restart loses all buffered data. */
  private final AtomicLong value = new AtomicLong(new SecureRandom().nextLong());

  long current() {
    return value.get();
  }

  /** Records that buffered data may be lost. */
  void change() {
    value.incrementAndGet();
  }
}
