package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Access;
import io.sandstore.wire.Ask;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.Header;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.time.Duration;

/**
 * Requests exclusive leases, and returns them when they are idle or recalled. Thread-safe.
 *
 * @param leases guarded by the journal
 */
record Tenures(
    Host host,
    ClusterClient cluster,
    CacheSession cache,
    Journal journal,
    ExclusiveLeases leases,
    QuotaCredits credits,
    NewFiles newFiles) {

  private static final Duration USE_CHECK = Duration.ofMillis(200);

  void acquire(Requester caller, long directory, long tenure) throws IOException {
    Access.Builder access =
        Access.newBuilder().setInode(directory).setMask(CacheView.WRITE | CacheView.EXECUTE);
    Ask.Builder ask =
        Ask.newBuilder()
            .setQuery(Query.newBuilder().setAccess(access))
            .setCredentials(caller.credentials().orElseThrow())
            .setCache(CacheRequest.newBuilder().setExclusive(true).setKnowsTerms(true));
    long generation;
    synchronized (journal) {
      generation = leases.generation();
      cache
          .read(
              Duration.ZERO,
              store -> leases.predict(store, caller.credentials(), directory, journal.overlay::has))
          .ifPresent(ask.getCacheBuilder()::addAllFurtherDirectories);
    }
    Header response =
        Waits.interruptibly(() -> cache.call(Header.newBuilder().setAsk(ask), cluster.deadline()));
    synchronized (journal) {
      boolean first = leases.grant() == 0;
      if (leases.receive(tenure, caller.credentials(), directory, response.getCacheUpdate())
          && first) {
        host.threads().start("hold exclusive leases", () -> holdWhileUsed(tenure));
      }
      if (generation != leases.generation()) {
        leases.forget(caller.credentials(), directory);
        ask.getCache()
            .getFurtherDirectoriesList()
            .forEach(further -> leases.forget(caller.credentials(), further));
      }
    }
  }

  private void holdWhileUsed(long tenure) {
    try {
      while (isUsed(tenure)) {
        host.clock().sleep(USE_CHECK);
      }
      endQuietly(tenure);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean isUsed(long tenure) {
    synchronized (journal) {
      return leases.tenure() == tenure
          && !leases.isIdle()
          && cache.readUnder(leases.grant(), Duration.ZERO, store -> store).isPresent();
    }
  }

  void endQuietly(long tenure) {
    try {
      returnLeases(tenure);
    } catch (IOException e) {
      // Interrupted, or the primary is unreachable. Every later request returns the leases too.
    }
  }

  /** Returns the leases on another thread, since an interrupt must not leave that half done. */
  void end(long tenure) throws IOException {
    Uninterrupted.finish(host, () -> endQuietly(tenure));
  }

  private void returnLeases(long tenure) throws IOException {
    synchronized (journal) {
      if (!leases.beginReturn(tenure)) {
        return;
      }
      newFiles.clear(); // Other clients can open them now.
    }
    credits.release();
    try {
      journal.drain();
    } finally { // After a timeout the leases are lost, and the journal accepts no changes.
      synchronized (journal) {
        cache.setTenure(leases.endReturn());
      }
    }
    cache.announceTenure();
  }
}
