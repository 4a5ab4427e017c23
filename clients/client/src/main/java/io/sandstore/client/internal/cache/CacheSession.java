package io.sandstore.client.internal.cache;

import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.internal.Moment;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Ask;
import io.sandstore.wire.CacheRenewal;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Header;
import io.sandstore.wire.Invalidation;
import io.sandstore.wire.KeepLeases;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Query;
import io.sandstore.wire.StatFs;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The client's side of leases (decision 55). Applies the invalidations and states in each response
 * to the {@link CacheStore}, and renews the leases in the background. Whenever it may have missed
 * an invalidation, it starts a new epoch with an empty store.
 *
 * <p>At first only {@link #lease} requests leases, and they are narrow. After {@link #enable},
 * every query and command requests leases on directories. Thread-safe.
 */
public final class CacheSession {

  /** How much slower than the primary's this client's clock may run. */
  private static final int CLOCK_DRIFT_PERCENT = 10;

  /** Directory leases are given up when the cache was not used for this long. */
  private static final Duration IDLE = Duration.ofMinutes(10);

  private static final Duration RENEW_LIMIT = Duration.ofSeconds(1);
  private static final Duration CLOSE_LIMIT = Duration.ofMillis(200);

  /** The capacity under narrow leases: about 20 MB. */
  private static final int NARROW_WEIGHT_MAX = 1 << 16;

  /** Of the lists in one renewal. */
  private static final int INODES_MAX = 4096;

  /** After this many, a leased subtree is not read-mostly, and only a new epoch releases it. */
  private static final int STRAY_INVALIDATIONS_MAX = 4096;

  /** Keeps a further cache coherent. See {@code InodeCache.Listener}. */
  public interface Listener {
    default void invalidate(List<Long> inodes, List<Long> directories)
        throws InterruptedException {}

    default void release(List<Long> directories) throws InterruptedException {}

    default void awaitExpiry() throws InterruptedException {}
  }

  /** The holder of exclusive leases. */
  public interface Owner {
    /** Another client waits for the return of this tenure. Must not block. */
    void recalled(long tenure);

    /** Waits until the changes that were made under the leases are committed. */
    void drain() throws IOException;
  }

  /** The state of one epoch, from its first grant. Guarded by the session. */
  private static final class Epoch {
    final long number;
    final long grant;
    final CacheStore store;
    final List<Invalidation> forListener = new ArrayList<>();
    final Set<Long> read = new LinkedHashSet<>();
    long received;
    long untilNanos;
    boolean shared;
    volatile boolean releasedByClose;

    /** When the request was sent that set {@link #untilNanos}. */
    Moment extended;

    Epoch(long number, long grant, CacheStore store, long untilNanos, Moment extended) {
      this.number = number;
      this.grant = grant;
      this.store = store;
      this.untilNanos = untilNanos;
      this.extended = extended;
    }
  }

  private final Host host;
  private final ClusterClient cluster;
  private final LeasePolicy policy;

  private volatile Listener listener = new Listener() {};
  private volatile boolean enabled;

  // Guarded by this.
  private int weightMax = NARROW_WEIGHT_MAX;
  private long client;
  private long epochNumber = 1;
  private @Nullable Epoch epoch;
  private long usedNanos;
  private boolean closed;
  private long tenure = 1;

  private volatile @Nullable Owner owner;
  private volatile LongConsumer lockRecalls = _ -> {};
  private volatile boolean acceptsCompounds;

  public CacheSession(Host host, ClusterClient cluster) {
    this.host = host;
    this.cluster = cluster;
    this.policy = new LeasePolicy(host.clock(), cluster);
  }

  public LeasePolicy policy() {
    return policy;
  }

  public synchronized void enable(Listener newListener, int capacity) {
    if (enabled) {
      throw new IllegalStateException("this client already has an inode cache");
    }
    listener = newListener;
    weightMax = capacity;
    endEpoch(epochNumber); // Its leases are narrow.
    identify();
    enabled = true;
  }

  private synchronized long identify() {
    client = client == 0 ? host.random().nextLong() | 1 : client;
    return client;
  }

  public boolean isEnabled() {
    return enabled;
  }

  // --- Reading ---

  /** Reads from the store. Returns empty unless the leases are valid for at least this long. */
  public synchronized <T> Optional<T> read(
      Duration margin, Function<CacheStore, @Nullable T> reader) {
    long now = host.clock().nanos();
    Epoch current = current();
    if (current != null) {
      current.store.nowNanos = now;
    }
    T found =
        current != null && current.untilNanos - now > margin.toNanos()
            ? reader.apply(current.store)
            : null;
    usedNanos = enabled || found != null ? now : usedNanos;
    return Optional.ofNullable(found);
  }

  /** As {@link #read}, but only in the epoch that has this {@link CacheUpdate#getGrant}. */
  public synchronized <T> Optional<T> readUnder(
      long grant, Duration margin, Function<CacheStore, @Nullable T> reader) {
    return epoch != null && epoch.grant == grant ? read(margin, reader) : Optional.empty();
  }

  /** Returns true once the cluster has said that it accepts compound commands. */
  public boolean acceptsCompounds() {
    return acceptsCompounds;
  }

  /** Drops an inode whose cached layout has led to an error. */
  public synchronized void drop(long inode) {
    if (epoch != null) {
      epoch.store.remove(inode);
    }
  }

  /** Tells the primary, with the next renewal, that a file was read. */
  public synchronized void reportRead(long inode) {
    if (epoch != null && epoch.read.size() < INODES_MAX) {
      epoch.read.add(inode);
    }
  }

  private @Nullable Epoch current() {
    if (epoch != null
        && (epoch.untilNanos - host.clock().nanos() <= 0 || epoch.extended.sleptSince())) {
      endEpoch(epochNumber);
    }
    return epoch;
  }

  private synchronized void endEpoch(long number) {
    if (number == epochNumber) {
      epochNumber++;
      epoch = null;
    }
  }

  // --- Exclusive leases ---

  public void setOwner(Owner newOwner) {
    owner = newOwner;
  }

  /** Makes every further request return the earlier tenures. */
  public synchronized void setTenure(long newTenure) {
    tenure = newTenure;
  }

  /** Sends a request just for that purpose. */
  public void announceTenure() throws IOException {
    Query any = Query.newBuilder().setStatFs(StatFs.getDefaultInstance()).build();
    Header.Builder request = Header.newBuilder().setAsk(Ask.newBuilder().setQuery(any));
    Waits.interruptibly(() -> call(request, host.clock().deadline(RENEW_LIMIT)));
  }

  // --- Lock delegations ---

  /** Sets the receiver of the inodes whose delegations are recalled. It must not block. */
  public void onLockRecall(LongConsumer receiver) {
    lockRecalls = receiver;
  }

  /**
   * Returns the number of the epoch if its leases are valid, so that recalls arrive; otherwise 0.
   */
  public synchronized long leasedEpoch() {
    Epoch current = current();
    return current == null ? 0 : current.number;
  }

  // --- Requests ---

  /** Sends a query or a command, and applies the response to the cache. */
  public Header call(Header.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    if (enabled) {
      return headerOf(lease(request, deadline));
    }
    long inode = changedInode(request.getMutate().getCommand());
    Epoch changed = inode == 0 ? null : beginChange(inode);
    if (changed == null) {
      return cluster.call(request, deadline); // It waits for this cache as for any other.
    }
    try {
      return headerOf(exchange(request, request(changed), true, false, deadline));
    } finally {
      synchronized (this) {
        changed.store.changing.remove(Long.valueOf(inode));
      }
    }
  }

  private static Header headerOf(Frame response) {
    try (response) {
      return response.header();
    }
  }

  /** Returns the only inode that a command changes, or 0 if the client cannot know it. */
  private static long changedInode(Command command) {
    return switch (command.getOpCase()) {
      case WRITE -> command.getWrite().getInode();
      case SET_ATTRIBUTES -> command.getSetAttributes().getInode();
      case ALLOCATE -> command.getAllocate().getInode();
      case COPY_RANGE -> command.getCopyRange().getTarget();
      default -> 0;
    };
  }

  /** Stops caching an inode, because other clients may see the change before the response is in. */
  private synchronized @Nullable Epoch beginChange(long inode) {
    Epoch current = current();
    if (current != null) {
      current.store.changing.add(inode);
      current.store.remove(inode);
    }
    return current;
  }

  /** As {@link #call}, and always requests leases. The caller must close the response. */
  public Frame lease(Header.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    CacheRequest.Builder cache = request.getAsk().getCache().toBuilder();
    Epoch current;
    boolean anyNode; // It forwards the query, and adds the file's bytes from its own replica.
    synchronized (this) {
      current = current();
      anyNode = current != null && current.shared && request.getAsk().getFirstBytes() > 0;
      usedNanos = enabled ? usedNanos : host.clock().nanos();
      cache
          .setClient(identify())
          .setNarrow(!enabled)
          .setEpoch(epochNumber)
          .setTenure(tenure)
          .setReceived(current == null ? 0 : current.received);
    }
    // A member of release 0.2.0 answers by itself, so a missing update proves nothing there.
    Frame response = exchange(request, cache, current != null && !anyNode, anyNode, deadline);
    if (cache.getNarrow()) {
      policy.record(response.header());
    }
    return response;
  }

  private Frame exchange(
      Header.Builder request,
      CacheRequest.Builder cache,
      boolean leased,
      boolean anyNode,
      Deadline deadline)
      throws IOException, InterruptedException {
    Optional<Credentials> caller;
    if (request.hasMutate()) {
      Mutate.Builder mutate = request.getMutateBuilder().setCache(cache);
      caller = mutate.hasCredentials() ? Optional.of(mutate.getCredentials()) : Optional.empty();
    } else {
      Ask.Builder ask = request.getAskBuilder().setCache(cache);
      caller = ask.hasCredentials() ? Optional.of(ask.getCredentials()) : Optional.empty();
    }
    Moment sent = Moment.now(host.clock());
    // A command's invalidations arrive with its response. Without them the cache is stale.
    boolean stale = request.hasMutate();
    try {
      Frame frame = cluster.ask(request, anyNode, deadline);
      Header response = frame.header();
      stale = (leased || request.hasMutate()) && !response.hasCacheUpdate();
      if (response.hasCacheUpdate()) {
        synchronized (this) {
          Epoch updated = apply(cache.getEpoch(), sent, response.getCacheUpdate());
          if (updated != null) {
            if (response.getCacheUpdate().getInodesCount() > 0) {
              updated.shared = response.getCacheUpdate().getShared();
            }
            updated.store.install(
                response.getCacheUpdate(),
                caller,
                request.getAsk().getQuery(),
                response.getAnswer(),
                sent.nanos());
          }
        }
      }
      return frame;
    } finally {
      if (stale) {
        endEpoch(cache.getEpoch());
      }
    }
  }

  /** Applies an update's invalidations and lease time. Returns null if its epoch has ended. */
  private @Nullable Epoch apply(long number, Moment sent, CacheUpdate update) {
    Epoch current = current();
    if (closed || number != epochNumber) {
      return null;
    }
    acceptsCompounds = enabled && update.getCompounds();
    long validNanos = Integer.toUnsignedLong(update.getValidUs()) * 1000;
    long until = sent.nanos() + validNanos / 100 * (100 - CLOCK_DRIFT_PERCENT);
    if (current == null) {
      Epoch first =
          new Epoch(number, update.getGrant(), new CacheStore(weightMax, !enabled), until, sent);
      epoch = first;
      current = first;
      usedNanos = host.clock().nanos();
      host.threads().start("renew leases", () -> renewWhileCurrent(first));
    } else if (current.grant != update.getGrant()) {
      endEpoch(number);
      return null;
    }
    current.store.nowNanos = host.clock().nanos();
    for (Invalidation invalidation : update.getInvalidationsList()) {
      if (invalidation.getNumber() > current.received) {
        if (invalidation.getWantedSubtree()
            && host.clock().nanos() - usedNanos >= CacheStore.IDLE_NANOS) {
          endEpoch(number);
          return null;
        }
        current.store.invalidate(invalidation);
        if (!invalidation.getOwn()) {
          current.forListener.add(invalidation);
        }
      }
    }
    current.received = Math.max(current.received, update.getNumber());
    if (until - current.untilNanos > 0) {
      current.untilNanos = until;
      current.extended = sent;
    }
    return current();
  }

  // --- Renewing ---

  private void renewWhileCurrent(Epoch renewed) {
    try {
      try {
        for (long sequence = 1; isWanted(renewed); sequence++) {
          renew(renewed, sequence);
        }
      } catch (IOException e) {
        // The leases are lost.
      } finally {
        endEpoch(renewed.number);
      }
      listener.awaitExpiry();
      Owner holder = owner;
      if (holder != null) {
        holder.drain();
      }
      if (!renewed.releasedByClose) {
        release(renewed, RENEW_LIMIT);
      }
    } catch (IOException e) {
      // Interrupted while draining. The leases expire.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized boolean isWanted(Epoch renewed) {
    return current() == renewed
        && host.clock().nanos() - usedNanos < (enabled ? IDLE : LeasePolicy.IDLE).toNanos()
        && renewed.store.strayInvalidations() < STRAY_INVALIDATIONS_MAX;
  }

  private void renew(Epoch renewed, long sequence) throws IOException, InterruptedException {
    CacheRenewal.Builder renewal = CacheRenewal.newBuilder().setSequence(sequence);
    List<Invalidation> invalidations;
    synchronized (this) {
      invalidations = List.copyOf(renewed.forListener);
      renewed.forListener.clear();
      renewal
          .setRequest(request(renewed))
          .setAcknowledged(renewed.received)
          .addAllReleased(renewed.store.toRelease(INODES_MAX))
          .addAllRead(renewed.read);
      renewed.read.clear();
    }
    for (Invalidation invalidation : invalidations) {
      Owner holder = owner;
      if (holder != null && invalidation.getRecalledTenure() != 0) {
        holder.recalled(invalidation.getRecalledTenure());
      }
      if (invalidation.getRecalledLocks() != 0) {
        lockRecalls.accept(invalidation.getRecalledLocks());
      }
      listener.invalidate(invalidation.getInodesList(), invalidation.getDirectoriesList());
    }
    if (renewal.getReleasedCount() > 0) {
      listener.release(renewal.getReleasedList());
    }
    Moment sent = Moment.now(host.clock());
    Header response = cluster.call(keepLeases(renewal), host.clock().deadline(RENEW_LIMIT));
    synchronized (this) {
      if (response.hasCacheUpdate()
          && apply(renewed.number, sent, response.getCacheUpdate()) != null) {
        renewed.store.released(renewal.getReleasedList(), response.getCacheUpdate().getNumber());
      } else {
        endEpoch(renewed.number);
      }
    }
  }

  private synchronized CacheRequest.Builder request(Epoch of) {
    return CacheRequest.newBuilder()
        .setClient(client)
        .setNarrow(of.store.narrow)
        .setReleasesIdle(true)
        .setEpoch(of.number)
        .setReceived(of.received)
        .setTenure(tenure);
  }

  private static Header.Builder keepLeases(CacheRenewal.Builder renewal) {
    return Header.newBuilder().setKeepLeases(KeepLeases.newBuilder().setCache(renewal));
  }

  private void release(Epoch ended, Duration limit) throws InterruptedException {
    var done = CacheRenewal.newBuilder().setRequest(request(ended)).setDone(true);
    cluster.tryCall(keepLeases(done), limit); // If that fails, the leases expire.
  }

  /** Returns all leases. */
  public void close() throws InterruptedException {
    Epoch last;
    synchronized (this) {
      closed = true;
      last = epoch;
      endEpoch(epochNumber);
    }
    if (last != null) {
      last.releasedByClose = true;
      release(last, CLOSE_LIMIT);
    }
  }
}
