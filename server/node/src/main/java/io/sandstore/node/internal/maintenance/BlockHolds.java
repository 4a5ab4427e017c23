package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;

/**
 * Blocks that living clients have shipped and may still name in a command, as they tell the primary
 * every 10 s: the block floor waits for them.
 *
 * <p>What a primary knows of a hold is lost with it, which is safe: its successor leaves the floor
 * where it is for a whole {@code SANDSTORE_BLOCK_GRACE_S}, and hears of every hold long before.
 */
public final class BlockHolds {

  /** As many clients can hold blocks at a time. */
  static final int HOLDERS_MAX = 100_000;

  /** A hold that is not repeated ends: its client is dead, or cut off. */
  static final Duration LIFE = Duration.ofSeconds(60);

  /** Further clients of a user must commit their blocks within the grace. */
  static final int HOLDERS_PER_USER_MAX = 2048;

  /** The holds of users delay the floor by at most this many times the grace. */
  static final int USER_GRACES_MAX = 5;

  /** The user is empty for an admin. */
  private record Holder(String user, long id) {}

  private record Floor(long block, long atNanos) {}

  private record Hold(long lowest, long atNanos) {}

  private final Clock clock;
  private final Map<Holder, Hold> holds = new HashMap<>();
  private final ArrayDeque<Floor> dueFloors = new ArrayDeque<>();

  /** No user holds a block below this one. */
  private long userFloor;

  public BlockHolds(Clock clock) {
    this.clock = clock;
  }

  /**
   * Keeps the floor at or below a block for {@link #LIFE}, instead of what the holder said before.
   *
   * @param lowest a block; 0: the holder has none any more
   * @throws PosixException EAGAIN if {@link #HOLDERS_MAX} others hold blocks
   */
  public synchronized void hold(String user, long id, long lowest) throws PosixException {
    Holder holder = new Holder(user, id);
    if (lowest <= 0) {
      holds.remove(holder);
      return;
    }
    if (!user.isEmpty() && !holds.containsKey(holder)) {
      dropDead();
      if (holds.keySet().stream().filter(other -> other.user.equals(user)).count()
          >= HOLDERS_PER_USER_MAX) {
        return; // An error would keep the request from retaining its open files.
      }
    }
    if (holds.size() >= HOLDERS_MAX && !holds.containsKey(holder)) {
      dropDead();
      if (holds.size() >= HOLDERS_MAX) {
        throw new PosixException(
            Errno.EAGAIN, "too many clients hold blocks: the limit is " + HOLDERS_MAX);
      }
    }
    holds.put(holder, new Hold(lowest, clock.nanos()));
  }

  /** Records where the floor would be without any holds. */
  synchronized void floorIsDue(long block, Duration grace) {
    long now = clock.nanos();
    dueFloors.addLast(new Floor(block, now));
    while (now - dueFloors.getFirst().atNanos >= USER_GRACES_MAX * grace.toNanos()) {
      userFloor = dueFloors.removeFirst().block;
    }
  }

  /** The lowest block that somebody holds; {@link Long#MAX_VALUE} if nobody holds any. */
  public synchronized long lowest() {
    dropDead();
    return holds.entrySet().stream()
        .mapToLong(
            hold -> Math.max(hold.getValue().lowest, hold.getKey().user.isEmpty() ? 0 : userFloor))
        .min()
        .orElse(Long.MAX_VALUE);
  }

  private void dropDead() {
    long now = clock.nanos();
    holds.values().removeIf(hold -> now - hold.atNanos() > LIFE.toNanos());
  }
}
