package io.sandstore.lock.internal;

import io.sandstore.lock.internal.FileLocks.Held;
import io.sandstore.lock.internal.FileLocks.Owner;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.LockFile;

/** Converts locks to and from their messages, in which a length of 0 has no end. */
public final class LockMessages {

  private LockMessages() {}

  /** Returns the lock that a command names, without its party. */
  public static Held wanted(long session, LockFile op) {
    Owner owner = new Owner(session, op.getOwner());
    return op.getWhole()
        ? Held.whole(owner, op.getShared())
        : new Held(owner, false, op.getShared(), op.getStart(), end(op.getStart(), op.getLength()));
  }

  /** Returns a lock with a party of its own session; 0 leaves it unchanged. */
  public static Held inParty(Held lock, long party) {
    return party == 0 ? lock : lock.of(new Owner(lock.owner().session(), party));
  }

  /** Returns a range without an owner, to test locks for overlap. */
  public static Held range(long start, long length) {
    return new Held(new Owner(0, 0), false, false, start, end(start, length));
  }

  public static Held held(FileLock lock) {
    Held held =
        new Held(
            new Owner(lock.getSession(), lock.getOwner()),
            lock.getWhole(),
            lock.getShared(),
            lock.getStart(),
            end(lock.getStart(), lock.getLength()));
    return inParty(held, lock.getParty());
  }

  public static FileLock.Builder message(Held lock) {
    return FileLock.newBuilder()
        .setSession(lock.owner().session())
        .setOwner(lock.owner().id())
        .setParty(lock.party().equals(lock.owner()) ? 0 : lock.party().id())
        .setWhole(lock.whole())
        .setShared(lock.shared())
        .setStart(lock.start())
        .setLength(lock.end() == Long.MAX_VALUE ? 0 : lock.end() - lock.start() + 1);
  }

  private static long end(long start, long length) {
    return length == 0 ? Long.MAX_VALUE : start + length - 1;
  }

  /** Returns true if a number is negative, or the last byte is beyond {@link Long#MAX_VALUE}. */
  public static boolean isNoRange(long start, long length) {
    return start < 0 || length < 0 || (length > 0 && start > Long.MAX_VALUE - (length - 1));
  }
}
