package io.sandstore.mount;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.LockFence;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.DirectoryEntries.Entry;
import io.sandstore.mount.internal.files.Owners;
import io.sandstore.mount.internal.files.UnflushedWrites;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/**
 * What the kernel asks of a file system, as calls of a cluster. All is asked on behalf of the
 * process that asks; the cluster says whether it may.
 */
final class Operations implements FuseSession.Handler {

  /** What is not to be done, or told, twice, should another process be asked for it again. */
  private static final Set<Integer> CHANGES =
      Set.of(
          Fuse.SETATTR,
          Fuse.SYMLINK,
          Fuse.MKNOD,
          Fuse.MKDIR,
          Fuse.UNLINK,
          Fuse.RMDIR,
          Fuse.RENAME,
          Fuse.RENAME2,
          Fuse.LINK,
          Fuse.OPEN,
          Fuse.CREATE,
          Fuse.TMPFILE,
          Fuse.WRITE,
          Fuse.FSYNC,
          Fuse.SETXATTR,
          Fuse.REMOVEXATTR,
          Fuse.FALLOCATE,
          Fuse.COPY_FILE_RANGE);

  private static final int STATFS_BLOCK = 4096;
  private static final int NAME_BYTES_MAX = 255;

  private final SandstoreClient client;
  private final Callers callers;
  private final Privileges privileges;
  private final Owners owners;
  private final NodeIds ids;
  private final KernelCache kernel;
  private final InodeCache inodes;
  private final RemovedDirectories removed = new RemovedDirectories();
  private final DirectoryEntries entries;
  private final Durability durability;
  private final FileOperations files;
  private final UnflushedWrites unflushed;
  private final HandleLookups byHandle;
  private final NfsServerCalls nfsServer;
  private final Map<Long, OpenDirectory> directories = new ConcurrentHashMap<>();
  private final ShownPlaces places;

  /** No process before this one had one of these. */
  private final AtomicLong handles = new AtomicLong(System.currentTimeMillis() << 20);

  /**
   * @param places where readers of directories are
   */
  Operations(
      SandstoreClient client,
      FuseMount.Options options,
      Privileges privileges,
      Owners owners,
      Durability.Mode mode,
      NodeIds ids,
      KernelNotifier notifier,
      ShownPlaces places)
      throws IOException {
    this.client = client;
    this.privileges = privileges;
    this.owners = owners;
    this.ids = ids;
    this.places = places;
    this.callers = new Callers(client);
    this.kernel = new KernelCache(client, ids, notifier, privileges, owners);
    this.inodes = kernel.inodes();
    this.entries = new DirectoryEntries(ids, notifier, inodes.clock(), client.parts().handover());
    this.durability = new Durability(client, mode);
    this.files = new FileOperations(client, callers, ids, kernel, durability, options.cache());
    this.unflushed = files.unflushed();
    this.byHandle = new HandleLookups(client, ids, kernel);
    this.nfsServer =
        new NfsServerCalls(callers, inodes, byHandle, files, durability, options.allowOther());
    inodes.setTop(ids.root(), ids.directory().path());
  }

  void start() {
    files.start();
  }

  void flushForSuccessor() throws InterruptedException {
    files.flushForSuccessor();
    try {
      durability.commitNewFiles();
    } catch (IOException e) {
      // The successor reports those that the cluster lacks.
    }
  }

  void closeAll() {
    files.closeAll();
    durability.close();
  }

  @Override
  public ByteBuffer handle(FuseRequest request) throws IOException {
    request.translate(ids);
    try {
      boolean exported = nfsServer.includes(request);
      if (exported) {
        nfsServer.prepare(request);
      } else if (request.opcode() == Fuse.OPEN || request.opcode() == Fuse.OPENDIR) {
        byHandle.requireNotMovedOut(request.node());
      }
      if (request.opcode() == Fuse.OPEN) {
        byHandle.requireNotDeleted(
            request.node(), () -> files.isOpen(request.node()) || callers.holds(request));
      }
      ByteBuffer response =
          CHANGES.contains(request.opcode())
              ? client.asked(request.name(), () -> change(request))
              : carryOut(request);
      if (exported) {
        nfsServer.complete(request, response);
      }
      return response;
    } catch (PosixException e) {
      files.failed(request, e);
      throw e;
    }
  }

  private ByteBuffer change(FuseRequest request) throws IOException {
    return switch (request.opcode()) {
      case Fuse.OPEN, Fuse.WRITE, Fuse.FSYNC ->
          carryOut(request); // Their fences depend on their data.
      default -> files.fences().change(request, null, () -> carryOut(request));
    };
  }

  @Override
  public void answered(FuseRequest request) {
    if (CHANGES.contains(request.opcode())) {
      client.answered(request.name());
    }
  }

  @Override
  public void takeOver(Set<Long> unanswered) throws IOException {
    client.askedAgain(unanswered);
    files.inherit();
  }

  private ByteBuffer carryOut(FuseRequest request) throws IOException {
    return switch (request.opcode()) {
      case Fuse.LOOKUP -> lookup(request);
      case Fuse.GETATTR -> getAttributes(request);
      case Fuse.SETATTR -> setAttributes(request);
      case Fuse.READLINK -> Replies.text(callers.of(request).inode(request.node()).readlink());
      case Fuse.SYMLINK -> inDirectory(request, Operations::symlink);
      case Fuse.MKNOD -> inDirectory(request, this::makeNode);
      case Fuse.MKDIR -> inDirectory(request, this::mkdir);
      case Fuse.LINK -> inDirectory(request, this::link);
      case Fuse.UNLINK -> remove(request, false);
      case Fuse.RMDIR -> remove(request, true);
      case Fuse.RENAME -> rename(request, request.nextNode(), 0);
      case Fuse.RENAME2 -> rename2(request);
      case Fuse.STATFS -> statFileSystem(request);
      case Fuse.OPENDIR -> openDirectory(request);
      case Fuse.READDIR -> readDirectory(request);
      case Fuse.RELEASEDIR -> {
        long handle = request.nextLong();
        directories.remove(handle);
        places.close(handle);
        durability.closeDirectory(handle);
        yield Replies.NOTHING;
      }
      case Fuse.ACCESS -> {
        access(request, request.nextInt());
        yield Replies.NOTHING;
      }
      case Fuse.FSYNCDIR -> syncDirectory(request, request.nextLong());
      case Fuse.SYNCFS -> syncDirectory(request, 0);
      case Fuse.DESTROY -> Replies.NOTHING;
      case Fuse.SETXATTR, Fuse.GETXATTR, Fuse.LISTXATTR, Fuse.REMOVEXATTR ->
          XattrOperations.handle(
              request, callers.of(request).inode(request.node()).xattrs(), privileges);
      case Fuse.IOCTL ->
          throw new KernelException(KernelException.ENOTTY, "ioctl is not supported");
      default -> files.handle(request);
    };
  }

  // --- Names ---

  private interface Named {
    FileStat make(FuseRequest request, SandDirectory directory) throws IOException;
  }

  private ByteBuffer inDirectory(FuseRequest request, Named operation) throws IOException {
    SandDirectory directory = callers.of(request).directory(request.node());
    try {
      FileStat stat = operation.make(request, directory);
      byHandle.reached(stat.inode());
      return Replies.entry(
          ids.node(stat.inode()),
          ids.kernelGeneration(stat.inode()),
          attributes(stat, 0),
          Duration.ZERO);
    } catch (PosixException e) {
      throw withoutDirectory(e);
    }
  }

  /** In a directory that is gone nothing is, as on Linux. */
  static PosixException withoutDirectory(PosixException e) {
    return isRemoved(e) ? new PosixException(Errno.ENOENT, String.valueOf(e.getMessage())) : e;
  }

  /** Returns true if an inode is gone, but not its whole cluster. */
  private static boolean isRemoved(PosixException e) {
    return e.errno() == Errno.ESTALE
        && !LockFence.isLoss(e)
        && !(e.getCause() instanceof PosixException cause && cause.errno() == Errno.MISMATCH);
  }

  private ByteBuffer lookup(FuseRequest request) throws IOException {
    String name = request.nextName();
    if (HandleLookups.isDots(name)) {
      return entry(byHandle.lookUpDots(request, name), _ -> Duration.ZERO);
    }
    Entry entry = new Entry(request.node(), name);
    try {
      Optional<InodeCache.Inode> child = byHandle.descend(request, name);
      InodeCache.Inode found =
          child.isPresent()
              ? child.get()
              : inodes.lookup(callers.of(request), request.node(), name);
      long inode = found.stat().inode();
      if (found.stat().isDirectory()) {
        entries.found(entry, inode, request.pid());
      } else {
        entries.remove(entry);
        files.memory().named(request.node(), name, inode);
      }
      return entry(
          found,
          stat ->
              child.isPresent() ? Duration.ZERO : kernel.nameTimeout(request.node(), name, stat));
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOENT) {
        entries.remove(entry);
      }
      throw withoutDirectory(e);
    }
  }

  private ByteBuffer entry(InodeCache.Inode stored, Function<FileStat, Duration> nameTimeout)
      throws IOException {
    long inode = stored.stat().inode();
    InodeCache.Inode found = unflushed.overLookup(stored);
    found = kernel.pages().lookupExtends(found.stat()) ? stat(inode) : found;
    boolean revivable = found.stat().isDirectory() && inode != ids.root();
    byHandle.reached(inode);
    return Replies.entry(
        ids.node(inode),
        ids.kernelGeneration(inode) + (revivable ? entries.generation(inode) : 0),
        attributes(found.stat(), found.holeBytes()),
        nameTimeout.apply(found.stat()));
  }

  private static FileStat symlink(FuseRequest request, SandDirectory directory) throws IOException {
    String name = request.nextName();
    return directory.symlink(request.nextName(), name);
  }

  private FileStat mkdir(FuseRequest request, SandDirectory directory) throws IOException {
    int mode = request.nextInt();
    String name = request.skip(4).nextName();
    FileStat created = directory.mkdir(name, mode & 07777);
    entries.found(new Entry(request.node(), name), created.inode(), request.pid());
    return created;
  }

  private FileStat makeNode(FuseRequest request, SandDirectory directory) throws IOException {
    int mode = request.nextInt();
    long device = Integer.toUnsignedLong(request.nextInt());
    String name = request.skip(8).nextName();
    FileStat.Type type =
        switch (mode & Fuse.S_IFMT) {
          case Fuse.S_IFREG, 0 -> FileStat.Type.FILE;
          case Fuse.S_IFIFO -> FileStat.Type.FIFO;
          case Fuse.S_IFSOCK -> FileStat.Type.SOCKET;
          case Fuse.S_IFCHR -> FileStat.Type.CHARACTER_DEVICE;
          case Fuse.S_IFBLK -> FileStat.Type.BLOCK_DEVICE;
          default ->
              throw new KernelException(
                  KernelException.EINVAL, "unsupported file mode %o".formatted(mode));
        };
    if (type != FileStat.Type.FILE) {
      return directory.makeNode(name, type, mode & 07777, device);
    }
    Set<OpenFlag> flags = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
    try (SandFile file = directory.open(name, flags, mode & 07777)) {
      return file.statWhenOpened();
    }
  }

  private FileStat link(FuseRequest request, SandDirectory directory) throws IOException {
    long existing = request.nextNode();
    unflushed.flush(existing);
    return callers.of(request).inode(existing).link(directory, request.nextName());
  }

  private ByteBuffer remove(FuseRequest request, boolean isDirectory) throws IOException {
    SandDirectory directory = callers.of(request).directory(request.node());
    String name = request.nextName();
    files.fences().creators().checkRemoval(request, name);
    files.locks().flushLocked(request);
    try {
      if (isDirectory) {
        directory.rmdir(name);
        entries.deleted(new Entry(request.node(), name));
      } else {
        directory.unlink(name);
      }
      return Replies.NOTHING;
    } catch (PosixException e) {
      throw withoutDirectory(e);
    }
  }

  private ByteBuffer rename2(FuseRequest request) throws IOException {
    long directory = request.nextNode();
    int flags = request.nextInt();
    return rename(request.skip(4), directory, flags);
  }

  private ByteBuffer rename(FuseRequest request, long toDirectory, int flags) throws IOException {
    SandstoreClient caller = callers.of(request);
    SandDirectory from = caller.directory(request.node());
    SandDirectory to = caller.directory(toDirectory);
    String name = request.nextName();
    String newName = request.nextName();
    files.fences().creators().checkRemoval(request, name);
    files.locks().flushLocked(request);
    try {
      unflushed.flushEntry(caller, request.node(), name);
      if (flags == Fuse.RENAME_EXCHANGE) {
        unflushed.flushEntry(caller, toDirectory, newName);
      }
      switch (flags) {
        case 0, Fuse.RENAME_NOREPLACE -> from.rename(name, to, newName, flags != 0);
        case Fuse.RENAME_EXCHANGE -> from.exchange(name, to, newName);
        default ->
            throw new KernelException(KernelException.EINVAL, "unsupported rename flags " + flags);
      }
      entries.renamed(
          new Entry(request.node(), name),
          new Entry(toDirectory, newName),
          flags == Fuse.RENAME_EXCHANGE);
      return Replies.NOTHING;
    } catch (PosixException e) {
      throw withoutDirectory(e);
    }
  }

  // --- Attributes ---

  private Replies.Attributes attributes(FileStat stat, long holeBytes) {
    if (stat.isDirectory()) {
      removed.remember(stat);
    }
    Replies.Attributes shown = kernel.attributes(stat, holeBytes);
    // Without a timeout, each cached read first requests the attributes with its handle.
    return files.hasFailedDescriptors(stat.inode())
        ? new Replies.Attributes(shown.stat(), shown.holeBytes(), Duration.ZERO)
        : shown;
  }

  private ByteBuffer getAttributes(FuseRequest request) throws IOException {
    if ((request.nextInt() & Fuse.GETATTR_FH) != 0) {
      files.check(request.skip(4).nextLong());
    }
    long inode = request.node();
    try {
      InodeCache.Inode found = stat(inode);
      return Replies.attributes(attributes(found.stat(), found.holeBytes()));
    } catch (PosixException e) {
      FileStat last = removed.stat(inode).filter(_ -> isRemoved(e)).orElseThrow(() -> e);
      return Replies.attributes(attributes(last, 0));
    }
  }

  private InodeCache.Inode stat(long inode) throws IOException {
    return kernel.pages().stat(inode, unflushed);
  }

  /** Checks the caller's permissions. A removed directory has nothing left to protect. */
  private void access(FuseRequest request, int mask) throws IOException {
    try {
      callers.of(request).inode(request.node()).access(mask);
    } catch (PosixException e) {
      if (!isRemoved(e) || removed.stat(request.node()).isEmpty()) {
        throw e;
      }
    }
  }

  private ByteBuffer setAttributes(FuseRequest request) throws IOException {
    int valid = request.nextInt();
    long handle = request.skip(4).nextLong();
    long size = request.nextLong();
    long atime = request.skip(8).nextLong();
    long mtime = request.nextLong();
    int atimeNanos = request.skip(8).nextInt();
    int mtimeNanos = request.nextInt();
    int mode = request.skip(4).nextInt();
    int uid = request.skip(4).nextInt();
    int gid = request.nextInt();

    AttributeChange change = AttributeChange.NONE;
    if ((valid & Fuse.FATTR_MODE) != 0) {
      change = change.withMode(mode & 07777);
    }
    if ((valid & Fuse.FATTR_UID) != 0) {
      change = change.withUid(owners.uid(uid));
    }
    if ((valid & Fuse.FATTR_GID) != 0) {
      change = change.withGid(owners.gid(gid));
    }
    boolean sized = (valid & Fuse.FATTR_SIZE) != 0;
    boolean atimeNow = (valid & Fuse.FATTR_ATIME_NOW) != 0;
    boolean mtimeNow = (valid & Fuse.FATTR_MTIME_NOW) != 0;
    if (atimeNow && mtimeNow) {
      change = change.withTimesNow();
    } else if (!(sized && mtimeNow)) { // to cut a file dates it
      if ((valid & Fuse.FATTR_ATIME) != 0) {
        change =
            change.withAtime(atimeNow ? Instant.now() : Instant.ofEpochSecond(atime, atimeNanos));
      }
      if ((valid & Fuse.FATTR_MTIME) != 0) {
        change =
            change.withMtime(mtimeNow ? Instant.now() : Instant.ofEpochSecond(mtime, mtimeNanos));
      }
    }
    SandstoreClient caller = callers.of(request);
    if (!sized) {
      FileStat stat = unflushed.setAttributes(caller, request.node(), change);
      if (change.mode().isPresent() || change.uid().isPresent() || change.gid().isPresent()) {
        enforceSearchPermission(stat, request);
      }
      return Replies.attributes(attributes(stat, 0));
    }
    if (size < 0) {
      throw new KernelException(KernelException.EINVAL, "invalid file size " + size);
    }
    boolean hasHandle = (valid & Fuse.FATTR_FH) != 0;
    if (hasHandle) {
      files.check(handle);
    } else if (!callers.isNfsServer(request)
        || stat(request.node()).stat().uid() != request.uid()) {
      // NFS has no descriptors, so an owner may always truncate.
      caller.inode(request.node()).access(SandstoreClient.WRITE);
    }
    files.locks().flushLocked(request);
    FileStat stat =
        hasHandle && change.equals(AttributeChange.NONE)
            ? unflushed.resize(caller, files.get(handle), size)
            : unflushed.resize(caller, request.node(), change, size);
    kernel.pages().truncated(stat.inode(), stat.size());
    return Replies.attributes(attributes(stat, 0));
  }

  /** Unless the kernel checks permissions, it would follow the names that it has cached. */
  private void enforceSearchPermission(FileStat stat, FuseRequest request) throws IOException {
    if (!stat.isDirectory()) {
      return;
    }
    try {
      access(request, SandstoreClient.EXECUTE);
    } catch (PosixException denied) {
      try {
        kernel.awaitNames(directory -> directory == stat.inode(), false);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private FileSystemStats statsAt(FuseRequest request) throws IOException {
    try {
      return new Quotas(callers.of(request)).statfs(request.node());
    } catch (PosixException e) {
      if (e.errno() != Errno.ESTALE && e.errno() != Errno.EACCES) {
        throw e;
      }
      return client.statfs(); // The file is removed, not yet committed, or out of the user's reach.
    }
  }

  private ByteBuffer statFileSystem(FuseRequest request) throws IOException {
    FileSystemStats stats = statsAt(request);
    // A quota may be larger than the space that the cluster has available.
    long unused =
        stats.getQuota()
            ? Math.max(0, stats.getCapacityBytes() - stats.getFileBytes())
            : stats.getAvailableBytes();
    // A total of 0 means that the limit is unknown, as it is with nodes of release 0.2.0.
    long free = stats.getAvailableFiles();
    long total = stats.hasAvailableFiles() ? stats.getFiles() + stats.getDirectories() + free : 0;
    ByteBuffer out = Replies.buffer(80);
    out.putLong(stats.getCapacityBytes() / STATFS_BLOCK)
        .putLong(unused / STATFS_BLOCK)
        .putLong(stats.getAvailableBytes() / STATFS_BLOCK)
        .putLong(total)
        .putLong(free)
        .putInt(STATFS_BLOCK)
        .putInt(NAME_BYTES_MAX)
        .putInt(STATFS_BLOCK);
    return out.position(80).flip();
  }

  /** With write-back, syncing the root stands in for syncfs, which older kernels do not pass on. */
  private ByteBuffer syncDirectory(FuseRequest request, long handle) throws IOException {
    long inode = request.node();
    try {
      if (inode == ids.root() && durability.writesBack()) {
        files.flushAll();
      }
    } finally {
      durability.syncDirectory(callers.of(request), inode, handle);
    }
    files.fences().creators().check(request);
    return Replies.NOTHING;
  }

  // --- Lists ---

  private ByteBuffer openDirectory(FuseRequest request) throws IOException {
    long handle = handles.incrementAndGet();
    Optional<OpenDirectory.Pages> names = byHandle.listingForKernel(request, request.nextInt());
    if (names.isPresent()) {
      directories.put(handle, new OpenDirectory(request.node(), names.get(), handle, places));
      return Replies.opened(handle, 0);
    }
    access(request, SandstoreClient.READ);
    directories.put(handle, opened(request, handle));
    durability.openDirectory(callers.of(request), request.node(), handle);
    return Replies.opened(handle, 0);
  }

  private OpenDirectory opened(FuseRequest request, long handle) {
    long inode = request.node();
    SandstoreClient opener = callers.of(request);
    return new OpenDirectory(inode, after -> list(opener, inode, after), handle, places);
  }

  /** Lists as the caller, which caches its permissions. Having opened it is permission enough. */
  private DirectoryPage list(SandstoreClient opener, long directory, String after)
      throws IOException {
    try {
      return inodes.list(opener, directory, after);
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES) {
        throw e;
      }
      return inodes.list(client, directory, after);
    }
  }

  private ByteBuffer readDirectory(FuseRequest request) throws IOException {
    long handle = request.nextLong();
    long offset = request.nextOffset();
    int bytes = request.nextInt();
    OpenDirectory directory = directories.get(handle);
    if (directory == null) { // the process before this one had it open
      directory = opened(request, handle);
      directory.resume(offset);
      directories.put(handle, directory);
    }
    try {
      return directory.read(offset, bytes);
    } catch (PosixException e) {
      throw withoutDirectory(e);
    }
  }
}
