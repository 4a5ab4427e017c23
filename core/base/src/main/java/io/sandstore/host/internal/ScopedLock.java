package io.sandstore.host.internal;

import java.util.concurrent.locks.ReentrantLock;

/** A reentrant lock that a try-with-resources statement releases. */
public final class ScopedLock extends ReentrantLock implements AutoCloseable {
  private static final long serialVersionUID = 1;

  public ScopedLock hold() {
    lock();
    return this;
  }

  public ScopedLock holdInterruptibly() throws InterruptedException {
    lockInterruptibly();
    return this;
  }

  @Override
  public void close() {
    unlock();
  }
}
