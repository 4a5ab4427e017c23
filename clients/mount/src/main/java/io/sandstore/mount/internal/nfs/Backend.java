package io.sandstore.mount.internal.nfs;

import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.mount.internal.activity.CallMeter;
import io.sandstore.mount.internal.activity.Caller;
import io.sandstore.mount.internal.files.Owners;
import io.sandstore.mount.internal.rpc.RpcCall;
import io.sandstore.mount.internal.rpc.RpcReplies;
import io.sandstore.mount.internal.rpc.XdrException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs authenticated calls on the current cluster, and turns failures into replies. It connects at
 * the first call, so a server can restart during an outage. Thread-safe.
 */
final class Backend implements Closeable {

  private static final Logger LOG = LoggerFactory.getLogger(Backend.class);

  /** NFS does not tell which process has made a call. */
  private static final Caller EVERYONE = new Caller(0, "all programs");

  final CallMeter meter;

  private final Host host;
  private final FileHandles handles;
  private final NfsOptions options;
  private final Optional<WriteBack.Storage> journal;
  private final LogLimit warnings;
  private final ClusterTracker<Connection> cluster;
  private volatile boolean closed;

  /** The state for one cluster, which is created when that cluster first responds. */
  private final class Connection {
    private final SandstoreClient client;
    private final ScopedLock creating = new ScopedLock();
    private final InodeCache inodes;
    private volatile @Nullable Procedures procedures;

    Connection(SandstoreClient client) {
      this.client = client;
      this.inodes = InodeCache.enable(client, InodeCache.Listener.NONE);
    }

    Procedures procedures() throws IOException {
      Procedures known = procedures;
      // The query runs outside the lock, so that calls time out concurrently.
      return known != null ? known : create(client.effectiveIdentity());
    }

    private Procedures create(Identity identity) throws IOException {
      try (var _ = creating.hold()) {
        Procedures known = procedures;
        if (known == null) {
          Owners owners = new Owners(identity, options.uid(), options.gid());
          Export export = new Export(client, inodes, owners, handles, options.root(), journal);
          known = new Procedures(export, options);
          // Also starts to commit a predecessor's journal. The kernel resends unanswered calls.
          known.inherit(client.inherited());
          procedures = known;
        }
        return known;
      }
    }

    Optional<Procedures> started() {
      return Optional.ofNullable(procedures);
    }

    void close() {
      started().ifPresent(Procedures::close);
    }
  }

  Backend(
      Host host,
      SandstoreClient client,
      FileHandles handles,
      NfsOptions options,
      Optional<WriteBack.Storage> journal) {
    this.host = host;
    this.meter = new CallMeter(host.clock()::nanos, _ -> EVERYONE, _ -> false);
    this.handles = handles;
    this.options = options;
    this.journal = journal;
    this.warnings = new LogLimit(Duration.ofSeconds(10), host.clock()::nanos);
    this.cluster =
        new ClusterTracker<>(client, new Connection(client), Connection::new, Connection::close);
    host.threads().start("sweep NFS files", this::sweep);
  }

  ByteBuffer run(Procedure procedure, RpcCall call) {
    boolean started = false;
    try {
      cluster.call(Connection::procedures);
      started = true;
      return meter.measure(
          0,
          procedure.label,
          !procedure.writes(),
          () -> cluster.call(connection -> connection.procedures().run(procedure, call)));
    } catch (XdrException e) {
      return RpcReplies.garbage(call.xid());
    } catch (IOException e) {
      Status status = Status.of(e);
      if (status == Status.JUKEBOX || status == Status.IO) {
        warnings.say(more -> LOG.warn("{} failed: {}{}", procedure, Failures.describe(e), more));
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

  private void sweep() {
    try {
      while (!closed) {
        if (journal.isPresent()) {
          connect();
        }
        cluster.latest().started().ifPresent(Procedures::sweep);
        host.clock().sleep(FileTable.SWEEP_INTERVAL);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Starts to commit a predecessor's journal without waiting for a call. */
  private void connect() {
    try {
      cluster.call(Connection::procedures);
    } catch (IOException e) {
      warnings.say(more -> LOG.warn("cannot start write-back: {}{}", Failures.describe(e), more));
    }
  }

  /** Closes the files in use, and commits the journal. */
  @Override
  public void close() throws IOException {
    closed = true;
    cluster.latest().close();
    cluster.close();
  }
}
