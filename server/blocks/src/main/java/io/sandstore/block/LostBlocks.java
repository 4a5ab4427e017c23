package io.sandstore.block;

import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.RecordLoss;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether a block that could not be fetched has any intact replica, and records its loss
 * if not (decision 77). A lost block has no holders, so readiness, repair and drains do not wait
 * for it. Its corrupt copies stay, and {@link Adoption} records an intact one that returns.
 *
 * <p>One thread calls {@link #step}; the other methods are thread-safe.
 */
final class LostBlocks {
  private static final Logger log = LoggerFactory.getLogger(LostBlocks.class);

  /** Further blocks are examined when their next fetch fails. Also the limit of one command. */
  static final int SUSPECTS_MAX = 4096;

  /** Most failed fetches succeed at the next attempt, and then need no check. */
  private static final Duration FIRST_CHECK = Duration.ofSeconds(1);

  /** A loss is confirmed by two checks that are this far apart. */
  private static final Duration CONFIRMATION = Duration.ofSeconds(3);

  /** The same if a holder that is being removed does not respond: it may only be restarting. */
  private static final Duration CONFIRMATION_WITHOUT_HOLDER = Duration.ofSeconds(60);

  private static final Duration RECHECK = Duration.ofSeconds(10);
  private static final Duration STEP_LIMIT = Duration.ofMillis(500);
  private static final Duration PROBE_LIMIT = Duration.ofSeconds(5);

  /** The result of a check of one replica, or of all. */
  private enum Finding {
    INTACT,
    UNKNOWN,
    GONE,
    /** Gone from the holders that respond, and all others are being removed. */
    GONE_WHERE_CHECKED
  }

  /**
   * @param where the holders on which the block has been gone since {@code sinceNanos}; 0 before
   *     the first check
   */
  private record Suspect(long where, long sinceNanos, boolean confirmed, Deadline nextCheck) {}

  private final LocalMember local;
  private final LinkedHashMap<Long, Suspect> suspects = new LinkedHashMap<>();

  LostBlocks(LocalMember local) {
    this.local = local;
  }

  /** Schedules a check of a block that no member has supplied. */
  synchronized void suspect(long block) {
    if (suspects.size() < SUSPECTS_MAX) {
      suspects.putIfAbsent(block, new Suspect(0, 0, false, local.clock.deadline(FIRST_CHECK)));
    }
  }

  synchronized void forget(long block) {
    suspects.remove(block);
  }

  /** Returns true for a loss that is confirmed but not recorded yet. */
  synchronized boolean isUnrecorded(long block) {
    Suspect suspect = suspects.get(block);
    return suspect != null && suspect.confirmed;
  }

  synchronized long unrecorded() {
    return suspects.values().stream().filter(Suspect::confirmed).count();
  }

  /** Checks the suspects that are due, for a bounded time, and records the confirmed losses. */
  void step() throws IOException, InterruptedException {
    Deadline limit = local.clock.deadline(STEP_LIMIT);
    Map<Long, List<Long>> lostByWhere = new TreeMap<>();
    for (Map.Entry<Long, Suspect> entry : due()) {
      if (limit.passed() || !local.running) {
        break;
      }
      long where = local.catalog.where(entry.getKey()).orElse(0);
      if (confirms(entry.getKey(), where, entry.getValue()) && local.catalog.recordsLoss()) {
        lostByWhere.computeIfAbsent(where, _ -> new ArrayList<>()).add(entry.getKey());
      }
    }
    for (Map.Entry<Long, List<Long>> lost : lostByWhere.entrySet()) {
      local.propose(
          Command.newBuilder()
              .setRecordLoss(
                  RecordLoss.newBuilder().setWhere(lost.getKey()).addAllBlocks(lost.getValue())));
      lost.getValue().forEach(this::forget);
    }
  }

  private synchronized List<Map.Entry<Long, Suspect>> due() {
    return suspects.entrySet().stream()
        .filter(entry -> entry.getValue().nextCheck.passed())
        .map(Map.Entry::copyOf)
        .toList();
  }

  /** Checks a suspect, and returns true if it is lost. */
  private boolean confirms(long block, long where, Suspect before) throws InterruptedException {
    Finding finding = where == 0 ? Finding.UNKNOWN : checkHolders(block, where);
    boolean known = before.confirmed && before.where == where;
    if (finding == Finding.INTACT || (finding == Finding.UNKNOWN && !known)) {
      forget(block);
      return false;
    }
    long now = local.clock.nanos();
    long since = before.where == where ? before.sinceNanos : now;
    Duration needed = finding == Finding.GONE ? CONFIRMATION : CONFIRMATION_WITHOUT_HOLDER;
    boolean longEnough = now - since >= needed.toNanos();
    if (longEnough && !known) {
      log.error("block {} is lost: no node has an intact replica; run 'sandstore fsck'", block);
    }
    boolean confirmed = known || longEnough;
    Duration pause = confirmed || finding != Finding.GONE ? RECHECK : CONFIRMATION;
    update(block, new Suspect(where, since, confirmed, local.clock.deadline(pause)));
    return longEnough && finding != Finding.UNKNOWN;
  }

  /** Moves a suspect to the end, so that all get their turn. */
  private synchronized void update(long block, Suspect suspect) {
    if (suspects.containsKey(block)) {
      suspects.putLast(block, suspect);
    }
  }

  /** A block whose holders are all unresponsive is unavailable, and never counts as lost. */
  private Finding checkHolders(long block, long where) throws InterruptedException {
    boolean anyGone = false;
    boolean anyUnchecked = false;
    for (Member holder : local.topology().members(where)) {
      Finding finding = holder.getId() == local.id ? checkOwn(block) : probe(holder, block);
      if (finding == Finding.INTACT || (finding == Finding.UNKNOWN && !holder.getLeaving())) {
        return finding;
      }
      anyGone |= finding == Finding.GONE;
      anyUnchecked |= finding == Finding.UNKNOWN;
    }
    if (!anyGone) {
      return Finding.UNKNOWN;
    }
    return anyUnchecked ? Finding.GONE_WHERE_CHECKED : Finding.GONE;
  }

  private Finding probe(Member holder, long block) throws InterruptedException {
    int length = local.catalog.blockLength(block);
    if (length == 0 || BlockReader.isSuspect(local.cluster, holder.getName())) {
      return Finding.UNKNOWN;
    }
    ReadBlock.Builder all =
        ReadBlock.newBuilder().setBlock(block).setLength(length).setLocal(true).setProbe(true);
    try {
      RpcClient peer = local.cluster.peer(holder.getName());
      Deadline limit = local.clock.deadline(PROBE_LIMIT);
      peer.call(peer.bulkLane(), Header.newBuilder().setReadBlock(all), Frame.NO_PAYLOAD, limit)
          .close();
      return Finding.INTACT;
    } catch (PosixException e) {
      return e.errno() == Errno.EIO || e.errno() == Errno.ENOENT ? Finding.GONE : Finding.UNKNOWN;
    } catch (IOException e) {
      return Finding.UNKNOWN;
    }
  }

  /** Answers another member's {@link #probe}: returns if the replica here is intact. */
  void answerProbe(long block) throws PosixException {
    Finding finding = checkOwn(block);
    if (finding == Finding.GONE) {
      throw new PosixException(Errno.EIO, "this node has no intact replica of block " + block);
    }
    if (finding == Finding.UNKNOWN) {
      throw new PosixException(Errno.EAGAIN, "this node cannot verify block " + block + " yet");
    }
  }

  private Finding checkOwn(long block) {
    // Read first: a small block reaches the store when its log entry is applied.
    boolean mayStillArrive =
        !local.cluster.hasReplayed()
            || local.store.owesBlocks()
            || local.store.awaitsDisk()
            || local.catalog.blockLength(block) == 0;
    try {
      if (local.store.has(block) && local.store.verify(block)) {
        return Finding.INTACT;
      }
      return mayStillArrive ? Finding.UNKNOWN : Finding.GONE;
    } catch (IOException e) {
      log.debug("cannot verify block {}: {}", block, e.toString());
      return Finding.UNKNOWN;
    }
  }
}
