package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.Mailbox;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import java.time.Duration;
import java.util.Optional;

/**
 * Runs the background tasks that keep this member's store in line with the catalog. One thread
 * repairs, and {@link Upkeep} has those of each disk.
 */
public final class Repair {
  private static final String NAME = "repair";
  private static final int DAMAGED_MAX = 256;

  /** The pause between the steps of a scan on which readiness or redundancy depends. */
  private static final Duration URGENT_PAUSE = Duration.ofMillis(20);

  /**
   * How often what is done.
   *
   * @param look for blocks that miss this member
   * @param collect garbage that was not deleted when it became garbage
   * @param scrub pause between two steps of the {@link Scrubber}; zero to scrub by period
   */
  public record Pace(Duration look, Duration collect, Duration scrub) {
    Duration shortest() {
      return scrub.isZero() || look.compareTo(scrub) < 0 ? look : scrub;
    }

    public static Pace standard() {
      return new Pace(Duration.ofMillis(500), Duration.ofSeconds(60), Duration.ofMillis(500));
    }
  }

  final BlockFetcher fetcher;
  final PeerSpace peers;
  final SurplusCopies surplus;
  private final LocalMember local;
  private final Clock clock;
  private final BlockStore store;
  private final Pace pace;
  private final Mailbox<Long> damaged;
  private final PresenceCheck presence;
  private final Adoption adoption;
  private final CorruptBlocks corrupt;
  private final Upkeep upkeep;
  private long nextLook;

  /**
   * @param lostItsLog the store may have blocks from before that happened
   */
  public Repair(
      Host host,
      Cluster cluster,
      long self,
      Catalog catalog,
      BlockStore store,
      Pace pace,
      boolean lostItsLog) {
    this(
        new LocalMember(
            host,
            cluster,
            self,
            catalog,
            store,
            Placement.DEFAULT,
            new BackgroundBudget(host.clock())),
        pace,
        BlockPlane.DEFAULT_SCRUB_PERIOD,
        lostItsLog,
        Optional.empty());
  }

  /**
   * @param disk stores the scrubber's position; empty if the blocks do not survive a restart
   */
  Repair(
      LocalMember local, Pace pace, Duration scrubPeriod, boolean lostItsLog, Optional<Disk> disk) {
    this.local = local;
    this.clock = local.clock;
    this.store = local.store;
    this.pace = pace;
    this.damaged = new Mailbox<>(clock, DAMAGED_MAX);
    this.fetcher = new BlockFetcher(local, lostItsLog, damaged::offer);
    this.peers = local.peers;
    this.presence = new PresenceCheck(local, fetcher);
    this.adoption = new Adoption(local, fetcher, peers);
    this.corrupt = new CorruptBlocks(local, fetcher, presence);
    this.surplus = new SurplusCopies(local, presence::restart);
    Runnable recheck =
        () -> {
          local.refilled = false;
          presence.restart();
        };
    ScrubSchedule schedule = new ScrubSchedule(scrubPeriod, pace.scrub);
    this.upkeep = new Upkeep(local, disk, schedule, pace.collect, surplus, damaged, recheck);
    local.host.telemetry().queue("damaged blocks", damaged::size);
    local.host.telemetry().queue("released blocks", upkeep::releasedBlocks);
    store.listen(
        upkeep::release,
        () -> {
          recheck.run();
          upkeep.requestScan();
        });
  }

  public BlockReader reader() {
    return fetcher.reader;
  }

  public void start() {
    local.host.threads().start(NAME, this::run);
    upkeep.start();
  }

  public void close() {
    local.running = false;
    upkeep.close();
  }

  Duration scrubAge() {
    return upkeep.scrubAge();
  }

  /** Returns why this member cannot store blocks that it should hold; empty if it can. */
  String degraded() {
    String reason = fetcher.backoff.reason();
    return reason.isEmpty() && store.waitsForRoom()
        ? "no space left for small blocks from the log"
        : reason;
  }

  /** Damaged blocks found so far. */
  public long corruptFound() {
    return corrupt.found.get();
  }

  boolean foundCorruptionWithin(Duration time) {
    return corrupt.foundWithin(time);
  }

  public long corruptRepaired() {
    return corrupt.repaired.get();
  }

  /** Returns true once this member has copied the blocks that it lacked, and misses none. */
  public boolean complete() {
    return presence.isComplete() && local.refilled;
  }

  /** Returns true if this member should hold a block of which it is not a holder yet. */
  boolean lacksSome() {
    return adoption.lacksSome();
  }

  private void run() {
    try {
      while (local.running) {
        boolean replayed = local.cluster.hasReplayed();
        boolean urgent = (presence.isUrgent() || adoption.isBusy()) && degraded().isEmpty();
        for (long block : damaged.take(urgent ? URGENT_PAUSE : pace.shortest())) {
          corrupt.replace(block);
        }
        boolean done = !store.waitsForRoom() || Chore.attempt(NAME, store::writeStaged);
        if (fetcher.backoff.beginRound()) {
          done &= fetchRound();
          fetcher.backoff.endRound();
        }
        done &= !replayed || Chore.attempt(NAME, fetcher.lost::step);
        if (!done) {
          clock.sleep(pace.look); // an immediate retry would fail too
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Fetches some of the blocks that this member lacks. Returns false if a part of that failed. */
  private boolean fetchRound() throws InterruptedException {
    boolean done = Chore.attempt(NAME, presence::step);
    if (clock.nanos() >= nextLook || adoption.isBusy() || !fetcher.backoff.reason().isEmpty()) {
      corrupt.replaceNextOfLost();
      done &= Chore.attempt(NAME, adoption::step);
      nextLook = clock.nanos() + pace.look.toNanos();
    }
    return done;
  }
}
