package io.sandstore.host;

import java.util.List;
import java.util.Locale;

/** A part of an operation's latency. The stages of one request do not overlap. */
public enum Stage {
  /** The client's own work, between its requests. */
  CLIENT,
  /** A round trip outside the nodes, including the hop of a forwarded request. */
  NETWORK,
  /** Time in a node that no other stage claims: scheduling, admission and lease recalls. */
  QUEUE,
  /** Waiting for other members, except for their disks. */
  REPLICATION,
  /** Waiting until the log or a block is written and durable, on any member. */
  FSYNC,
  /** Waiting for the state machine, or for a store in memory. */
  APPLY,
  /** Reading blocks from the disk, the page cache or memory. */
  READ;

  /** The stages that nodes measure. */
  public static final List<Stage> IN_NODES = List.of(QUEUE, REPLICATION, FSYNC, APPLY, READ);

  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
