package io.sandstore.client.internal.cache;

import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.Moment;
import io.sandstore.host.Host;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Header;
import io.sandstore.wire.KeepLeases;
import io.sandstore.wire.KeepLeasesReply;
import io.sandstore.wire.Lease;
import io.sandstore.wire.LetGo;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Where files' bytes lie and what their attributes are, and what is in directories, for as long as
 * the cluster promises to call that back before it changes: whoever reads on asks nobody.
 * Thread-safe.
 *
 * <p>What is found here was true at some moment of the call that finds it, however long the caller
 * takes to use it. A lease counts from before its question was sent, and is used for less than it
 * was given for, so that clocks may run apart; and not at all once this machine slept.
 */
public final class KeptFiles {

  /** How much slower than the cluster's this client's clock may run. */
  private static final int CLOCK_DRIFT_PERCENT = 10;

  /** Leases that nobody made use of for so long are given up. */
  private static final Duration UNUSED = Duration.ofSeconds(1);

  private static final Duration HELD = Duration.ofMillis(250);
  private static final Duration RENEW_LIMIT = Duration.ofSeconds(1);
  private static final Duration CLOSE_LIMIT = Duration.ofMillis(200);

  /** After a refusal nothing is asked for again for so long, and twice as long after the next. */
  private static final Duration PAUSE_MIN = Duration.ofMillis(10);

  private static final Duration PAUSE_MAX = Duration.ofMillis(100);

  /** Extents and names that are kept, of all files together: some 20 MB. */
  private static final int PIECES_MAX = 1 << 16;

  /** Directories of which it is known when they were listed last. */
  private static final int LISTED_MAX = 64;

  /** What is kept of a file. */
  public static final class Kept {
    private final Answer answer;
    private final Optional<Credentials> asker;

    private Kept(Answer answer, Optional<Credentials> asker) {
      this.answer = answer;
      this.asker = asker;
    }

    private int pieces() {
      return 1 + answer.getExtentsCount() + answer.getEntriesCount();
    }
  }

  /**
   * A question whose answer is to be kept.
   *
   * @param keeper who asks, as the cluster knows it
   * @param drops how often something had been dropped when it was sent
   * @param shared the primary has others to serve: bytes had better come from any member
   */
  public record Asked(long keeper, Moment sent, long drops, boolean shared) {}

  private final Host host;
  private final ClusterClient clusterClient;

  // Guarded by this.

  /**
   * This client's name for its leases, a new one after they were given up: what was said or granted
   * under the former, and comes late, is about nothing any more. 0: none yet.
   */
  private long keeper;

  private final Map<Long, Kept> files = new HashMap<>();
  private int pieces;

  /** When directories were listed, the one of which that is longest ago first. */
  private final SequencedMap<Long, Long> listed = new LinkedHashMap<>();

  private long drops;
  private long grant;
  private long untilNanos;

  /** When the question was sent whose answer said so; null: none. */
  private @Nullable Moment askedAt;

  private long usedNanos;

  /** The last call back that was heeded. */
  private long returned;

  private boolean shared;
  private boolean renewing;
  private boolean closed;
  private long pausedUntilNanos;
  private Duration pause = Duration.ZERO;

  public KeptFiles(Host host, ClusterClient clusterClient) {
    this.host = host;
    this.clusterClient = clusterClient;
  }

  private long now() {
    return host.clock().nanos();
  }

  // --- Keeping ---

  /** To be called before a question is sent; empty if it had better be an ordinary one. */
  public Optional<Asked> ask() {
    if (!clusterClient.givesLeases()) {
      return Optional.empty();
    }
    synchronized (this) {
      long now = now();
      if (closed || (!pause.isZero() && pausedUntilNanos - now > 0)) {
        return Optional.empty();
      }
      keeper = keeper == 0 ? host.random().nextLong() | 1 : keeper;
      return Optional.of(new Asked(keeper, Moment.now(host.clock()), drops, shared));
    }
  }

  /**
   * Likewise, the first time that somebody asks: where not every member reads, that is not worth
   * that others may have to wait before they change what it is about.
   */
  public Optional<Asked> askAtOnce() {
    return clusterClient.isForReaders() ? ask() : Optional.empty();
  }

  /**
   * Likewise, before a directory is listed: the first time any node may answer, and who does so
   * again and again keeps the answer.
   */
  public Optional<Asked> askAgain(long directory) {
    synchronized (this) {
      long now = now();
      Long before = listed.remove(directory);
      listed.put(directory, now);
      if (listed.size() > LISTED_MAX) {
        listed.pollFirstEntry();
      }
      if (before == null || now - before > UNUSED.toNanos()) {
        return Optional.empty();
      }
    }
    return askAtOnce();
  }

  /**
   * Keeps an answer, if it came with a lease that still counts.
   *
   * @param asker on whose behalf the question was
   */
  public synchronized Optional<Kept> take(Asked asked, Answer answer, Optional<Credentials> asker) {
    long now = now();
    Lease lease = answer.getLease();
    shared = lease.getShared();
    if (!answer.hasLease() && !mayBeKept(answer)) {
      listed.remove(answer.getAttributes().getInode());
      return Optional.empty(); // which says nothing of others
    }
    if (!answer.hasLease()) {
      Duration longer = pause.plus(pause);
      pause = longer.isZero() ? PAUSE_MIN : longer;
      pause = pause.compareTo(PAUSE_MAX) > 0 ? PAUSE_MAX : pause;
      pausedUntilNanos = now + pause.toNanos();
      return Optional.empty();
    }
    pause = Duration.ZERO;
    long until = until(asked.sent, lease.getValidUs());
    if (closed || asked.keeper != keeper || until - now <= 0) {
      return Optional.empty();
    }
    boolean called = asked.drops != drops; // back meanwhile, and that may have been this
    extend(lease.getGrant(), until, asked.sent, now);
    usedNanos = now;
    renewSoon();
    if (called) {
      return Optional.empty();
    }
    Kept kept = new Kept(answer, asker);
    remove(answer.getAttributes().getInode());
    if (pieces + kept.pieces() > PIECES_MAX) {
      dropAll();
    }
    files.put(answer.getAttributes().getInode(), kept);
    pieces += kept.pieces();
    return Optional.of(kept);
  }

  /** False of what nobody gets a lease of: all that does not fit an answer, or has no name. */
  public static boolean mayBeKept(Answer answer) {
    return answer.getAttributes().getType() == FileType.REGULAR
        && answer.getAttributes().getLinks() > 0
        && !answer.getMore();
  }

  private @Nullable Kept remove(long inode) {
    Kept kept = files.remove(inode);
    pieces -= kept == null ? 0 : kept.pieces();
    return kept;
  }

  private static long until(Moment sent, int validUs) {
    long nanos = Duration.ofNanos(Integer.toUnsignedLong(validUs) * 1000).toNanos();
    return sent.nanos() + nanos / 100 * (100 - CLOCK_DRIFT_PERCENT);
  }

  /** More time, for all leases of a grant. With another one, those of before are over. */
  private void extend(long of, long until, Moment sent, long now) {
    if (of != grant) {
      dropAll();
      grant = of;
      returned = 0;
      untilNanos = until;
      askedAt = sent;
    } else {
      if (untilNanos - now <= 0) {
        dropAll();
      }
      extend(until, sent);
    }
  }

  private void extend(long until, Moment sent) {
    if (until - untilNanos > 0) {
      untilNanos = until;
      askedAt = sent;
    }
  }

  private void dropAll() {
    files.clear();
    pieces = 0;
    drops++;
  }

  /** What is kept of a file, if it is true now. */
  public synchronized Optional<Answer> find(long inode) {
    Kept kept = files.get(inode);
    return kept != null && isTrue(inode, kept) ? Optional.of(kept.answer) : Optional.empty();
  }

  /** What is in a directory, if that is kept and was told to the same one, who may see it. */
  public synchronized Optional<Answer> find(long directory, Optional<Credentials> asker) {
    Kept kept = files.get(directory);
    return kept != null && kept.asker.equals(asker) ? find(directory) : Optional.empty();
  }

  /** Whether this is what is kept of a file, and true now. */
  public synchronized boolean isTrue(long inode, Kept kept) {
    long now = now();
    if (files.get(inode) != kept || untilNanos - now <= 0) {
      return false;
    }
    if (askedAt == null || askedAt.sleptSince()) {
      return false; // it may have run out meanwhile, as the cluster counts
    }
    usedNanos = now;
    return true;
  }

  /** Forgets what is kept of a file: it is of no use. */
  public synchronized void drop(long inode) {
    if (remove(inode) != null) {
      drops++;
    }
  }

  /**
   * Forgets what is kept of a file that this client is about to change: the cluster need not call
   * it back. Empty if nothing is kept.
   */
  public synchronized Optional<LetGo> letGo(long inode) {
    Kept kept = remove(inode);
    if (kept == null) {
      return Optional.empty();
    }
    drops++;
    return Optional.of(
        LetGo.newBuilder()
            .setKeeper(keeper)
            .setFile(inode)
            .setGrant(grant)
            .setNumber(kept.answer.getLease().getNumber())
            .build());
  }

  // --- Renewing ---

  private void renewSoon() {
    if (!renewing) {
      renewing = true;
      host.threads().start("keep leases", this::renewLoop);
    }
  }

  private void renewLoop() {
    try {
      Optional<KeepLeases> ask = next();
      while (ask.isPresent()) {
        Moment sent = Moment.now(host.clock());
        heed(ask.get(), sent, send(ask.get(), RENEW_LIMIT));
        ask = next();
      }
    } catch (IOException e) {
      end(); // they run out
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      end();
    }
  }

  private KeepLeasesReply send(KeepLeases ask, Duration limit)
      throws IOException, InterruptedException {
    return clusterClient
        .call(Header.newBuilder().setKeepLeases(ask), host.clock().deadline(limit))
        .getKeepLeasesReply();
  }

  /** The next question; empty if there is nothing more to go on with. */
  private Optional<KeepLeases> next() throws IOException, InterruptedException {
    KeepLeases last;
    synchronized (this) {
      if (grant != 0 && !closed && now() - usedNanos <= UNUSED.toNanos()) {
        return Optional.of(
            KeepLeases.newBuilder()
                .setKeeper(keeper)
                .setGrant(grant)
                .setReturned(returned)
                .setWaitMs((int) HELD.toMillis())
                .build());
      }
      last = giveUp();
      renewing = false;
    }
    if (last.getGrant() != 0) {
      send(last, RENEW_LIMIT);
    }
    return Optional.empty();
  }

  /** What to tell the cluster, so that nobody waits for this client. */
  private KeepLeases giveUp() {
    KeepLeases last =
        KeepLeases.newBuilder().setKeeper(keeper).setGrant(grant).setDone(true).build();
    dropAll();
    grant = 0;
    keeper = 0;
    shared = false;
    return last;
  }

  private synchronized void end() {
    giveUp();
    renewing = false;
  }

  private synchronized void heed(KeepLeases asked, Moment sent, KeepLeasesReply reply) {
    if (asked.getGrant() != grant) {
      return; // of leases of before
    }
    if (reply.getGrant() != grant) {
      giveUp();
      return;
    }
    reply.getCalledBackList().forEach(this::remove);
    drops += reply.getCalledBackCount() > 0 ? 1 : 0;
    returned = Math.max(returned, reply.getNumber());
    extend(until(sent, reply.getValidUs()), sent);
  }

  /** Gives everything up. */
  public void close() throws InterruptedException {
    KeepLeases last;
    synchronized (this) {
      closed = true;
      last = giveUp();
    }
    if (last.getGrant() != 0) {
      try {
        send(last, CLOSE_LIMIT);
      } catch (IOException e) {
        // It runs out.
      }
    }
  }
}
