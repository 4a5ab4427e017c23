package io.sandstore.mount;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.LockHolder;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.mount.internal.files.OpenFiles;
import io.sandstore.mount.internal.files.UnflushedWrites;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** What the kernel asks of open files: to open them, their bytes, their locks. */
final class FileOperations {

  /** Reports the open files to the record of the kernel's pages. */
  private final class PageUsers implements OpenFiles.Listener {
    @Override
    public void opened(SandFile file) {
      kernel.pages().opened(file.statWhenOpened(), usesPageCache(file));
    }

    @Override
    public void closed(SandFile file) {
      kernel.pages().closed(file.inode(), usesPageCache(file));
    }
  }

  private final SandstoreClient client;
  private final Callers callers;
  private final NodeIds ids;
  private final KernelCache kernel;
  private final Durability durability;
  private final boolean cachesWriters;
  private final OpenFiles files;
  private final RangeLocks ranges;
  private final UnflushedWrites unflushed;

  FileOperations(
      SandstoreClient client,
      Callers callers,
      NodeIds ids,
      KernelCache kernel,
      Durability durability,
      boolean cachesWriters) {
    this.client = client;
    this.callers = callers;
    this.ids = ids;
    this.kernel = kernel;
    this.durability = durability;
    this.cachesWriters = cachesWriters;
    this.files = new OpenFiles(new PageUsers());
    this.ranges = new RangeLocks(client);
    this.unflushed = new UnflushedWrites(files, kernel.inodes(), durability.writesBack());
  }

  void start() {
    files.start();
  }

  /** Goes on with what programs had open when the process before this one ended. */
  void inherit() throws IOException {
    Map<Long, OpenFile> opened = new HashMap<>();
    List<SandFile> others = new ArrayList<>();
    for (SandFile file : client.inherited()) {
      if (file.markedKind() == OpenFile.OPENED) {
        kernel.inodes().cacheSmallReads(file);
        OpenFile open = new OpenFile(file, null, this::openAgain);
        opened.put(files.add(open), open);
        kernel.pages().inherited(file.inode());
      } else if (RangeLocks.isHolder(file)) {
        ranges.inherit(file);
      } else {
        others.add(file);
      }
    }
    for (SandFile file : others) {
      OpenFile open = OpenFile.isOther(file) ? opened.get(file.markedValue()) : null;
      if (open == null) {
        file.close(); // the kernel never heard of it
      } else {
        open.inheritOther(file);
      }
    }
  }

  void closeAll() {
    ranges.closeAll();
    files.closeAll();
  }

  UnflushedWrites unflushed() {
    return unflushed;
  }

  void flushAll() throws IOException {
    files.flushAll();
  }

  void flushForSuccessor() throws InterruptedException {
    files.flushForSuccessor();
  }

  void checkLocks(long handle) throws IOException {
    files.get(handle).file().checkLocks();
  }

  ByteBuffer handle(FuseRequest request) throws IOException {
    return switch (request.opcode()) {
      case Fuse.OPEN -> open(request);
      case Fuse.CREATE -> create(request);
      case Fuse.TMPFILE -> createUnnamed(request);
      case Fuse.READ -> read(request);
      case Fuse.WRITE -> write(request);
      case Fuse.FLUSH -> flush(request);
      case Fuse.FSYNC -> {
        OpenFile file = files.get(request.nextLong());
        files.sync(file);
        durability.sync(file);
        yield Replies.NOTHING;
      }
      case Fuse.RELEASE -> {
        long handle = request.nextLong();
        try {
          files.close(handle);
        } finally {
          ranges.releaseOpenFile(handle);
        }
        yield Replies.NOTHING;
      }
      case Fuse.FALLOCATE -> allocate(request);
      case Fuse.LSEEK -> seek(request);
      case Fuse.COPY_FILE_RANGE -> copyRange(request);
      case Fuse.GETLK -> getLock(request);
      case Fuse.SETLK -> setLock(request, false);
      case Fuse.SETLKW -> setLock(request, true);
      default ->
          throw new KernelException(
              KernelException.ENOSYS, "unsupported operation " + request.opcode());
    };
  }

  // --- Opening ---

  private static Set<OpenFlag> access(int flags) {
    Set<OpenFlag> access =
        switch (flags & Fuse.O_ACCMODE) {
          case Fuse.O_WRONLY -> EnumSet.of(OpenFlag.O_WRONLY);
          case Fuse.O_RDWR -> EnumSet.of(OpenFlag.O_RDWR);
          default -> EnumSet.of(OpenFlag.O_RDONLY);
        };
    if ((flags & Fuse.O_APPEND) != 0) {
      access.add(OpenFlag.O_APPEND);
    }
    return access;
  }

  private ByteBuffer open(FuseRequest request) throws IOException {
    int flags = request.nextInt();
    SandstoreClient caller = callers.of(request);
    Set<OpenFlag> how = access(flags);
    boolean truncates = (flags & Fuse.O_TRUNC) != 0;
    if (truncates) {
      files.settle(request.node(), null);
    }
    if (truncates && how.contains(OpenFlag.O_RDONLY)) {
      caller.inode(request.node()).access(SandstoreClient.WRITE);
    }
    SandFile file;
    if ((flags & Fuse.FMODE_EXEC) != 0) {
      caller.inode(request.node()).access(SandstoreClient.EXECUTE);
      file = client.open(request.node(), how); // to be run, not to be read by the program's user
    } else {
      if (truncates && !how.contains(OpenFlag.O_RDONLY)) {
        how.add(OpenFlag.O_TRUNC);
      }
      file = caller.open(request.node(), how);
      if (truncates && how.contains(OpenFlag.O_RDONLY)) {
        client.inode(request.node()).setattr(AttributeChange.NONE, 0);
      }
    }
    long handle = opened(file, request);
    if (truncates) {
      kernel.pages().truncated(file.inode(), 0);
    }
    if (truncates || !usesPageCache(file)) {
      return Replies.opened(handle, flagsOf(file));
    }
    try {
      long size = file.statWhenOpened().size();
      kernel.pages().validate(file.inode(), size, unflushed, () -> release(request));
    } catch (IOException e) {
      files.close(handle);
      throw e;
    }
    return Replies.opened(handle, Fuse.FOPEN_KEEP_CACHE);
  }

  private long opened(SandFile file, FuseRequest request) throws IOException {
    if (request.isResent()) {
      files.closeOpenedBy(request.name());
    }
    file.mark(OpenFile.OPENED, request.name());
    kernel.inodes().cacheSmallReads(file);
    return files.add(new OpenFile(file, callers.of(request), this::openAgain));
  }

  private SandFile openAgain(SandFile file, boolean append) throws IOException {
    Set<OpenFlag> how = EnumSet.of(OpenFlag.O_WRONLY);
    if (append) {
      how.add(OpenFlag.O_APPEND);
    }
    return client.open(file.inode(), how);
  }

  /** The kernel does not know where an append lands, so it must not cache one. */
  private boolean usesPageCache(SandFile file) {
    return !file.appends() && (cachesWriters || !file.isWritable());
  }

  /** With these flags the kernel drops the pages that it has. */
  private int flagsOf(SandFile file) {
    return usesPageCache(file) ? 0 : Fuse.FOPEN_DIRECT_IO | Fuse.FOPEN_PARALLEL_DIRECT_WRITES;
  }

  private ByteBuffer create(FuseRequest request) throws IOException {
    int flags = request.nextInt();
    int mode = request.nextInt();
    String name = request.skip(8).nextName();
    Set<OpenFlag> how = access(flags);
    how.add(OpenFlag.O_CREAT);
    how.add(OpenFlag.O_NOFOLLOW);
    if ((flags & Fuse.O_EXCL) != 0) {
      how.add(OpenFlag.O_EXCL);
    }
    if ((flags & Fuse.O_TRUNC) != 0 && !how.contains(OpenFlag.O_RDONLY)) {
      how.add(OpenFlag.O_TRUNC);
    }
    SandDirectory directory = callers.of(request).directory(request.node());
    try {
      return created(directory.open(name, how, mode & 07777), request);
    } catch (PosixException e) {
      throw Operations.withoutDirectory(e);
    }
  }

  private ByteBuffer createUnnamed(FuseRequest request) throws IOException {
    int mode = request.skip(4).nextInt();
    SandDirectory directory = callers.of(request).directory(request.node());
    return created(directory.createUnnamed(mode & 07777), request);
  }

  private ByteBuffer created(SandFile file, FuseRequest request) throws IOException {
    long handle = opened(file, request);
    if (file.statWhenOpened().uid() == request.uid()) {
      unflushed.created(callers.of(request), file.statWhenOpened());
    }
    Replies.Attributes attributes = kernel.attributes(file.statWhenOpened(), 0);
    ByteBuffer entry = Replies.entry(ids.node(file.inode()), attributes, Duration.ZERO);
    return Replies.created(entry, handle, flagsOf(file));
  }

  // --- Bytes ---

  private ByteBuffer read(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long offset = request.nextOffset();
    int size = request.nextInt();
    boolean direct = (request.nextInt() & Fuse.READ_LOCKOWNER) != 0;
    long process = request.nextLong();
    ranges.check(file.inode(), process);
    if (!direct) {
      kernel.pages().filled(file.inode());
    }
    ByteBuffer room = request.room(size);
    long fileSize = unflushed.read(file, room, offset);
    int count = room.position();
    if (direct) { // Afterwards, so that a mapping is at least as new as what was read.
      kernel.pages().validate(file.inode(), fileSize, unflushed, () -> request.moveResponse(count));
    }
    return request.room(count);
  }

  private ByteBuffer write(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long offset = request.nextOffset();
    int size = request.nextInt();
    int writeFlags = request.nextInt();
    long process = request.nextLong();
    int flags = request.nextInt();
    ByteBuffer data = request.skip(4).next(size);
    if ((writeFlags & Fuse.WRITE_LOCKOWNER) != 0) {
      ranges.check(file.inode(), process);
    }
    boolean append = (flags & Fuse.O_APPEND) != 0;
    boolean direct = (writeFlags & Fuse.WRITE_CACHE) == 0 && !usesPageCache(file.file());
    if (!direct) {
      kernel.pages().filled(file.inode());
    }
    boolean flushes = (flags & Fuse.O_DSYNC) != 0;
    boolean completed = request.isResent() && file.file().markedValue() == request.name();
    if (!completed) {
      unflushed.write(file, data, offset, append, flushes, request.name());
    }
    kernel.pages().extended(file.inode(), offset + size);
    if (flushes) {
      file.flush();
      durability.sync(file);
    }
    if (direct) {
      kernel.pages().writtenDirectly(file.inode(), () -> releaseWrite(request, file, append));
    }
    return Replies.count(size);
  }

  /**
   * Unlike other writes, an append must not be repeated, so it is flushed and recorded in its open
   * file. The kernel sends a file's appends one at a time.
   */
  private void releaseWrite(FuseRequest request, OpenFile file, boolean append) {
    if (append) {
      files.settle(file.inode(), null);
      file.file().mark(OpenFile.OPENED, request.name());
    }
    release(request);
  }

  /**
   * Releases a request's buffer and its handover record before it waits for the kernel, which may
   * be waiting for requests that need both. A successor process will carry the request out again.
   */
  private void release(FuseRequest request) {
    request.releaseBuffer();
    client.answered(request.name());
  }

  /** A program closes the file, or one of its copies of it. */
  private ByteBuffer flush(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long process = request.skip(8).nextLong();
    try {
      if (file.needsFlush()) {
        file.flush();
      }
      file.tellLoss(false);
    } finally {
      ranges.release(file.inode(), process);
    }
    return Replies.NOTHING;
  }

  private ByteBuffer allocate(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long offset = request.nextOffset();
    long length = request.nextOffset();
    int mode = request.nextInt();
    boolean keepSize = (mode & Fuse.FALLOC_KEEP_SIZE) != 0;
    files.settle(file.inode(), file);
    SandFile target = file.afterOther();
    switch (mode & ~Fuse.FALLOC_KEEP_SIZE) {
      case 0 -> target.allocate(offset, length, keepSize);
      case Fuse.FALLOC_PUNCH_HOLE -> target.punchHole(offset, length);
      case Fuse.FALLOC_ZERO_RANGE -> target.zeroRange(offset, length, keepSize);
      default ->
          throw new KernelException(
              KernelException.EOPNOTSUPP, "unsupported fallocate mode " + mode);
    }
    kernel.pages().extended(file.inode(), keepSize ? 0 : offset + length);
    return Replies.NOTHING;
  }

  private ByteBuffer seek(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long offset = request.nextLong();
    int whence = request.nextInt();
    files.settle(file.inode(), file);
    return Replies.number(
        switch (whence) {
          case Fuse.SEEK_DATA -> file.afterOther().seekData(offset);
          case Fuse.SEEK_HOLE -> file.afterOther().seekHole(offset);
          default ->
              throw new KernelException(
                  KernelException.EINVAL, "unsupported lseek whence " + whence);
        });
  }

  private ByteBuffer copyRange(FuseRequest request) throws IOException {
    OpenFile from = files.get(request.nextLong());
    long fromOffset = request.nextOffset();
    request.nextNode(); // Rejects a target of an earlier cluster, whose handle may be in use again.
    OpenFile to = files.get(request.nextLong());
    long toOffset = request.nextOffset();
    long length = request.nextOffset();
    files.settle(from.inode(), null);
    files.settle(to.inode(), null);
    // The answer's number has 32 bits.
    long most = Math.min(length, Integer.MAX_VALUE & -4096);
    long copied = to.file().copyFrom(from.file(), fromOffset, toOffset, most);
    kernel.pages().extended(to.inode(), toOffset + copied);
    return Replies.count((int) copied);
  }

  // --- Locks ---

  private ByteBuffer setLock(FuseRequest request, boolean wait) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long process = request.nextLong();
    long start = request.nextOffset();
    long last = request.nextOffset();
    int type = request.nextInt();
    boolean whole = (request.skip(4).nextInt() & Fuse.LK_FLOCK) != 0;
    if (type == Fuse.LOCK_NONE) {
      files.settle(file.inode(), null);
      if (whole) {
        file.file().funlock();
      } else {
        ranges.unlock(file.inode(), process, start, last);
      }
      return Replies.NOTHING;
    }
    boolean shared = type == Fuse.LOCK_READ;
    boolean locked =
        whole ? file.flock(shared, wait) : ranges.lock(file, process, start, last, shared, wait);
    if (!locked) {
      throw new KernelException(KernelException.EAGAIN, "locked by another owner");
    }
    return Replies.NOTHING;
  }

  private ByteBuffer getLock(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long process = request.nextLong();
    long start = request.nextOffset();
    long last = request.nextOffset();
    int type = request.nextInt();
    Optional<LockHolder> holder =
        ranges.inTheWay(file, process, start, last, type == Fuse.LOCK_READ);
    ByteBuffer out = Replies.buffer(24);
    if (holder.isEmpty()) {
      out.putLong(start).putLong(last).putInt(Fuse.LOCK_NONE).putInt(0);
    } else {
      LockHolder lock = holder.get();
      long end = lock.length() == 0 ? Long.MAX_VALUE : lock.start() + lock.length() - 1;
      int held = lock.shared() ? Fuse.LOCK_READ : Fuse.LOCK_WRITE;
      out.putLong(lock.start()).putLong(end).putInt(held).putInt(0); // whose it is nobody knows
    }
    return out.flip();
  }
}
