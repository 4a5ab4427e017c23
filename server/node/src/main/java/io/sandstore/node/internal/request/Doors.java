package io.sandstore.node.internal.request;

import io.sandstore.host.Clock;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Door;
import io.sandstore.wire.Errno;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;

/** Mounts and gateways that said lately that they are there, for people who ask. */
public final class Doors {

  /** Three times as long as between two words of one. */
  static final Duration KEPT = Duration.ofSeconds(30);

  private static final int DOORS_MAX = 1000;
  private static final int BYTES_MAX = 1000;

  private record Heard(Door door, long nanos) {}

  private final Clock clock;
  private final TreeMap<String, Heard> doors = new TreeMap<>();

  public Doors(Clock clock) {
    this.clock = clock;
  }

  /**
   * @throws PosixException if it says too much
   */
  synchronized void heard(Door door) throws PosixException {
    if (door.getSerializedSize() > BYTES_MAX) { // fields of other releases are kept with it
      throw new PosixException(Errno.EINVAL, "the name of a mount or gateway is too long");
    }
    forget();
    String key = door.getKind() + " " + door.getName();
    if (doors.size() < DOORS_MAX || doors.containsKey(key)) {
      doors.put(key, new Heard(door, clock.nanos()));
    }
  }

  /** In the order of their kinds and names. */
  public synchronized List<Door> now() {
    forget();
    return doors.values().stream().map(Heard::door).toList();
  }

  private void forget() {
    long now = clock.nanos();
    doors.values().removeIf(heard -> now - heard.nanos >= KEPT.toNanos());
  }
}
