package io.sandstore.mount;

import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Clock;
import io.sandstore.mount.internal.files.Owners;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides for how long the kernel may cache attributes and names, and revokes them before another
 * client changes them. Thread-safe.
 *
 * <p>Attributes are revoked by a notification. Names are not, because that needs the directory's
 * lock, which a call may hold that is itself waiting for another mount. Instead the kernel caches
 * only the names of directories, and a change to one waits until they have expired.
 */
final class KernelCache implements InodeCache.Listener {

  /** Long enough that renewing costs a busy program little. */
  static final Duration TIMEOUT = Duration.ofMillis(50);

  /** The kernel starts a timeout only when the calling thread runs again. */
  static final Duration TIMEOUT_WITH_DELAY = TIMEOUT.plusMillis(150);

  /** A timeout is granted only under a lease that outlasts it. */
  private static final Duration LEASE_NEEDED = TIMEOUT.plusMillis(50);

  private static final Duration RETRY = Duration.ofMillis(1);

  /** After another client had to wait, the kernel caches no names for this long. */
  private static final Duration NAMES_PAUSE = Duration.ofSeconds(1);

  private record Name(long parent, long inode) {}

  private final NodeIds ids;
  private final KernelNotifier notifier;
  private final Privileges privileges;
  private final Owners owners;
  private final KernelPages pages;
  private final InodeCache inodes;
  private final Clock clock;
  private final AtomicLong invalidations = new AtomicLong();

  // Guarded by this. Each map has the times at which its keys expire, in that order.

  /** The attributes and the names that the kernel may still have. */
  private final SequencedMap<Long, Long> attributes = new LinkedHashMap<>();

  private final SequencedMap<Name, Long> names = new LinkedHashMap<>();

  /**
   * Inodes that another client has just changed. Their attributes get no timeout, because revoking
   * it would make the kernel discard a response in flight and keep an even older size.
   */
  private final SequencedMap<Long, Long> contended = new LinkedHashMap<>();

  private long namesPausedUntil;

  KernelCache(
      SandstoreClient client,
      NodeIds ids,
      KernelNotifier notifier,
      Privileges privileges,
      Owners owners) {
    this.owners = owners;
    this.privileges = privileges;
    this.ids = ids;
    this.notifier = notifier;
    this.inodes = InodeCache.enable(client, this);
    this.clock = inodes.clock();
    this.pages = new KernelPages(ids, notifier, inodes);
    this.namesPausedUntil = clock.nanos();
  }

  InodeCache inodes() {
    return inodes;
  }

  /** Returns how often other clients have changed something that was cached. */
  long invalidations() {
    return invalidations.get();
  }

  KernelPages pages() {
    return pages;
  }

  // --- Granting. The lease is checked under the lock, so no invalidation misses a grant. ---

  /**
   * Returns the attributes to send, with a timeout if they are leased and the pages are current.
   */
  synchronized Replies.Attributes attributes(FileStat stat, long holeBytes) {
    Optional<InodeCache.Inode> leased =
        inodes.leased(stat.inode(), LEASE_NEEDED).filter(inode -> inode.stat().equals(stat));
    boolean current = pages.attributesSent(stat, leased.map(InodeCache.Inode::version).orElse(0L));
    boolean granted = leased.isPresent() && current && !isPending(contended.get(stat.inode()));
    if (granted) {
      record(attributes, stat.inode());
    }
    return new Replies.Attributes(
        owners.show(privileges.show(stat)),
        leased.map(InodeCache.Inode::holeBytes).orElse(holeBytes),
        granted ? TIMEOUT : Duration.ZERO);
  }

  synchronized Duration nameTimeout(long directory, String name, FileStat stat) {
    if (!stat.isDirectory()
        || isPending(namesPausedUntil)
        || !inodes.isLeased(directory, name, stat.inode(), LEASE_NEEDED)) {
      return Duration.ZERO;
    }
    record(names, new Name(directory, stat.inode()));
    return TIMEOUT;
  }

  private <K> void record(SequencedMap<K, Long> expiries, K key) {
    long now = clock.nanos();
    expiries.putLast(key, now + TIMEOUT_WITH_DELAY.toNanos());
    while (expiries.firstEntry().getValue() - now < 0) {
      expiries.pollFirstEntry();
    }
  }

  private boolean isPending(@Nullable Long untilNanos) {
    return untilNanos != null && untilNanos - clock.nanos() > 0;
  }

  // --- Revoking ---

  @Override
  public void invalidate(List<Long> changed, List<Long> directories) throws InterruptedException {
    invalidations.incrementAndGet();
    for (long inode : changed) {
      synchronized (this) {
        record(contended, inode);
      }
      revokeAttributes(inode);
    }
    if (!directories.isEmpty()) {
      awaitNames(directories::contains, true);
    }
  }

  @Override
  public void release(List<Long> directories) throws InterruptedException {
    Set<Long> released = new HashSet<>(directories);
    List<Long> granted;
    synchronized (this) {
      // Checking a lease counts as a use, which would keep an idle directory from a writer.
      granted =
          attributes.keySet().stream().filter(inode -> isPending(attributes.get(inode))).toList();
    }
    for (long inode : granted) {
      if (inodes.leased(inode, Duration.ZERO).isEmpty()) {
        revokeAttributes(inode);
      }
    }
    awaitNames(released::contains, false);
  }

  @Override
  public void awaitExpiry() throws InterruptedException {
    clock.sleep(TIMEOUT_WITH_DELAY);
  }

  private void revokeAttributes(long inode) throws InterruptedException {
    Long until;
    synchronized (this) {
      until = attributes.remove(inode);
    }
    // The kernel may not have the inode yet, because the thread that looked it up has not run.
    while (isPending(until) && !notifier.invalidateAttributes(ids.node(inode))) {
      clock.sleep(RETRY);
    }
  }

  /**
   * Waits until the kernel no longer has the names of these directories, or names in them.
   *
   * @param pause whether further changes are likely to follow
   */
  void awaitNames(LongPredicate directories, boolean pause) throws InterruptedException {
    long waitNanos;
    synchronized (this) {
      long now = clock.nanos();
      waitNanos =
          names.entrySet().stream()
              .filter(
                  name ->
                      directories.test(name.getKey().inode)
                          || directories.test(name.getKey().parent))
              .mapToLong(name -> name.getValue() - now)
              .max()
              .orElse(0);
      if (waitNanos > 0 && pause) {
        namesPausedUntil = now + NAMES_PAUSE.toNanos();
      }
    }
    if (waitNanos > 0) {
      clock.sleep(Duration.ofNanos(waitNanos));
    }
  }
}
