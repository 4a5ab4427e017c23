package io.sandstore.mount;

import io.sandstore.client.InodeCache;
import io.sandstore.client.LockFence;
import io.sandstore.client.SandFile;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.mount.internal.files.OpenFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the shared memory of SQLite's WAL mode and of LMDB on one mount (decision 93). FUSE does
 * not report mmap, so these files are recognized by their name and by the byte that each of their
 * users locks. While it has users, the mount reserves the file with a lock of its own. Mounts that
 * only read the database share the reservation. Thread-safe.
 */
final class SharedMemory {
  private static final Logger LOG = LoggerFactory.getLogger(SharedMemory.class);

  private static final long SQLITE_BYTE = 128;
  private static final long LMDB_BYTE = 0;
  private static final long RESERVED_BYTE = Long.MAX_VALUE - 1;

  /** A smaller file cannot hold LMDB's header, so it is an ordinary lock file. */
  private static final int LMDB_BYTES_MIN = 128;

  /** A name is needed only from its lookup to the first lock, which follows immediately. */
  private static final int NAMES_MAX = 4096;

  /** The previous mount ends its reservation just after its last user has unlocked. */
  private static final Duration TURN_LIMIT = Duration.ofSeconds(5);

  private record Name(long directory, String database, long userByte) {}

  /** A reserved file. Its handles of the database and the log fail together with the users'. */
  private static final class Region {
    final SandFile reservation;
    boolean reserved;
    boolean exclusive;
    final Set<SandFile> users = new HashSet<>();
    final Map<Long, SandFile> companions = new ConcurrentHashMap<>();

    Region(SandFile reservation) {
      this.reservation = reservation;
      this.reserved = Marks.kind(reservation) == Marks.RESERVATION;
      this.exclusive = Marks.detail(reservation) != 0;
    }

    void keepLocksPrivate() {
      if (exclusive) {
        users.forEach(LockFence::keepPrivate);
      }
    }

    boolean isIntact() {
      return reserved
          && !reservation.hasFailed()
          && companions.values().stream().noneMatch(SandFile::hasFailed);
    }
  }

  private final Callers callers;
  private final InodeCache inodes;
  private final OpenFiles files;

  /** Guarded by itself. */
  private final SequencedMap<Long, Name> names = new LinkedHashMap<>();

  private final Map<Long, Region> regions = new ConcurrentHashMap<>();

  /** The regions by the inodes of their databases and logs. */
  private final Map<Long, Region> byCompanion = new ConcurrentHashMap<>();

  private final Map<Long, WalCommits> logs = new ConcurrentHashMap<>();

  /** When the last user left each region that was intact, for {@link #TURN_LIMIT}. */
  private final Map<Long, Long> leftNanos = new ConcurrentHashMap<>();

  private volatile List<SandFile> unreserved = List.of();

  /** Each guards the regions of some inodes. */
  private final List<ReentrantLock> stripes =
      Stream.generate(ReentrantLock::new).limit(64).toList();

  SharedMemory(Callers callers, InodeCache inodes, OpenFiles files) {
    this.callers = callers;
    this.inodes = inodes;
    this.files = files;
  }

  /** Records the name under which a file was found or created. */
  void named(long directory, String name, long inode) {
    Name known;
    if (name.equals("lock.mdb")) {
      known = new Name(directory, "data.mdb", LMDB_BYTE);
    } else if (name.endsWith("-lock") || name.endsWith("-shm")) {
      known =
          new Name(
              directory,
              name.substring(0, name.lastIndexOf('-')),
              name.endsWith("-shm") ? SQLITE_BYTE : LMDB_BYTE);
    } else {
      return;
    }
    synchronized (names) {
      names.putLast(inode, known);
      if (names.size() > NAMES_MAX) {
        names.pollFirstEntry();
      }
    }
  }

  /** Returns the file's name if locking this range makes a process its user. */
  private @Nullable Name usedBy(long inode, LockRange range) {
    synchronized (names) {
      Name name = names.get(inode);
      return name != null && range.equals(new LockRange(name.userByte, name.userByte))
          ? name
          : null;
    }
  }

  private ReentrantLock lock(long inode) {
    ReentrantLock stripe = stripes.get(Math.floorMod(inode, stripes.size()));
    stripe.lock();
    return stripe;
  }

  /** Returns true for shared memory, and for the database and log that belong to it. */
  boolean concerns(long inode) {
    return isReserved(inode) || byCompanion.containsKey(inode);
  }

  boolean isReserved(long inode) {
    return regions.containsKey(inode);
  }

  /**
   * Precedes every lock request. After a loss the memory describes data that does not exist, so new
   * users are refused too, until the last old one has left and the next one rebuilds it.
   */
  void check(long inode, boolean exclusive) throws IOException {
    if (!isReserved(inode)) {
      return;
    }
    ReentrantLock stripe = lock(inode);
    try {
      Region region = regions.get(inode);
      if (region == null) {
        return;
      }
      region.reservation.checkLocks();
      for (SandFile companion : region.companions.values()) {
        try {
          companion.checkLocks();
        } catch (PosixException e) {
          files.lossReported(companion.inode());
          throw e;
        }
      }
      // A process that only read may have added a connection that writes.
      SandFile database = region.companions.get(Marks.DATABASE);
      if (exclusive
          && !region.exclusive
          && database != null
          && files.of(database.inode()).stream().anyMatch(open -> open.file().isWritable())
          && !reserve(region, false, Duration.ZERO)) {
        throw inUse(inode);
      }
    } finally {
      stripe.unlock();
    }
  }

  /**
   * Refuses to write a database whose shared memory is damaged. LMDB commits without a lock call.
   */
  void checkWrite(long inode) throws IOException {
    Region region = byCompanion.get(inode);
    try {
      if (region != null) {
        region.reservation.checkLocks();
      }
    } catch (PosixException e) {
      if (e.errno() != Errno.EBADF) { // Otherwise the last user has just left.
        throw e;
      }
    }
  }

  /** Refuses SQLite at its F_GETLK, because it repeats a failed F_SETLK for ten seconds. */
  void checkAvailable(FuseRequest request, OpenFile file, LockRange range) throws IOException {
    check(file.inode(), false);
    Name name = usedBy(file.inode(), range);
    if (name == null || name.userByte != SQLITE_BYTE) {
      return;
    }
    ReentrantLock stripe = lock(file.inode());
    try {
      Region region = regions.get(file.inode());
      if (region != null && region.exclusive) {
        return;
      }
      boolean reads = onlyReads(request, file, name);
      if ((region == null ? file.file() : region.reservation)
          .locks(RESERVED_BYTE, 1).stream()
              .anyMatch(
                  lock ->
                      lock.start() == RESERVED_BYTE && !lock.own() && !(reads && lock.shared()))) {
        throw inUse(file.inode());
      }
    } finally {
      stripe.unlock();
    }
  }

  /**
   * Follows a granted lock. If that makes its holder a user, this reserves the file.
   *
   * @throws KernelException EBUSY if another mount has reserved it; the lock is then released
   */
  void locked(FuseRequest request, OpenFile file, SandFile holder, LockRange range, boolean shared)
      throws IOException {
    long inode = file.inode();
    Name name = usedBy(inode, range);
    if (name == null) {
      return;
    }
    ReentrantLock stripe = lock(inode);
    try {
      Region region = regions.get(inode);
      boolean reads = onlyReads(request, file, name);
      // Only a user that starts with an exclusive lock rebuilds what a failed mount has left.
      boolean mayBeStale = region == null && shared && !reads && !wasJustUsedHere(inode);
      if (region == null) {
        region = new Region(holder.duplicate());
        regions.put(inode, region);
      }
      region.users.add(holder);
      if (mayBeStale || !reserve(region, reads, shared ? Duration.ZERO : TURN_LIMIT)) {
        if (name.userByte == LMDB_BYTE && inodes.stat(inode).stat().size() < LMDB_BYTES_MIN) {
          unlocked(holder, LockRange.ALL);
          return;
        }
        throw inUse(inode);
      }
      accompany(region, Marks.DATABASE, opened(request, name.directory, name.database));
      if (name.userByte == SQLITE_BYTE) {
        accompany(region, Marks.WAL, opened(request, name.directory, name.database + "-wal"));
        region.keepLocksPrivate();
      }
    } catch (IOException e) {
      try {
        holder.unlock(name.userByte, 1);
      } finally {
        unlocked(holder, LockRange.ALL);
      }
      throw e;
    } finally {
      stripe.unlock();
    }
  }

  private boolean wasJustUsedHere(long inode) {
    forgetOldUses();
    return leftNanos.containsKey(inode)
        || unreserved.stream().anyMatch(holder -> holder.inode() == inode && holder.isOpen());
  }

  private void forgetOldUses() {
    long now = System.nanoTime();
    leftNanos.values().removeIf(left -> now - left > TURN_LIMIT.toNanos());
  }

  private static boolean reserve(Region region, boolean shared, Duration limit) throws IOException {
    if (region.exclusive) {
      return true;
    }
    boolean granted = region.reservation.lock(RESERVED_BYTE, 1, shared, limit);
    if (granted) {
      region.reserved = true;
      region.exclusive = !shared;
      Marks.set(region.reservation, Marks.RESERVATION, shared ? 0 : 1, 0);
    }
    return granted;
  }

  private static KernelException inUse(long inode) {
    String message =
        "inode "
            + inode
            + " is the shared memory of a database that another mount is using: close it there first";
    LOG.warn("{}", message);
    return new KernelException(KernelException.EBUSY, message);
  }

  /** Both libraries open a read-only database before they lock its shared memory. */
  private boolean onlyReads(FuseRequest request, OpenFile file, Name name) throws IOException {
    List<OpenFile> own =
        opened(request, name.directory, name.database).stream()
            .filter(open -> open.process() == file.process())
            .toList();
    return !file.file().isWritable()
        || (!own.isEmpty() && own.stream().noneMatch(open -> open.file().isWritable()));
  }

  private List<OpenFile> opened(FuseRequest request, long directory, String name)
      throws IOException {
    try {
      long inode = inodes.lookup(callers.of(request), directory, name).stat().inode();
      return files.of(inode).stream().filter(open -> !open.hasFailed()).toList();
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      return List.of();
    }
  }

  private void accompany(Region region, long kind, List<OpenFile> open) throws IOException {
    if (!open.isEmpty() && !region.companions.containsKey(kind)) {
      SandFile companion = open.getFirst().file().duplicate();
      Marks.set(companion, kind, 0, region.reservation.inode());
      add(region, kind, companion);
    }
  }

  private void add(Region region, long kind, SandFile companion) {
    region.companions.put(kind, companion);
    byCompanion.put(companion.inode(), region);
    if (kind == Marks.WAL) {
      logs.put(companion.inode(), new WalCommits());
      region.keepLocksPrivate();
    }
  }

  /** Follows an unlock or a close. The reservation ends with the last user. */
  void unlocked(SandFile holder, LockRange range) throws IOException {
    long inode = holder.inode();
    if (!isReserved(inode) || (range.start() != 0 && usedBy(inode, range) == null)) {
      return;
    }
    ReentrantLock stripe = lock(inode);
    try {
      Region region = regions.get(inode);
      if (region != null && region.users.remove(holder) && region.users.isEmpty()) {
        regions.remove(inode);
        forgetOldUses();
        if (region.isIntact()) {
          leftNanos.put(inode, System.nanoTime());
        } else {
          leftNanos.remove(inode);
        }
        region.reservation.close();
        for (SandFile companion : region.companions.values()) {
          logs.remove(companion.inode());
          byCompanion.remove(companion.inode(), region);
          companion.close();
        }
      }
    } finally {
      stripe.unlock();
    }
  }

  /**
   * Returns true if a write completes a transaction in SQLite's log, and must be flushed. Unless it
   * syncs, SQLite makes no later call whose error would fail the commit.
   */
  boolean completesTransaction(long inode, ByteBuffer data) {
    WalCommits log = logs.get(inode);
    return log != null && log.isCompletedBy(data);
  }

  /** Records the lock holders of a predecessor whose release made no reservations. */
  void inheritUnreserved(List<SandFile> holders) {
    unreserved = holders;
  }

  /**
   * Continues a predecessor's handle, in the order of their IDs. Returns false if it is not needed.
   *
   * @param ranges already has the inherited locks
   */
  boolean inherit(SandFile file, RangeLocks ranges) {
    long kind = Marks.kind(file);
    if (kind == Marks.RESERVATION) {
      Region region = new Region(file);
      region.users.addAll(ranges.holdersOf(file.inode()));
      return !region.users.isEmpty() && regions.putIfAbsent(file.inode(), region) == null;
    }
    Region region =
        kind == Marks.DATABASE || kind == Marks.WAL ? regions.get(file.markedValue()) : null;
    if (region != null) {
      add(region, kind, file);
    }
    return region != null;
  }
}
