package io.sandstore.client.internal.transport;

import io.sandstore.client.internal.transport.ReplicaSelector.Route;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.rpc.DamagedException;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Transfers;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.HeaderOrBuilder;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/** Reads blocks from their replicas: first hedged, then from each node in turn. Thread-safe. */
final class ReplicaReads {
  private final Host host;
  private final Clock clock;
  private final ClusterClient cluster;
  private final ReplicaSelector replicas;
  private final HedgeDelay hedges;
  private final Transfers downloads;
  private final AtomicInteger readsInFlight = new AtomicInteger();

  ReplicaReads(
      Host host,
      ClusterClient cluster,
      ReplicaSelector replicas,
      HedgeDelay hedges,
      Transfers downloads) {
    this.host = host;
    this.clock = host.clock();
    this.cluster = cluster;
    this.replicas = replicas;
    this.hedges = hedges;
    this.downloads = downloads;
  }

  static Header request(ReadBlock part) {
    return Header.newBuilder().setReadBlock(part).build();
  }

  static int requestedBytes(HeaderOrBuilder request) {
    return request.hasReadRanges()
        ? request.getReadRanges().getRangesList().stream().mapToInt(ReadBlock::getLength).sum()
        : request.getReadBlock().getLength();
  }

  Route route(List<String> holders) {
    return readsInFlight.get() == 0 ? replicas.inSeries(holders) : replicas.inTurn(holders);
  }

  Frame fetched(Header read, Route first, List<String> holders, Deadline deadline)
      throws IOException, InterruptedException {
    long since = clock.nanos();
    Duration limit = deadline.left();
    readsInFlight.incrementAndGet();
    try {
      return downloads.run(
          requestedBytes(read), deadline, putOff -> hedged(read, first, holders, putOff));
    } catch (PosixException e) {
      if (e.errno() != Errno.EAGAIN && e.errno() != Errno.MISMATCH) {
        throw e;
      }
      // Who waits for a holder to come back takes no room on the link.
      return fromAny(read, holders, downloads.withoutProgress(since, limit));
    } finally {
      readsInFlight.decrementAndGet();
    }
  }

  private Frame hedged(Header read, Route first, List<String> holders, Deadline deadline)
      throws IOException, InterruptedException {
    long begin = clock.nanos();
    try {
      ClusterWaits.note(ClusterWaits.Kind.DATA);
      return cluster.await(begin(read, first, deadline), holders);
    } catch (PosixException e) {
      throw ClusterClient.isTransient(e.errno())
          ? new PosixException(Errno.EAGAIN, String.valueOf(e.getMessage()))
          : e;
    } catch (DamagedException e) {
      return fromAny(verifiedByNode(read), holders, deadline);
    } catch (IOException e) {
      if (clock.nanos() - begin < ClusterClient.ATTEMPT_LIMIT.toNanos() && !deadline.passed()) {
        throw new PosixException(Errno.EAGAIN, String.valueOf(e.getMessage())); // gone, not slow
      }
      return fromAny(read, holders, deadline);
    }
  }

  private static Header verifiedByNode(Header read) {
    return read.hasReadBlock()
        ? request(read.getReadBlock().toBuilder().clearUnchecked().build())
        : read;
  }

  /** Of one node after the other. */
  Frame fromAny(Header read, List<String> holders, Deadline deadline)
      throws IOException, InterruptedException {
    try {
      return cluster.call(
          read.toBuilder(), Frame.NO_PAYLOAD, deadline, replicas.inTurn(holders).peer(), true);
    } catch (DamagedException e) {
      Header.Builder again = verifiedByNode(read).toBuilder();
      return cluster.call(again, Frame.NO_PAYLOAD, deadline, replicas.inTurn(holders).peer(), true);
    }
  }

  HedgedRead begin(Header read, Route first, Deadline deadline) {
    Duration patience = first.peer().patience(downloads.patience(requestedBytes(read)));
    Deadline limit = clock.deadline(deadline.leftAtMost(patience));
    return new HedgedRead(host, hedges, downloads, read, first, limit);
  }
}
