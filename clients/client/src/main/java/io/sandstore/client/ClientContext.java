package io.sandstore.client;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The connections, session, cache and buffer budgets of one client. All identities of the client
 * ({@link SandstoreClient#as}) and all its open files share one instance. Thread-safe.
 */
final class ClientContext {

  private final Host host;
  private final ClientConfig config;
  private final ClusterClient clusterClient;
  private final ClusterWatch clusterWatch;
  private final Session session;
  private final WriteBuffers writeBuffers;
  private final Semaphore readAheadPermits;
  private final Semaphore readCopyPermits = new Semaphore(ReadAhead.COPIES_MAX);
  private final KeptFiles metadataCache;
  private volatile @Nullable CacheSession cache;
  private volatile @Nullable WriteBack writeBack;
  private final CompoundSender batchSender = new CompoundSender(this);
  private final GroupCommit groupCommit = new GroupCommit(this);
  private final GroupPublish groupPublish = new GroupPublish(this);
  private final List<DoorSign> registrations = new CopyOnWriteArrayList<>();
  private final ShardIndexes shardIndexes = new ShardIndexes(ShardIndexes.BYTES_MAX);
  private final PermissionKeeper permissionKeeper = new PermissionKeeper();
  private volatile boolean closed;

  /**
   * @param handover records the session for a successor process; null if there will be none
   */
  ClientContext(Host host, ClientConfig config, @Nullable Handover handover) {
    this.host = host;
    this.config = config;
    this.clusterClient =
        new ClusterClient(
            host, config, handover == null ? ClusterRecord.none() : handover.cluster());
    this.clusterWatch = new ClusterWatch(host, config, clusterClient);
    this.session = new Session(host, clusterClient, handover);
    this.writeBuffers = new WriteBuffers(config.writeBufferBytes(), config.blockBytes());
    this.readAheadPermits = new Semaphore(readAheadLimit());
    this.metadataCache = new KeptFiles(host, clusterClient);
    clusterWatch.start();
  }

  Host host() {
    return host;
  }

  Clock clock() {
    return host.clock();
  }

  ClientConfig config() {
    return config;
  }

  ClusterClient clusterClient() {
    return clusterClient;
  }

  ClusterWatch clusterWatch() {
    return clusterWatch;
  }

  PermissionKeeper permissionKeeper() {
    return permissionKeeper;
  }

  Session session() {
    return session;
  }

  WriteBuffers writeBuffers() {
    return writeBuffers;
  }

  KeptFiles metadataCache() {
    return metadataCache;
  }

  /** Returns null unless an {@link InodeCache} is enabled. It replaces {@link #metadataCache}. */
  @Nullable CacheSession cache() {
    return cache;
  }

  synchronized CacheSession enableCache(InodeCache.Listener listener, int capacity) {
    if (cache != null) {
      throw new IllegalStateException("this client already has an inode cache");
    }
    CacheSession enabled = new CacheSession(host, clusterClient, listener, capacity);
    session.sendThrough(enabled);
    cache = enabled;
    return enabled;
  }

  /**
   * Reads from the {@link InodeCache}, with local changes applied. See {@link CacheSession#read}.
   */
  <T> Optional<T> readCache(Duration margin, Function<CacheView, @Nullable T> reader) {
    WriteBack local = writeBack;
    if (local != null) {
      return local.read(margin, reader);
    }
    CacheSession enabled = cache;
    return enabled == null ? Optional.empty() : enabled.read(margin, reader::apply);
  }

  /** Returns null unless it is enabled. */
  @Nullable WriteBack writeBack() {
    return writeBack;
  }

  GroupCommit groupCommit() {
    return groupCommit;
  }

  ShardIndexes shardIndexes() {
    return shardIndexes;
  }

  CompoundSender batchSender() {
    return batchSender;
  }

  GroupPublish groupPublish() {
    return groupPublish;
  }

  /** Returns true if durable commands may be combined. With write-back, the journal does that. */
  boolean combinesCommands() {
    CacheSession enabled = cache;
    return enabled != null && enabled.acceptsCompounds() && writeBack == null;
  }

  void setWriteBack(WriteBack enabled) {
    writeBack = enabled;
  }

  /** One permit for each receive buffer that holds data which no reader has consumed yet. */
  Semaphore readAheadPermits() {
    return readAheadPermits;
  }

  /** One permit for each chunk that a reader keeps on the heap between two reads. */
  Semaphore readCopyPermits() {
    return readCopyPermits;
  }

  /** The total number of read-ahead permits. Half of the receive buffers stay free for replies. */
  int readAheadLimit() {
    return host.buffers().size() / 2;
  }

  /** Returns the deadline of a request that starts now. */
  Deadline deadline() {
    return clock().deadline(config.timeout());
  }

  /** Returns the session ID, and opens the session first if there is none. */
  long openSession(Deadline deadline) throws IOException {
    try {
      return session.open(deadline);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  void show(DoorSign door) {
    registrations.add(door);
    door.start(this);
  }

  List<DoorSign> registrations() {
    return List.copyOf(registrations);
  }

  boolean isClosed() {
    return closed;
  }

  /** Stops background tasks. Requests work until {@link #disconnect}, so files can still flush. */
  void markClosed() {
    closed = true;
  }

  /** Returns all leases, closes the session and closes the connections. */
  void disconnect() {
    try {
      metadataCache.close();
      CacheSession enabled = cache;
      if (enabled != null) {
        enabled.close();
      }
      session.close();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    clusterWatch.close();
    clusterClient.close();
  }

  /** Restores the thread's interrupt status and returns the exception for the caller to throw. */
  static InterruptedIOException interrupted(InterruptedException e) {
    Thread.currentThread().interrupt();
    InterruptedIOException wrapped = new InterruptedIOException("interrupted");
    wrapped.initCause(e);
    return wrapped;
  }
}
