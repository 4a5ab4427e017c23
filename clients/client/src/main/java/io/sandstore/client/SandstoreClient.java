package io.sandstore.client;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.commit.GroupCommit;
import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.io.BlockUploads;
import io.sandstore.client.internal.io.FileFences;
import io.sandstore.client.internal.io.HandleLocks;
import io.sandstore.client.internal.io.HandleReader;
import io.sandstore.client.internal.io.HandleWriter;
import io.sandstore.client.internal.io.LayoutSource;
import io.sandstore.client.internal.io.LockDelegations;
import io.sandstore.client.internal.io.LockKeeper;
import io.sandstore.client.internal.io.ReadAhead;
import io.sandstore.client.internal.io.UnflushedView;
import io.sandstore.client.internal.io.WriteBuffers;
import io.sandstore.client.internal.io.WriteCommitter;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.AdminClient;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.transport.ClusterRecord;
import io.sandstore.client.internal.transport.ClusterWatch;
import io.sandstore.client.internal.transport.DoorSign;
import io.sandstore.client.internal.writeback.Deferral;
import io.sandstore.client.internal.writeback.Journal;
import io.sandstore.client.internal.writeback.JournalSender;
import io.sandstore.client.internal.writeback.JournalStore;
import io.sandstore.client.internal.writeback.Recovery;
import io.sandstore.client.internal.writeback.RejectedCreates;
import io.sandstore.client.internal.writeback.Rescues;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Access;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.Header;
import io.sandstore.wire.Ping;
import io.sandstore.wire.Query;
import io.sandstore.wire.Rename;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.StatFs;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A client of a Sand Store cluster. It is thread-safe, and one instance is enough for a program.
 *
 * <p>Paths are absolute. They consist of names of 1 to 255 bytes of UTF-8, separated by '/'. When a
 * call returns, its change is applied and durable. A {@link PosixException} means that it was not
 * applied, except that after ETIMEDOUT the outcome is unknown. Writes to a file are buffered until
 * {@link SandFile#fsync} or {@link SandFile#close}.
 */
public final class SandstoreClient implements Closeable {

  /** For {@link #access}: permission to execute a file or search a directory. */
  public static final int EXECUTE = 1;

  /** For {@link #access}: permission to write. */
  public static final int WRITE = 2;

  /** For {@link #access}: permission to read. */
  public static final int READ = 4;

  /** The only part that differs between the identities of one client. */
  private final MetadataClient metadata;

  // For the API classes whose public constructors take a client. They pass on what is needed.
  final Host host;
  final ClusterClient cluster;
  final ClusterLevel level;
  final CacheSession cache;
  final CompoundPacker batchPacker;
  private final CompoundPacker flushPacker;
  final GroupCommit groupCommit;
  final ShardIndexes shardIndexes;
  final WriteBuffers writeBuffers;
  final FileOpener opener;

  /** One permit for each chunk that a reader keeps on the heap between two reads. */
  final Semaphore readCopyPermits;

  final ClientConfig config;
  private final @Nullable HandoverState handover;
  private final ClusterWatch watch;
  final Session session;
  final LockKeeper lockKeeper;
  private final FileFences fences;
  private final AtomicReference<@Nullable WriteBackCache> writeBack;
  private final OpenFileTable openFiles;
  private final LockDelegations delegations;
  private final AdminClient admin;
  private final List<DoorSign> doors;

  /** Stops background tasks. Requests work until {@link #disconnect}, so files can still flush. */
  private final AtomicBoolean closing;

  /** Creates a client from the addresses of one or more nodes, as {@code host:port[,...]}. */
  public static SandstoreClient connect(String seeds) {
    return new SandstoreClient(JvmHost.create(16), ClientConfig.of(seeds));
  }

  public SandstoreClient(Host host, ClientConfig config) {
    this(host, config, null);
  }

  /**
   * Creates a client that another process can take over if this one is killed, or that takes over
   * from such a client. See {@link #inherited} and {@link #asked}.
   */
  public static SandstoreClient continued(Host host, ClientConfig config, Handover handover) {
    return new SandstoreClient(host, config, handover.state);
  }

  /** Constructs every part of the client, from the connections up. */
  private SandstoreClient(Host host, ClientConfig config, @Nullable HandoverState handover) {
    this.host = host;
    this.config = config;
    this.handover = handover;
    closing = new AtomicBoolean();
    doors = new CopyOnWriteArrayList<>();
    cluster =
        new ClusterClient(
            host, config, handover == null ? ClusterRecord.none() : handover.cluster());
    level = cluster.level();
    watch = new ClusterWatch(host, config, cluster);
    admin = new AdminClient(host.clock(), cluster);
    cache = new CacheSession(host, cluster);
    session = new Session(host, cluster, cache, handover);
    batchPacker = new CompoundPacker(cluster, config.inlineBytes());
    flushPacker = new CompoundPacker(cluster, config.inlineBytes());
    groupCommit = new GroupCommit(host, flushPacker);
    writeBack = new AtomicReference<>();
    metadata =
        new MetadataClient(
            host.clock(), cluster, session, cache, writeBack::get, Optional.empty(), 0);
    shardIndexes = new ShardIndexes(ShardIndexes.BYTES_MAX);
    writeBuffers = new WriteBuffers(config.writeBufferBytes(), config.blockBytes());
    readCopyPermits = new Semaphore(ReadAhead.COPIES_MAX);
    // One for each receive buffer with unread data. The other half stays free for responses.
    Semaphore readAheadPermits = new Semaphore(host.buffers().size() / 2);
    // Every lock wait takes a command, so no ticket of a predecessor exceeds its sequence number.
    long lastTicket = handover == null ? 0 : handover.sequence();
    delegations = new LockDelegations(host, session, cache, metadata, closing::get, handover);
    cache.onLockRecall(delegations::recalled);
    lockKeeper =
        new LockKeeper(host, cluster, session, closing::get, metadata, delegations, lastTicket);
    fences = new FileFences(session, lockKeeper);
    OpenFileTable.Factory files = fileFactory(readAheadPermits);
    openFiles =
        new OpenFileTable(
            host, cluster, closing::get, writeBuffers, readAheadPermits, files, fences, handover);
    opener = new FileOpener(cache.policy(), readAheadPermits, openFiles);
    watch.start();
  }

  /** Creates a view of {@code base} with other credentials and the umask of {@code identity}. */
  SandstoreClient(SandstoreClient base, Identity identity, Credentials credentials) {
    this(base, base.metadata.as(credentials, identity.umask()));
  }

  private SandstoreClient(SandstoreClient base, MetadataClient metadata) {
    this.metadata = metadata;
    this.host = base.host;
    this.cluster = base.cluster;
    this.level = base.level;
    this.cache = base.cache;
    this.batchPacker = base.batchPacker;
    this.flushPacker = base.flushPacker;
    this.groupCommit = base.groupCommit;
    this.shardIndexes = base.shardIndexes;
    this.writeBuffers = base.writeBuffers;
    this.readCopyPermits = base.readCopyPermits;
    this.config = base.config;
    this.handover = base.handover;
    this.watch = base.watch;
    this.session = base.session;
    this.lockKeeper = base.lockKeeper;
    this.fences = base.fences;
    this.writeBack = base.writeBack;
    this.openFiles = base.openFiles;
    this.delegations = base.delegations;
    this.opener = base.opener;
    this.admin = base.admin;
    this.doors = base.doors;
    this.closing = base.closing;
  }

  /**
   * Returns a view of this client that acts for an identity. The cluster checks that identity's
   * permissions and makes it the owner of new files. Only an admin may act for others: users and
   * readers always act as themselves.
   *
   * <p>Access to a file is checked only when it is opened. The view shares this client's
   * connections, buffers and limits, and closing either one closes both.
   */
  public SandstoreClient as(Identity who) {
    return new SandstoreClient(this, who, who.credentials());
  }

  /**
   * Returns false if the cluster ignores the identities of {@link #as}, because this client is a
   * user or a reader, or because the nodes treat every caller as nobody.
   */
  public boolean mayActForOthers() throws IOException {
    MetadataClient anyone = metadata.as(Credentials.newBuilder().setUid(1).setGid(1).build(), 0);
    return !anyone
        .query(Query.newBuilder().setStatFs(StatFs.getDefaultInstance()))
        .getOtherIdentity();
  }

  /**
   * Returns the uid and gid that own the files that this client creates: a user's are those of its
   * account. The result has no other groups.
   */
  public Identity effectiveIdentity() throws IOException {
    Credentials caller =
        metadata.query(Query.newBuilder().setStatFs(StatFs.getDefaultInstance())).getCaller();
    return Identity.of(caller.getUid(), caller.getGid());
  }

  /**
   * Makes this client and all its identities read file data through a disk cache. Call this before
   * the first read. The caller closes the cache after the client.
   */
  public void useDiskCache(DiskCache diskCache) {
    cluster.useCache(diskCache.blocks);
  }

  /** Returns the statistics of the disk cache, if this client uses one. */
  public Optional<DiskCache.Stats> diskCacheStats() {
    return cluster.cachedReads().map(reads -> DiskCache.Stats.of(reads.cache()));
  }

  /**
   * Makes all open handles of a file fail when one of them loses buffered data. By default they do
   * so only if the file is locked. Call this before opening files.
   */
  public void failHandlesTogether() {
    fences.shareEveryLoss();
  }

  // --- Files ---

  /**
   * Opens a file.
   *
   * @param mode the permission bits if the file is created
   * @throws PosixException EMFILE if this client has 65,536 files open
   */
  public SandFile open(String path, Set<OpenFlag> flags, int mode) throws IOException {
    return opener.open(metadata, location(path), flags, mode);
  }

  /**
   * Opens a file by inode, regardless of its current name.
   *
   * @param flags must not contain O_CREAT, O_EXCL or O_NOFOLLOW, which apply to names
   * @throws PosixException ESTALE if the file was deleted; ELOOP if it is a symbolic link; EMFILE
   *     if this client has 65,536 files open
   */
  public SandFile open(long inode, Set<OpenFlag> flags) throws IOException {
    return opener.open(metadata, inode, flags);
  }

  /**
   * Opens a file by inode regardless of its mode, if it belongs to {@code uid}. A server that gets
   * no open calls needs this for a program that creates a read-only file and then writes to it. The
   * cluster still applies a user's role and grants to every request.
   *
   * @param flags exactly one of O_RDONLY, O_WRONLY and O_RDWR
   * @throws PosixException EACCES if the file has another owner; see also {@link #open(long, Set)}
   */
  public SandFile openAsOwner(long inode, int uid, Set<OpenFlag> flags) throws IOException {
    return opener.openAsOwner(metadata, inode, uid, flags);
  }

  /**
   * Creates an unnamed file in the file system of a directory and opens it for reading and writing,
   * like O_TMPFILE. The file is deleted on close unless {@link #link(SandFile, String)} names it.
   *
   * @param mode the permission bits
   * @throws PosixException ENOTDIR; EMFILE as for {@link #open}
   */
  public SandFile createUnnamed(String directory, int mode) throws IOException {
    return opener.createUnnamed(metadata, location(directory), mode);
  }

  /**
   * Returns the contents of a file. A file of up to 128 KiB is read atomically, usually in one
   * round trip. A larger one is read through a handle, with the guarantees of {@link SandFile}.
   *
   * @throws PosixException as for {@link #open}; EFBIG if the file does not fit in an array
   */
  public byte[] readAll(String path) throws IOException {
    return opener.readAll(metadata, location(path));
  }

  /** Returns the attributes of a file, following symbolic links. */
  public FileStat stat(String path) throws IOException {
    return root().stat(path);
  }

  /** Like {@link #stat}, but does not follow a final symbolic link. */
  public FileStat lstat(String path) throws IOException {
    return root().lstat(path);
  }

  /**
   * Checks the permissions of this client's identity. A client without an identity has them all.
   *
   * @param mask any combination of {@link #READ}, {@link #WRITE} and {@link #EXECUTE}; 0 checks
   *     only that the file exists
   * @throws PosixException EACCES if any of the permissions is missing
   */
  public void access(String path, int mask) throws IOException {
    metadata.access(Access.newBuilder().setLocation(location(path)).setMask(mask));
  }

  /** Changes the attributes of a file, following symbolic links, and returns the new ones. */
  public FileStat setattr(String path, AttributeChange change) throws IOException {
    return root().setattr(path, change);
  }

  /** Like {@link #setattr}, but does not follow a final symbolic link. */
  public FileStat lsetattr(String path, AttributeChange change) throws IOException {
    return root().lsetattr(path, change);
  }

  /** Sets the size of a file in bytes. */
  public void truncate(String path, long size) throws IOException {
    metadata.setattr(
        SetAttributes.newBuilder().setLocation(location(path)).setSize(size), AttributeChange.NONE);
  }

  /** Returns the extended attributes of a file, following symbolic links. */
  public ExtendedAttributes xattrs(String path) {
    return root().xattrs(path);
  }

  /** Like {@link #xattrs}, but does not follow a final symbolic link. */
  public ExtendedAttributes lxattrs(String path) {
    return root().lxattrs(path);
  }

  /** Removes a name of anything but a directory. */
  public void unlink(String path) throws IOException {
    root().unlink(path);
  }

  /** Moves a file or directory atomically. Replaces a file or an empty directory at {@code to}. */
  public void rename(String from, String to) throws IOException {
    rename(from, to, false);
  }

  /**
   * Moves a file or directory atomically. One that only a directory above it kept private becomes
   * private itself in a directory that {@link DefaultMode shares nothing}.
   *
   * @param noReplace fail with EEXIST if {@code to} exists
   */
  public void rename(String from, String to, boolean noReplace) throws IOException {
    Rename.Builder op = Rename.newBuilder().setFrom(location(from)).setTo(location(to));
    metadata.mutate(
        Command.newBuilder().setRename(op.setNoReplace(noReplace).setKeepPrivate(true)));
  }

  /**
   * Swaps two files, directories or symbolic links atomically.
   *
   * @throws PosixException ENOENT if one is missing; EINVAL if one is an ancestor of the other
   */
  public void exchange(String first, String second) throws IOException {
    root().exchange(first, root(), second);
  }

  /**
   * Creates a hard link. If {@code existing} is a symbolic link, the new name refers to that link.
   *
   * @throws PosixException EEXIST if the name exists; EPERM for a directory; EMLINK if the file has
   *     too many links
   */
  public void link(String existing, String name) throws IOException {
    link(existing, name, false);
  }

  /**
   * Creates a hard link.
   *
   * @param follow whether to follow a final symbolic link in {@code existing}
   */
  public void link(String existing, String name, boolean follow) throws IOException {
    metadata.link(location(existing), location(name), follow);
  }

  /**
   * Flushes an open file and creates a hard link to it. This also works for a file from {@link
   * #createUnnamed} and for one whose last name was removed.
   *
   * @throws PosixException EBADF if the file is closed; see also {@link #link(String, String)}
   */
  public void link(SandFile file, String name) throws IOException {
    root().link(file, name);
  }

  /** Creates a symbolic link at {@code path} that points to {@code target}. */
  public void symlink(String target, String path) throws IOException {
    root().symlink(target, path);
  }

  /** Returns the target of a symbolic link. */
  public String readlink(String path) throws IOException {
    return root().readlink(path);
  }

  /**
   * Creates a FIFO, socket or device node. The cluster stores only its metadata, and {@link #open}
   * rejects it with ENXIO.
   *
   * @param mode the permission bits
   * @param device the device number, or 0 for other types
   * @throws PosixException EEXIST if the name exists; EINVAL for a type that has its own method
   */
  public void makeNode(String path, FileStat.Type type, int mode, long device) throws IOException {
    root().makeNode(path, type, mode, device);
  }

  // --- Directories ---

  /**
   * Returns a reference to a directory's inode, which resolves relative paths at any depth.
   *
   * @throws PosixException ENOTDIR if the path is not a directory
   */
  public SandDirectory openDirectory(String path) throws IOException {
    return directory(metadata.lookupDirectory(location(path), false));
  }

  /** Returns a reference to a directory whose inode is known. Sends no request. */
  public SandDirectory directory(long inode) {
    return new SandDirectory(this, inode);
  }

  /** Returns the base of absolute paths. */
  SandDirectory root() {
    return directory(0);
  }

  /** Returns a reference to an inode of any type. Sends no request. */
  public SandInode inode(long inode) {
    return new SandInode(metadata, inode);
  }

  /**
   * Takes a point-in-time copy of a directory tree. This is one command, and it blocks the whole
   * cluster for about 4 ms per thousand files.
   *
   * @param large raises the limit on the cluster's heap use from 32 MiB (about 100,000 small files)
   *     to 256 MiB. Other clients may then wait for seconds, and an in-memory cluster may declare
   *     its members dead.
   * @throws PosixException E2BIG if the tree exceeds the limit; EPERM unless the caller is root
   */
  public FrozenTree freeze(String directory, boolean large) throws IOException {
    return FrozenTree.freeze(
        host.clock(), cluster, metadata, openFiles.keeper(), location(directory), large);
  }

  /** Creates a directory with the given permission bits, or the {@link DefaultMode}. */
  public void mkdir(String path, int mode) throws IOException {
    root().mkdir(path, mode);
  }

  /**
   * Creates a directory and its missing ancestors with the {@link DefaultMode}. An existing
   * directory is not an error.
   */
  public void mkdirs(String path) throws IOException {
    mkdirs(path, DefaultMode.DIRECTORY);
  }

  /** Like {@link #mkdirs(String)}, with a mode for every directory that it creates. */
  public void mkdirs(String path, int mode) throws IOException {
    StringBuilder prefix = new StringBuilder();
    @Nullable PosixException exists = null; // Set if the last name exists, with any type.
    for (String name : path.split("/", -1)) {
      if (!name.isEmpty()) {
        prefix.append('/').append(name);
        try {
          exists = null;
          mkdir(prefix.toString(), mode);
        } catch (PosixException e) {
          if (e.errno() != Errno.EEXIST) {
            throw e;
          }
          exists = e;
        }
      }
    }
    if (exists != null && !stat(prefix.toString()).isDirectory()) {
      throw exists;
    }
  }

  /** Removes an empty directory. */
  public void rmdir(String path) throws IOException {
    root().rmdir(path);
  }

  /**
   * Returns a page of directory entries, sorted by the bytes of their names.
   *
   * @param after the last name of the previous page, or "" for the first page
   * @param limit the maximum number of entries, up to 1,000
   */
  public DirectoryPage readdir(String path, String after, int limit) throws IOException {
    return metadata.readdir(location(path), after, limit);
  }

  /** Returns all entries of a directory. For a very large directory, request pages instead. */
  public List<DirectoryPage.Entry> readdir(String path) throws IOException {
    List<DirectoryPage.Entry> all = new ArrayList<>();
    DirectoryPage page;
    do {
      page = readdir(path, all.isEmpty() ? "" : all.getLast().name(), 1000);
      all.addAll(page.entries());
    } while (page.more());
    return all;
  }

  /**
   * Returns a feed of the future changes in a directory.
   *
   * @param recursive whether to include all descendants
   */
  public ChangeFeed watch(String directory, boolean recursive) throws IOException {
    return new ChangeFeed(
        host.clock(), metadata, stat(directory).inode(), recursive, Optional.empty());
  }

  /**
   * Returns a feed of the changes in a directory after a position.
   *
   * @param position the {@link ChangeFeed#position} of an earlier feed of this cluster
   */
  public ChangeFeed watch(String directory, boolean recursive, String position) throws IOException {
    return new ChangeFeed(
        host.clock(), metadata, stat(directory).inode(), recursive, Optional.of(position));
  }

  // --- The cluster ---

  /** Returns the capacity and usage of the file system. */
  public FileSystemStats statfs() throws IOException {
    return metadata.query(Query.newBuilder().setStatFs(StatFs.getDefaultInstance())).getStats();
  }

  /** Returns the cluster's ID, or "" before the first response. It never changes afterwards. */
  public String clusterId() {
    return cluster.clusterId();
  }

  /** Returns true: every cluster that this client works with accepts batches. */
  public boolean supportsBatches() throws IOException {
    return true;
  }

  /** Returns true: in every cluster that this client works with, snapshots may have any size. */
  public boolean supportsLargeSnapshots() throws IOException {
    return true;
  }

  /** Sends a request that does no work, to measure the cost of the network and the framing. */
  public void ping() throws IOException {
    cluster.call(Header.newBuilder().setPing(Ping.getDefaultInstance()));
  }

  /**
   * Lists this client as a gateway or mount in the cluster's status until the client is closed.
   *
   * @param kind "s3" or "mount"
   * @param name its address or mount point
   * @param users returns its current number of users
   */
  public void showAsDoor(String kind, String name, IntSupplier users) {
    DoorSign door = new DoorSign(kind, name, users);
    doors.add(door);
    door.start(host, cluster, closing::get);
  }

  /**
   * Returns the status of every node, as collected by the first known node that responds. If none
   * responds, the result lists the known addresses without a status.
   */
  public ClusterStatus status() throws IOException {
    return admin.status();
  }

  /**
   * Asks a node to hand its role as primary to another node.
   *
   * @param toName the name of the successor, or "" for the best-prepared node
   */
  public void askToStepAside(String address, String toName) throws IOException {
    admin.stepAside(address, toName);
  }

  /**
   * Makes a node that waits for unresponsive members bootstrap a new cluster without them. All data
   * of the previous in-memory cluster is lost.
   *
   * @throws PosixException EEXIST if the node is a member of a cluster
   */
  public void askToBeginAnew(String address) throws IOException {
    admin.bootstrapAgain(address);
  }

  /**
   * Raises the feature level to that of the nodes' release now, which rules out a rollback. For
   * admins. Does nothing if the cluster is at that level.
   *
   * @return the cluster's feature level
   * @throws PosixException EOPNOTSUPP if a member runs an older release, EAGAIN if one is down
   */
  public int finalizeUpgrade() throws IOException {
    return admin.finalizeUpgrade();
  }

  /** Returns the operations that drain, remove and replace nodes. For admins. */
  public ClusterMembers members() {
    return new ClusterMembers(admin);
  }

  /** Flushes and closes all open files, then disconnects. Throws the last failure of a file. */
  @Override
  public void close() throws IOException {
    closing.set(true);
    IOException failure = openFiles.closeAll();
    try {
      WriteBackCache changes = writeBack.get();
      if (changes != null) {
        changes.close();
      }
    } finally {
      disconnect();
    }
    if (failure != null) {
      throw failure;
    }
  }

  /**
   * Returns true if this client's cluster kept its data in memory, lost it, and has been replaced
   * by a new one at the same addresses. Every call of this client then fails with ESTALE.
   */
  public boolean isClusterReplaced() throws IOException {
    return watch.isReplaced();
  }

  /**
   * Notifies a listener, on a background thread, when waiting cannot restore the connection. It
   * gets an {@link io.sandstore.rpc.UntrustedException} if this client and the nodes reject each
   * other's certificates, ESTALE if a new cluster on disks has their addresses, and empty when that
   * has ended.
   */
  public void onRejection(Consumer<Optional<IOException>> listener) {
    watch.listen(listener);
  }

  /**
   * Closes this client, discarding what it cannot flush, and returns a new one with the same
   * configuration and identity. Inode numbers of a replaced cluster mean other files in the new
   * one.
   */
  public SandstoreClient reconnect() {
    SandstoreClient next;
    if (handover == null) {
      discard();
      next = new SandstoreClient(host, config);
    } else {
      next = new SandstoreClient(host, config, handover.reset(this::discard));
    }
    cluster.cachedReads().ifPresent(reads -> next.cluster.useCache(reads.cache()));
    watch.passListeners(next.watch);
    doors.forEach(door -> next.showAsDoor(door.kind(), door.name(), door.users()));
    return new SandstoreClient(next, next.metadata.as(metadata));
  }

  private void discard() {
    closing.set(true);
    var _ = openFiles.closeAll();
    disconnect();
  }

  /** Returns all leases, closes the session and closes the connections. */
  private void disconnect() {
    try {
      cache.close();
      session.close();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    watch.close();
    cluster.close();
  }

  // --- Takeover by another process ---

  /** The work for one request of an application. */
  public interface Request<T> {
    T run() throws IOException;
  }

  /**
   * Runs an application's request. If this process is killed before {@link #answered}, its
   * successor can repeat the request under the same name. The request's first command that changes
   * the namespace or a file, and its first write to a file, are still applied only once.
   *
   * @param name an ID that is unique among unanswered requests; not 0 or -1
   */
  public <T> T asked(long name, Request<T> request) throws IOException {
    return Waits.interruptibly(() -> session.numbers().call(name, request::run));
  }

  /** Records that the application has received a result, so the request will not be repeated. */
  public void answered(long name) {
    session.numbers().answered(name);
  }

  /**
   * Declares which of the predecessor's requests were unanswered and will be repeated. Call this
   * once, before any other method, because it determines whether written data counts as lost.
   */
  public void askedAgain(Set<Long> names) {
    session.numbers().answeredAllBut(names);
  }

  /**
   * Reopens the files that the predecessor had open, with their access modes and locks. Call this
   * once, after {@link #askedAgain}.
   */
  public List<SandFile> inherited() {
    delegations.returnInherited();
    List<SandFile> files = openFiles.reopenFiles(metadata);
    Optional.ofNullable(writeBack.get()).ifPresent(changes -> changes.journal().resume());
    return files;
  }

  /**
   * Returns the components that Sand Store's own front ends pass to the tree layer. Not API.
   *
   * @hidden
   */
  public ClientParts parts() {
    return new ClientParts(
        host, cluster, level, metadata, batchPacker, Optional.ofNullable(handover));
  }

  // --- For the other entry points of this package ---

  MetadataClient metadata() {
    return metadata;
  }

  WriteBackCache enableWriteBack(
      Deferral deferral, WriteBack.Storage storage, Consumer<String> warnings) throws IOException {
    if (!cache.isEnabled() || writeBack.get() != null) {
      throw new IllegalStateException(
          "write-back needs an inode cache, and can be enabled only once");
    }
    var sender = new JournalSender(host, cluster, config.inlineBytes(), deferral);
    var store = new JournalStore(storage.disk(), host.random(), warnings);
    Function<Credentials, Requester> callers = caller -> metadata.as(caller, 0);
    Recovery recovery =
        deferral == Deferral.ALL
            ? new Rescues(host, sender, store, callers, lockKeeper::breakLocks)
            : new RejectedCreates(fences::fail);
    var journal = new Journal(host, deferral, sender, store, storage.memory(), callers, recovery);
    journal.load(session.numbers(), metadata);
    WriteBackCache changes = new WriteBackCache(host, cluster, session, cache, metadata, journal);
    cache.setOwner(changes);
    writeBack.set(changes);
    if (handover == null) { // A successor must first learn which requests are unanswered.
      journal.resume();
    }
    return changes;
  }

  private OpenFileTable.Factory fileFactory(Semaphore readAheadPermits) {
    Clock clock = host.clock();
    Semaphore loans = new Semaphore(readAheadPermits.availablePermits() / 2);
    return (caller, id, stat, mode, record) -> {
      long inode = stat.inode();
      var locks = new HandleLocks(host, cluster, session, caller, lockKeeper, inode, id, record);
      var fence = fences.join(inode, record);
      locks.join(fence);
      var layouts = new LayoutSource(clock, cache, caller, inode);
      var ahead =
          new ReadAhead(clock, cluster, readAheadPermits, readCopyPermits, loans, openFiles, id);
      var reader = new HandleReader(clock, cluster, layouts, ahead);
      var writer =
          new HandleWriter(
              host,
              config,
              session.numbers(),
              writeBuffers,
              new BlockUploads(
                  host, cluster, writeBuffers, openFiles, config.blocksInFlight(), inode),
              new WriteCommitter(groupCommit, flushPacker, caller, fence, layouts, inode, record),
              inode,
              mode.append(),
              record);
      var view = new UnflushedView(session.writeClock(), layouts, reader, writer, mode.append());
      var parts = new SandFile.Parts(fence, locks, layouts, reader, writer, view);
      return new SandFile(session, caller, openFiles, id, stat, mode, record, parts);
    };
  }
}
