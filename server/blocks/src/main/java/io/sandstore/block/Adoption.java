package io.sandstore.block;

import io.sandstore.host.Deadline;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** Makes this member a holder of under-replicated blocks, in bounded steps on one thread. */
final class Adoption {
  private static final int PAGE = 256;
  private static final int STEP_PAGES = 64;

  /** Most under-replicated blocks get their replica sooner, without a query of all members. */
  private static final Duration OVERDUE = Duration.ofSeconds(2);

  private final LocalMember local;
  private final BlockFetcher fetcher;
  private final PeerSpace peers;
  private long cursor;
  private boolean obtainedAll = true;
  private boolean busy;
  private Deadline overdue;

  Adoption(LocalMember local, BlockFetcher fetcher, PeerSpace peers) {
    this.local = local;
    this.fetcher = fetcher;
    this.peers = peers;
    this.overdue = local.clock.deadline(OVERDUE);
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
      obtainedAll = true;
    }
    if (mayHelp(member.get())) {
      scan();
    } else {
      cursor = 0;
      overdue = local.clock.deadline(OVERDUE);
    }
    // A member that is catching up may not know all blocks yet.
    if (cursor == 0 && obtainedAll && !Configurations.isCatchingUp(member.get())) {
      local.refilled = true;
    }
  }

  /** Returns false if the census shows that a scan would find nothing for this member. */
  private boolean mayHelp(Member member) {
    if (!local.catalog.movesBlocks()) {
      return true;
    }
    long counted = local.topology().counted;
    BlockCensus census = local.catalog.census();
    return census.underReplicated().blocks() > 0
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
    long at = cursor;
    int pages = 0;
    do {
      Catalog.Page page = local.catalog.underReplicatedPage(at, PAGE);
      page.blocks().stream().filter(block -> shouldHold(block, unavailable)).forEach(wanted::add);
      at = page.next();
      pages++;
      if (wanted.size() >= PAGE || at == 0 || pages == STEP_PAGES) {
        List<Long> here = fetcher.obtain(wanted);
        local.announce(here);
        obtainedAll &= here.size() == wanted.size();
        busy = at != 0 && (busy || !here.isEmpty());
        cursor = at;
        wanted = new ArrayList<>();
      }
    } while (local.running && at != 0 && pages < STEP_PAGES);
  }

  private boolean shouldHold(long block, long unavailable) {
    OptionalLong found = local.catalog.where(block);
    if (found.isEmpty()) {
      return false;
    }
    long where = found.getAsLong();
    Topology topology = local.topology();
    long own = topology.bit(local.id);
    if (local.usesTopology()) {
      // If all holders are out, there is no source. Trying would make every candidate unready.
      boolean hasSource = (where & topology.counted) != 0;
      return hasSource
          ? (topology.additions(block, where, unavailable) & own) != 0
          : (own & topology.counted) != 0 && local.store.has(block);
    }
    if (local.placement.isLossy() && !local.refilled) {
      // A new member takes all that its predecessor left, since the other candidates may be full.
      return where != 0 && (where & own) == 0;
    }
    return (HolderMask.of(local.placement.candidates(block, where, topology.configuration)) & own)
        != 0;
  }
}
