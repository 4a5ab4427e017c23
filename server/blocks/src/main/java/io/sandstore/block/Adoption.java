package io.sandstore.block;

import io.sandstore.host.Deadline;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;

/**
 * Makes this member a holder of under-replicated blocks, in bounded steps on one thread. That
 * includes lost blocks of which it turns out to have an intact copy.
 */
final class Adoption {
  private static final int PAGE = 256;
  private static final int STEP_PAGES = 64;

  /** Most under-replicated blocks get their replica sooner, without a query of all members. */
  private static final Duration OVERDUE = Duration.ofSeconds(2);

  // Between two searches for copies of lost blocks: ten times the last one's duration, within
  // these.
  private static final Duration SEARCH_PAUSE_MIN = Duration.ofSeconds(10);
  private static final Duration SEARCH_PAUSE_MAX = Duration.ofMinutes(10);

  private final LocalMember local;
  private final BlockFetcher fetcher;
  private final PeerSpace peers;
  private final Standstill standstill;
  private boolean stalled;
  private long cursor;
  private boolean obtainedAll = true;
  private boolean busy;
  private Deadline overdue;

  /** True if the current pass also searches the store for copies of lost blocks. */
  private boolean searching;

  private long passStartNanos;
  private long lostAtPassStart;
  private Deadline nextSearch;

  Adoption(LocalMember local, BlockFetcher fetcher, PeerSpace peers) {
    this.local = local;
    this.fetcher = fetcher;
    this.peers = peers;
    this.standstill = new Standstill(local.clock);
    this.overdue = local.clock.deadline(OVERDUE);
    this.nextSearch = local.clock.deadline(Duration.ZERO);
  }

  /** Returns true if the last step adopted blocks and did not reach the end. */
  boolean isBusy() {
    return busy;
  }

  /** Returns true if this member should add a replica of one of the first blocks. Thread-safe. */
  boolean lacksSome() {
    return local.catalog.underReplicatedAfter(0, PAGE).stream()
        .anyMatch(block -> shouldHold(block, 0));
  }

  void step() throws IOException, InterruptedException {
    busy = false;
    Optional<Member> member = local.member();
    if (member.isEmpty()) {
      return;
    }
    if (cursor == 0) {
      beginPass();
    }
    if (mayHelp(member.get())) {
      scan();
    } else {
      cursor = 0;
      overdue = local.clock.deadline(OVERDUE);
    }
    if (cursor == 0 && searching) {
      long pause = 10 * (local.clock.nanos() - passStartNanos);
      nextSearch =
          local.clock.deadline(
              Duration.ofNanos(
                  Math.clamp(pause, SEARCH_PAUSE_MIN.toNanos(), SEARCH_PAUSE_MAX.toNanos())));
      searching = false;
    }
    // A member that is catching up may not know all blocks yet.
    if (cursor == 0 && obtainedAll && !Configurations.isCatchingUp(member.get())) {
      local.refilled = true;
    }
  }

  private void beginPass() {
    BlockCensus census = local.catalog.census();
    long lost = census.lost().blocks();
    stalled = standstill.observe(local.topology(), census.underReplicated().blocks() - lost);
    obtainedAll = true;
    // A search that an error has interrupted is repeated.
    searching |= !local.refilled || lost > lostAtPassStart || nextSearch.passed();
    lostAtPassStart = lost;
    passStartNanos = local.clock.nanos();
  }

  /** Returns false if the census shows that a scan would find nothing for this member. */
  private boolean mayHelp(Member member) {
    if (!local.catalog.movesBlocks()) {
      return true;
    }
    long counted = local.topology().counted;
    BlockCensus census = local.catalog.census();
    return census.underReplicated().blocks() > (searching ? 0 : census.lost().blocks())
        && census.byWhere().keySet().stream()
            .anyMatch(
                where ->
                    !HolderMask.has(where, member)
                        && Long.bitCount(where & counted) < local.placement.replicas());
  }

  private void scan() throws IOException, InterruptedException {
    long unavailable =
        local.usesTopology() && overdue.passed() ? peers.unavailable(local.topology()) : 0;
    List<Long> wanted = new ArrayList<>();
    List<Long> leftovers = new ArrayList<>();
    long at = cursor;
    int pages = 0;
    do {
      Catalog.Page page = local.catalog.underReplicatedPage(at, PAGE);
      page.blocks().stream().filter(block -> shouldHold(block, unavailable)).forEach(wanted::add);
      page.blocks().stream().filter(this::isLeftover).forEach(leftovers::add);
      at = page.next();
      pages++;
      if (wanted.size() + leftovers.size() >= PAGE || at == 0 || pages == STEP_PAGES) {
        List<Long> here = new ArrayList<>(fetcher.obtain(List.copyOf(wanted)));
        wanted.removeAll(new HashSet<>(here));
        here.addAll(fetcher.reclaim(List.copyOf(leftovers)));
        local.announce(here);
        obtainedAll &= wanted.stream().allMatch(fetcher.lost::isUnrecorded);
        busy = at != 0 && (busy || !here.isEmpty());
        cursor = at;
        wanted.clear();
        leftovers.clear();
      }
    } while (local.running && at != 0 && pages < STEP_PAGES);
  }

  /** Returns true for a lost block of which this member has a copy, intact or not. */
  private boolean isLeftover(long block) {
    return searching && local.isLost(block) && local.store.has(block);
  }

  private Ranking ranking(Topology topology, long block) {
    return stalled
        ? local.ranker.agreed(topology, block)
        : local.ranker.rank(topology, block, Math.max(1, local.catalog.blockLength(block)));
  }

  private boolean shouldHold(long block, long unavailable) {
    long where = local.catalog.where(block).orElse(0);
    if (where == 0) {
      return false; // deleted or lost
    }
    Topology topology = local.topology();
    long own = topology.bit(local.id);
    if (local.usesTopology()) {
      // If all holders are out, there is no source. Trying would make every candidate unready.
      boolean hasSource = (where & topology.counted) != 0;
      return hasSource
          ? (topology.additions(ranking(topology, block), where, unavailable) & own) != 0
          : (own & topology.counted) != 0 && local.store.has(block);
    }
    if (local.placement.isLossy() && !local.refilled) {
      // A new member takes all that its predecessor left, since the other candidates may be full.
      return (where & own) == 0;
    }
    return (HolderMask.of(local.placement.candidates(block, where, topology.configuration)) & own)
        != 0;
  }
}
