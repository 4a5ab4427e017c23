package io.sandstore.client;

import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.LockRecord;
import io.sandstore.client.internal.transport.ClusterRecord;
import java.nio.ByteBuffer;

/**
 * What a client leaves to the process that takes its place, should its own be ended by force: the
 * session, the commands and requests that have no answer yet, the open files and how much of what
 * was written to them is there. Lies in memory that outlives the process, a mapped file for
 * instance, of which one client at a time makes use.
 */
public final class Handover {

  /** So much memory it takes, which begins at a multiple of 8. */
  public static final int BYTES = HandoverState.BYTES;

  final HandoverState state;

  /**
   * @param memory direct, {@link #BYTES} long: zeros, or what a client left
   * @throws IllegalArgumentException if it is anything else, what another release left for instance
   */
  public Handover(ByteBuffer memory) {
    state = new HandoverState(memory, ClusterRecord.none(), new LockRecord(null));
  }

  /**
   * Also hands over the cluster's ID and current nodes, so that the successor needs no seed and
   * cannot mistake another cluster for this one.
   *
   * @param clusterMemory {@link #clusterBytes} long: zeros, or what a client left
   */
  public Handover(ByteBuffer memory, ByteBuffer clusterMemory) {
    state = new HandoverState(memory, new ClusterRecord(clusterMemory), new LockRecord(null));
  }

  /**
   * Also hands over the locks that a client with an {@link InodeCache} takes without a command.
   * With the other constructors, every lock is a command.
   *
   * @param lockMemory {@link #lockBytes} long: zeros, or what a client left
   */
  public Handover(ByteBuffer memory, ByteBuffer clusterMemory, ByteBuffer lockMemory) {
    state = new HandoverState(memory, new ClusterRecord(clusterMemory), new LockRecord(lockMemory));
  }

  /** Returns the size of the memory for locks. */
  public static int lockBytes() {
    return LockRecord.BYTES;
  }

  /** Returns the size of the memory for the cluster's ID and nodes. */
  public static int clusterBytes() {
    return ClusterRecord.BYTES;
  }
}
