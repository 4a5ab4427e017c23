package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.session.Fence;
import io.sandstore.client.internal.session.Session;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Location;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The names that one program has created locally. Any of them may be a lock file, so the program's
 * later changes wait for their commit, and fail if one is rejected. Thread-safe.
 */
public final class NameClaims implements Fence {
  private final Journal journal;
  private final Set<Location> lostNames = ConcurrentHashMap.newKeySet();

  /** The journal's number of the last create. */
  private volatile long last;

  private volatile @Nullable PosixException failure;

  NameClaims(Journal journal) {
    this.journal = journal;
  }

  static List<NameClaims> among(List<Fence> fences) {
    return fences.stream()
        .filter(NameClaims.class::isInstance)
        .map(NameClaims.class::cast)
        .toList();
  }

  void claim(long number) {
    last = number;
  }

  void lose(Location name, PosixException cause) {
    lostNames.add(name);
    failure = cause;
  }

  public boolean isLost() {
    return failure != null;
  }

  /** Returns true once for each name whose create was rejected. */
  public boolean takeLostName(Location name) {
    return lostNames.remove(name);
  }

  public void checkNotLost() throws PosixException {
    PosixException cause = failure;
    if (cause != null) {
      throw PosixException.of(cause.fault());
    }
  }

  @Override
  public long session(Deadline deadline) throws IOException {
    journal.awaitThrough(last);
    checkNotLost();
    return Session.ANY;
  }

  @Override
  public boolean isActive() {
    return journal.settled() < last || isLost();
  }

  /** Adds nothing: the journal itself drops the steps behind a rejected create. */
  @Override
  public boolean addTo(Compound.Fence.Builder fence) {
    return !isLost();
  }
}
