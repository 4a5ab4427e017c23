package io.sandstore.mount;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.mount.internal.files.OpenFiles;
import io.sandstore.mount.internal.files.UnflushedWrites;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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

  private static final Set<Errno> LOSSES =
      EnumSet.of(Errno.EIO, Errno.ESTALE, Errno.ENOSPC, Errno.EDQUOT);

  /** With write-back, the copy of a file up to this size shares no blocks. */
  private static final int LOCAL_COPY_BYTES_MAX = 128 << 10;

  /** Nor does a new file's copy up to this size, whose bytes fit into the commit of its create. */
  private static final int INLINE_COPY_BYTES_MAX = 32 << 10;

  /** Requests that start with a handle. */
  private static final Set<Integer> ON_DESCRIPTOR =
      Set.of(
          Fuse.READ, Fuse.FSYNC, Fuse.FALLOCATE, Fuse.GETLK, Fuse.SETLK, Fuse.SETLKW, Fuse.WRITE);

  private final SandstoreClient client;
  private final Callers callers;
  private final NodeIds ids;
  private final KernelCache kernel;
  private final Durability durability;
  private final boolean cachesWriters;
  private final OpenFiles files;
  private final ProcessFences fences;
  private final SharedMemory memory;
  private final LockOperations locks;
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
    this.fences = new ProcessFences(client, durability.creates());
    this.memory = new SharedMemory(callers, kernel.inodes(), files);
    this.unflushed =
        new UnflushedWrites(
            files, kernel.inodes(), durability.writesBack(), durability::isUnfinished);
    this.locks = new LockOperations(client, files, fences, memory, kernel.pages(), unflushed);
    client.failHandlesTogether();
  }

  void start() {
    files.start();
  }

  /** Goes on with what programs had open when the process before this one ended. */
  void inherit() throws IOException {
    kernel.pages().takenOver();
    Map<Long, OpenFile> opened = new HashMap<>();
    List<SandFile> others = new ArrayList<>();
    for (SandFile file : locks.inherit(client.inherited())) {
      if (file.markedKind() == OpenFile.OPENED) {
        kernel.inodes().cacheSmallReads(file);
        OpenFile open = new OpenFile(file, null, this::openAgain);
        opened.put(files.add(open), open);
        kernel.pages().inherited(file.inode());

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
    files.closeAll();
    locks.closeAll();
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

  ProcessFences fences() {
    return fences;
  }

  LockOperations locks() {
    return locks;
  }

  SharedMemory memory() {
    return memory;
  }

  /** Fails if the file has lost a lock or data since it was opened with this handle. */
  void check(long handle) throws IOException {
    files.get(handle).file().checkLocks();
  }

  OpenFile get(long handle) throws IOException {
    return files.get(handle);
  }

  boolean isOpen(long inode) {
    return !files.of(inode).isEmpty();
  }

  boolean hasFailedDescriptors(long inode) {
    return files.of(inode).stream().anyMatch(OpenFile::hasFailed);
  }

  /** Records that a request has failed. Programs often ignore the errors of close, or get none. */
  void failed(FuseRequest request, PosixException error) throws IOException {
    boolean heard =
        request.opcode() != Fuse.FLUSH
            && request.opcode() != Fuse.RELEASE
            && !(request.opcode() == Fuse.WRITE && request.transfersPages());
    if (heard && LOSSES.contains(error.errno())) {
      // The kernel repeats a call by path after ESTALE, so the program does not see that error.
      fences.failed(
          request,
          ON_DESCRIPTOR.contains(request.opcode())
              && files.get(request.rewind().nextLong()).hasFailed());
      files.lossReported(request.node());
    }
  }

  ByteBuffer handle(FuseRequest request) throws IOException {
    return switch (request.opcode()) {
      case Fuse.OPEN -> {
        int flags = request.nextInt();
        yield (flags & Fuse.O_TRUNC) == 0
            ? open(request, flags)
            : fences.change(request, null, () -> open(request, flags));
      }
      case Fuse.CREATE -> create(request);
      case Fuse.TMPFILE -> createUnnamed(request);
      case Fuse.READ -> read(request);
      case Fuse.WRITE -> write(request);
      case Fuse.FLUSH -> flush(request);
      case Fuse.FSYNC -> {
        OpenFile file = files.get(request.nextLong());
        memory.checkWrite(file.inode());
        files.sync(file);
        durability.sync(file);
        fences.creators().check(request);
        yield Replies.NOTHING;
      }
      case Fuse.RELEASE -> {
        locks.release(request.nextLong());
        yield Replies.NOTHING;
      }
      case Fuse.FALLOCATE -> allocate(request);
      case Fuse.LSEEK -> seek(request);
      case Fuse.COPY_FILE_RANGE -> copyRange(request);
      case Fuse.GETLK -> locks.get(request);
      case Fuse.SETLK -> locks.set(request, false);
      case Fuse.SETLKW -> locks.set(request, true);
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

  private ByteBuffer open(FuseRequest request, int flags) throws IOException {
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
      file = callers.open(request, how);
      if (truncates && how.contains(OpenFlag.O_RDONLY)) {
        client.inode(request.node()).setattr(AttributeChange.NONE, 0);
      }
    }
    long handle = files.add(opened(file, request));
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

  private OpenFile opened(SandFile file, FuseRequest request) throws IOException {
    if (request.isResent()) {
      files.closeOpenedBy(request.name());
    }
    file.mark(OpenFile.OPENED, request.name());
    kernel.inodes().cacheSmallReads(file);
    OpenFile open = new OpenFile(file, callers.of(request), this::openAgain);
    open.setProcess(fences.processOf(request));
    return open;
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
      OpenFile file =
          fences
              .creators()
              .create(
                  request, name, () -> opened(directory.open(name, how, mode & 07777), request));
      memory.named(request.node(), name, file.inode());
      return created(file, request);
    } catch (PosixException e) {
      throw Operations.withoutDirectory(e);
    }
  }

  private ByteBuffer createUnnamed(FuseRequest request) throws IOException {
    int mode = request.skip(4).nextInt();
    SandDirectory directory = callers.of(request).directory(request.node());
    return created(opened(directory.createUnnamed(mode & 07777), request), request);
  }

  private ByteBuffer created(OpenFile open, FuseRequest request) {
    long handle = files.add(open);
    SandFile file = open.file();
    Replies.Attributes attributes = kernel.attributes(file.statWhenOpened(), 0);
    if (attributes.stat().uid() == request.uid()) {
      unflushed.created(callers.of(request), file.statWhenOpened());
    }
    ByteBuffer entry =
        Replies.entry(
            ids.node(file.inode()), ids.kernelGeneration(file.inode()), attributes, Duration.ZERO);
    return Replies.created(entry, handle, flagsOf(file));
  }

  // --- Bytes ---

  private ByteBuffer read(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long offset = request.nextOffset();
    int size = request.nextInt();
    boolean direct = (request.nextInt() & Fuse.READ_LOCKOWNER) != 0;
    if (direct) {
      fences.check(request);
    } else {
      kernel.pages().filled(file.inode());
    }
    ByteBuffer room = request.room(size);
    long fileSize =
        !direct && memory.isReserved(file.inode())
            ? readSharedMemory(file, room, offset)
            : unflushed.read(file, room, offset);
    int count = room.position();
    if (direct) { // Afterwards, so that a mapping is at least as new as what was read.
      kernel.pages().validate(file.inode(), fileSize, unflushed, () -> request.moveResponse(count));
    }
    return request.room(count);
  }

  /**
   * A failed page fault would kill the program. Its next lock or write reports the loss instead.
   */
  private long readSharedMemory(OpenFile file, ByteBuffer into, long offset) throws IOException {
    try {
      return unflushed.read(file, into, offset);
    } catch (PosixException e) {
      if (!file.hasFailed()) {
        throw e;
      }
      try (SandFile fresh = file.file().duplicate()) {
        return unflushed.read(new OpenFile(fresh, null, this::openAgain), into.rewind(), offset);
      }
    }
  }

  private ByteBuffer write(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long offset = request.nextOffset();
    int size = request.nextInt();
    int writeFlags = request.nextInt();
    int flags = request.skip(8).nextInt();
    ByteBuffer data = request.skip(4).next(size);
    boolean append = (flags & Fuse.O_APPEND) != 0;
    boolean direct = (writeFlags & Fuse.WRITE_CACHE) == 0 && !usesPageCache(file.file());
    if (!direct) {
      kernel.pages().filled(file.inode());
    }
    boolean syncs = (flags & Fuse.O_DSYNC) != 0;
    boolean flushes = syncs || memory.completesTransaction(file.inode(), data);
    boolean completed = request.isResent() && file.file().markedValue() == request.name();
    if ((writeFlags & Fuse.WRITE_CACHE) != 0) {
      writePages(file, data, offset);
    } else if (!completed) {
      memory.checkWrite(file.inode());
      locks.orderWrite(request, file);
      fences.change(
          request,
          file,
          () -> {
            unflushed.write(file, data, offset, append, flushes, request.name());
            return size;
          });
    }
    kernel.pages().extended(file.inode(), offset + size);
    if (flushes) {
      file.flush();
    }
    if (syncs) {
      durability.sync(file);
    }
    if (direct) {
      kernel.pages().writtenDirectly(file.inode(), () -> releaseWrite(request, file, append));
    }
    return Replies.count(size);
  }

  /** The kernel sends dirty pages through any handle that maps the file, whoever changed them. */
  private void writePages(OpenFile file, ByteBuffer data, long offset) throws IOException {
    file.setMapped(client);
    if (files.of(file.inode()).stream().anyMatch(open -> open.isMapped() && open.hasFailed())) {
      throw new KernelException(KernelException.EIO, "a failed descriptor still maps the file");
    }
    files.settle(file.inode(), file);
    if (memory.isReserved(file.inode())) {
      file.writePages(data, offset); // The reservation fences them.
      // The kernel may drop these pages now, so they are buffered only while the cluster may be
      // down.
      if (kernel.inodes().leased(file.inode(), Duration.ZERO).isPresent()) {
        file.flush();
      }
    } else {
      fences.writePages(
          file,
          () -> {
            file.writePages(data, offset);
            return file;
          });
    }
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
      if (file.needsFlush() || durability.isUnfinished(file.inode())) {
        file.flush();
      }
      if (file.file().isWritable()) { // A reader need not wait for the files of others.
        durability.commitNewFiles();
      }
      file.tellLoss(false);
    } finally {
      fences.creators().closedBy(fences.processOf(request), file);
      locks.descriptorClosed(file, process);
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
    int localMax = durability.writesBack() ? LOCAL_COPY_BYTES_MAX : INLINE_COPY_BYTES_MAX;
    if ((durability.writesBack() || durability.isUnfinished(to.inode()))
        && kernel.inodes().stat(from.inode()).stat().size() <= localMax) {
      // The kernel then reads and writes the bytes, which waits for no commit.
      throw new KernelException(KernelException.EOPNOTSUPP, "small files are copied locally");
    }
    files.settle(to.inode(), null);
    // The answer's number has 32 bits.
    long most = Math.min(length, Integer.MAX_VALUE & -4096);
    long copied = to.file().copyFrom(from.file(), fromOffset, toOffset, most);
    kernel.pages().extended(to.inode(), toOffset + copied);
    return Replies.count((int) copied);
  }
}
