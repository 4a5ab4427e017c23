package io.sandstore.mount.internal.nfs;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.sandstore.client.FileStat;
import io.sandstore.client.LockFence;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.host.Failures;
import io.sandstore.host.LogLimit;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a SQLite database to one writing machine, although the kernel keeps its locks to itself
 * (decision 125). A change of a database or of its journal files needs SQLite's exclusive lock in
 * the cluster, and a database that no other client has changed since this mount read it.
 * Thread-safe.
 */
final class Databases {

  private static final Logger LOG = LoggerFactory.getLogger(Databases.class);

  private static final ByteBuffer MAGIC =
      ByteBuffer.wrap("SQLite format 3\0".getBytes(US_ASCII)).asReadOnlyBuffer();
  private static final List<String> JOURNAL_SUFFIXES = List.of("-journal", "-wal", "-shm");

  // The bytes that SQLite locks.
  private static final long LOCK_START = 1L << 30;
  private static final long LOCK_BYTES = 512;

  private static final Duration LOCK_WAIT = Duration.ofSeconds(1);
  private static final Duration RELEASE_AFTER = Duration.ofSeconds(10);
  private static final int FILES_MAX = 1 << 16;

  private record Version(long size, Instant mtime) {
    /** Equals that of no file. */
    static final Version OUTDATED = new Version(-1, Instant.EPOCH);
  }

  /** The lock on one database. */
  private final class Claim {
    final SandFile holder;
    final LockFence fence = new LockFence(export.caller());
    final AtomicInteger users = new AtomicInteger();
    volatile long usedNanos = export.inodes().clock().nanos();

    /** The database's name, once one of its journal files was changed. */
    volatile Names.@Nullable Entry name;

    /** Whether it may have journal files whose names are unknown. */
    final boolean inherited;

    Claim(SandFile holder, boolean inherited) {
      this.holder = holder;
      this.inherited = inherited;
      fence.add(holder);
    }
  }

  private final Export export;
  private final Names names;
  private final LogLimit warnings;

  /** By inode: the version of a database on which this machine's transactions may rest. */
  private final LruMap<Long, Version> versions = new LruMap<>(FILES_MAX);

  /** By inode: the name of the database to which a journal file would belong. */
  private final LruMap<Long, Names.Entry> journals = new LruMap<>(FILES_MAX);

  /** By inode. Changed under {@link #claiming}. */
  private final Map<Long, Claim> claims = new ConcurrentHashMap<>();

  private final ScopedLock claiming = new ScopedLock();

  Databases(Export export, Names names) {
    this.export = export;
    this.names = names;
    this.warnings = new LogLimit(Duration.ofSeconds(10), export.inodes().clock()::nanos);
  }

  /** Keeps a handle of a killed server if it has a lock, and otherwise closes it. */
  void inherit(SandFile file) {
    Claim claim = new Claim(file, true);
    if (!claim.fence.isActive() || claims.putIfAbsent(file.inode(), claim) != null) {
      ActiveFile.closeQuietly(file);
    }
  }

  /** Records that the kernel has got the handle of an entry. */
  void seen(Names.Entry entry, FileStat file) {
    databaseOf(entry).ifPresent(database -> journals.put(file.inode(), database));
  }

  private static Optional<Names.Entry> databaseOf(Names.Entry journal) {
    String name = journal.name();
    return JOURNAL_SUFFIXES.stream()
        .filter(suffix -> name.endsWith(suffix) && !name.equals(suffix))
        .map(suffix -> name.substring(0, name.length() - suffix.length()))
        .filter(database -> !database.equals(".") && !database.equals(".."))
        .map(database -> new Names.Entry(journal.directory(), database))
        .findFirst();
  }

  // --- Calls ---

  /** As {@link Export#read}. SQLite reads a database's header before anything else. */
  void read(long inode, ByteBuffer into, long offset) throws IOException {
    export.read(inode, into, offset);
    if (offset == 0 && hasMagic(into.duplicate().flip()) && !isKnown(inode)) {
      versions.put(inode, version(inode));
      export.read(inode, into, offset); // The bytes must not be older than the version.
    }
  }

  /** As {@link Export#write}. */
  void write(long inode, ByteBuffer data, long offset) throws IOException {
    LockFence.Action<ByteBuffer> write =
        () -> {
          export.write(inode, data, offset);
          return data;
        };
    var _ = offset == 0 && hasMagic(data) ? locked(inode, null, write) : change(inode, write);
  }

  /** As {@link Export#setAttributes}. */
  FileStat setAttributes(long inode, NewAttributes values) throws IOException {
    LockFence.Action<FileStat> set = () -> export.setAttributes(inode, values);
    if (values.size().isPresent()) {
      return change(inode, set);
    }
    Optional<Version> read = versions.get(inode);
    boolean current = read.isPresent() && read.get().equals(version(inode));
    FileStat file = set.run();
    if (current) { // This mount's own change of the time outdates nothing.
      versions.put(inode, new Version(file.size(), file.mtime()));
    }
    return file;
  }

  /** Runs an action that creates or removes a name, which may be that of a journal file. */
  <T> T changeName(Names.Entry entry, LockFence.Action<T> action) throws IOException {
    return changeJournal(databaseOf(entry), action);
  }

  private <T> T change(long inode, LockFence.Action<T> action) throws IOException {
    return isKnown(inode)
        ? locked(inode, null, action)
        : changeJournal(journals.get(inode), action);
  }

  private <T> T changeJournal(Optional<Names.Entry> database, LockFence.Action<T> action)
      throws IOException {
    Optional<FileStat> file = database.isPresent() ? names.find(database.get()) : Optional.empty();
    return file.isPresent() && isDatabase(file.get())
        ? locked(file.get().inode(), database.get(), action)
        : action.run();
  }

  private boolean isKnown(long inode) {
    return claims.containsKey(inode) || versions.get(inode).isPresent();
  }

  /** A new database is empty until its first commit. */
  private boolean isDatabase(FileStat file) throws IOException {
    if (!file.isFile() || file.size() == 0 || isKnown(file.inode())) {
      return file.isFile();
    }
    ByteBuffer header = ByteBuffer.allocate(MAGIC.capacity());
    return Attempts.run(() -> export.read(file.inode(), header, 0), Errno.EACCES)
        && hasMagic(header.flip());
  }

  private static boolean hasMagic(ByteBuffer bytes) {
    return bytes.remaining() >= MAGIC.capacity()
        && bytes.slice(bytes.position(), MAGIC.capacity()).equals(MAGIC);
  }

  private Version version(long inode) throws IOException {
    FileStat file = export.inodes().stat(inode).stat();
    return new Version(file.size(), file.mtime());
  }

  // --- Locks ---

  private <T> T locked(long inode, Names.@Nullable Entry name, LockFence.Action<T> action)
      throws IOException {
    Optional<Claim> found = use(inode);
    if (found.isEmpty()) {
      return action.run();
    }
    Claim claim = found.get();
    try {
      claim.name = name == null ? claim.name : name;
      return claim.fence.call(action);
    } finally {
      claim.usedNanos = export.inodes().clock().nanos();
      claim.users.decrementAndGet();
    }
  }

  /** Returns empty if the file is read-only for the mount's user, and so for SQLite. */
  private Optional<Claim> use(long inode) throws IOException {
    try (var _ = claiming.hold()) {
      Optional<Claim> claim = Optional.ofNullable(claims.get(inode));
      if (claim.isEmpty()) {
        claim = acquire(inode);
      }
      claim.ifPresent(held -> held.users.incrementAndGet());
      return claim;
    }
  }

  private Optional<Claim> acquire(long inode) throws IOException {
    Optional<SandFile> holder =
        Attempts.get(
            () -> export.caller().open(inode, EnumSet.of(OpenFlag.O_WRONLY)), Errno.EACCES);
    if (holder.isEmpty()) {
      return Optional.empty();
    }
    try {
      Claim claim = new Claim(holder.get(), false);
      if (!claim.holder.lock(LOCK_START, LOCK_BYTES, false, LOCK_WAIT)) {
        throw rejection(inode, "another machine is using it");
      }
      Version now = version(inode);
      if (!versions.get(inode).orElse(now).equals(now)) {
        throw rejection(
            inode, "another machine has changed it since this one read it; mount again");
      }
      claims.put(inode, claim);
      return Optional.of(claim);
    } catch (IOException | RuntimeException e) {
      ActiveFile.closeQuietly(holder.get());
      throw e;
    }
  }

  private NfsException rejection(long inode, String reason) {
    String message = "cannot write the SQLite database with inode " + inode + ": " + reason;
    warnings.say(more -> LOG.warn("{}{}", message, more));
    return new NfsException(Status.ACCES, message);
  }

  /** Releases the locks that are lost, and those of idle databases without journal files. */
  void sweep() {
    claims.forEach(
        (inode, claim) -> {
          long used = claim.usedNanos;
          try {
            if (claim.fence.isLost()) {
              release(inode, claim, used, Version.OUTDATED);
            } else if (export.inodes().clock().nanos() - used >= RELEASE_AFTER.toNanos()) {
              releaseIfClosed(inode, claim, used);
            }
          } catch (IOException e) {
            LOG.debug("cannot release inode {}: {}", inode, Failures.describe(e));
          }
        });
  }

  private void releaseIfClosed(long inode, Claim claim, long used) throws IOException {
    Optional<FileStat> file =
        Attempts.get(() -> export.inodes().stat(inode).stat(), Errno.ESTALE, Errno.ENOENT);
    if (file.isEmpty() || file.get().links() == 0) {
      release(inode, claim, used, Version.OUTDATED);
    } else if (!mayHaveJournal(claim)) {
      claim.fence.check(); // The version must be this mount's own.
      release(inode, claim, used, new Version(file.get().size(), file.get().mtime()));
    }
  }

  private boolean mayHaveJournal(Claim claim) throws IOException {
    Names.Entry database = claim.name;
    if (database == null) {
      return claim.inherited;
    }
    for (String suffix : JOURNAL_SUFFIXES) {
      Names.Entry journal = new Names.Entry(database.directory(), database.name() + suffix);
      Optional<FileStat> file =
          Names.fits(journal.name())
              ? Attempts.get(() -> names.find(journal), Errno.ESTALE).orElse(Optional.empty())
              : Optional.empty();
      if (file.isPresent() && file.get().size() > 0) {
        return true;
      }
    }
    return false;
  }

  /** Does nothing if the database was used after {@code usedNanos}. */
  private void release(long inode, Claim claim, long usedNanos, Version version) {
    try (var _ = claiming.hold()) {
      if (claim.users.get() == 0 && claim.usedNanos == usedNanos) {
        versions.put(inode, version);
        claims.remove(inode);
        ActiveFile.closeQuietly(claim.holder);
      }
    }
  }

  void closeAll() {
    claims.values().forEach(claim -> ActiveFile.closeQuietly(claim.holder));
  }
}
