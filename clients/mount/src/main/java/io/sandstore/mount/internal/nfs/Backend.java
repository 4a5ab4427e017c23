package io.sandstore.mount.internal.nfs;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.client.internal.ScopedLock;
import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.mount.internal.rpc.RpcCall;
import io.sandstore.mount.internal.rpc.RpcReplies;
import io.sandstore.mount.internal.rpc.XdrException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs authenticated calls on the current cluster, and turns failures into replies. It connects at
 * the first call, so a server can restart during an outage. Thread-safe.
 */
final class Backend implements Closeable {

  private static final Logger LOG = LoggerFactory.getLogger(Backend.class);

  private final Host host;
  private final SandstoreClient client;
  private final FileHandles handles;
  private final NfsOptions options;
  private final WriteVerifier verifier = new WriteVerifier();
  private final LogLimit warnings;
  private final ScopedLock connecting = new ScopedLock();
  private volatile @Nullable ClusterTracker<Procedures> cluster;
  private volatile boolean closed;

  Backend(Host host, SandstoreClient client, FileHandles handles, NfsOptions options) {
    this.host = host;
    this.client = client;
    this.handles = handles;
    this.options = options;
    this.warnings = new LogLimit(Duration.ofSeconds(10), host.clock()::nanos);
  }

  ByteBuffer run(Procedure procedure, RpcCall call) {
    boolean started = false;
    try {
      ClusterTracker<Procedures> current = connect();
      started = true;
      return current.call(procedures -> procedures.run(procedure, call));
    } catch (XdrException e) {
      return RpcReplies.garbage(call.xid());
    } catch (IOException e) {
      Status status = Status.of(e);
      if (status == Status.JUKEBOX || status == Status.IO) {
        warnings.say(more -> LOG.warn("{} failed: {}{}", procedure, e.getMessage(), more));
      }
      // The change may have been applied, and the client would send it again as a new one.
      boolean unknownOutcome =
          status == Status.JUKEBOX && started && procedure.kind == Procedure.Kind.CHANGE;
      return procedure.failure(call.xid(), unknownOutcome ? Status.IO : status);
    } catch (RuntimeException e) {
      LOG.error("{} failed", procedure, e);
      return procedure.failure(call.xid(), Status.SERVERFAULT);
    }
  }

  private ClusterTracker<Procedures> connect() throws IOException {
    ClusterTracker<Procedures> known = cluster;
    if (known != null) {
      return known;
    }
    Owners owners = ownersOf(client); // Outside the lock, so that calls time out concurrently.
    try (var _ = connecting.hold()) {
      known = cluster;
      if (known == null) {
        known = follow(owners);
        cluster = known;
      }
      return known;
    }
  }

  private ClusterTracker<Procedures> follow(Owners owners) {
    ClusterTracker<Procedures> tracker =
        new ClusterTracker<>(
            client,
            procedures(client, owners),
            next -> procedures(next, ownersOf(next)),
            old -> old.table().closeAll());
    host.threads().start("sweep NFS files", () -> sweep(tracker));
    return tracker;
  }

  private Owners ownersOf(SandstoreClient connected) throws IOException {
    return new Owners(connected.effectiveIdentity(), options.uid(), options.gid());
  }

  private Procedures procedures(SandstoreClient connected, Owners owners) {
    return new Procedures(new Export(connected, owners, handles, verifier), options);
  }

  private void sweep(ClusterTracker<Procedures> tracker) {
    try {
      while (!closed) {
        tracker.latest().table().sweep();
        host.clock().sleep(FileTable.FLUSH_AFTER);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Flushes and closes the files in use. */
  @Override
  public void close() throws IOException {
    closed = true;
    ClusterTracker<Procedures> known = cluster;
    if (known != null) {
      known.latest().table().closeAll();
      known.close();
    }
  }
}
