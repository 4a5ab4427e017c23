package io.sandstore.host.jvm;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Failures;
import io.sandstore.host.Logs;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.DiskCalls;
import io.sandstore.host.internal.IoTask;
import io.sandstore.host.internal.SystemError;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.FileStore;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;

/** A directory of the machine's file system. Only the owner can access what it creates. */
public final class FileDisk implements Disk {

  private static final Logger log = Logs.of(FileDisk.class);

  /** In the JDK's jdk.unsupported module, which javac warns of and a runtime may lack. */
  private static final Optional<OpenOption> DIRECT = direct();

  private static final int HEAP_PART_BYTES = 64 << 10;

  private final Path root;
  private final FileStore store;
  private final String id;
  private final DirectReads directReads;
  private final Set<String> madeDirectories = java.util.concurrent.ConcurrentHashMap.newKeySet();

  /** Empty where syncfs is used. */
  private final Optional<UnsyncedFiles> unsynced;

  private Set<OpenOption> access = Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE);

  public FileDisk(Path root) throws IOException {
    this(
        root,
        Native.hasSyncfs() ? Optional.empty() : Optional.of(new UnsyncedFiles(Native::fsync)));
  }

  /** Returns a disk that opens existing files only for reading, as a read-only volume requires. */
  public static Disk readOnly(Path root) throws IOException {
    FileDisk disk = new FileDisk(root);
    disk.access = Set.of(StandardOpenOption.READ);
    return disk;
  }

  FileDisk(Path root, Optional<UnsyncedFiles> unsynced) throws IOException {
    SystemError.load();
    this.unsynced = unsynced;
    PrivateFiles.createDirectory(root);
    this.root = root.toRealPath();
    this.store = Files.getFileStore(this.root);
    this.id = FileSystemId.of(this.root);
    this.directReads = new DirectReads(store, DIRECT);
  }

  private static Optional<OpenOption> direct() {
    try {
      Object[] options = Class.forName("com.sun.nio.file.ExtendedOpenOption").getEnumConstants();
      return Arrays.stream(options)
          .filter(option -> option.toString().equals("DIRECT"))
          .map(OpenOption.class::cast)
          .findFirst();
    } catch (ClassNotFoundException e) {
      return Optional.empty();
    }
  }

  @Override
  public Optional<Path> directory() {
    return Optional.of(root);
  }

  @Override
  public DiskFile open(String path, boolean create) throws IOException {
    return tracked(path, new ChannelFile(channel(path, create), Optional.empty()));
  }

  @Override
  public DiskFile openDirect(String path, boolean create) throws IOException {
    FileChannel cached = channel(path, create);
    try {
      return tracked(path, new ChannelFile(cached, pastTheCache(path)));
    } catch (IOException | RuntimeException e) {
      cached.close();
      throw e;
    }
  }

  /** Returns the failure, as a {@link NoRoomException} if space or descriptors ran out. */
  private static IOException classify(IOException e) {
    return SystemError.isShortage(e) ? new NoRoomException(String.valueOf(e.getMessage()), e) : e;
  }

  private static void change(IoTask change) throws IOException {
    DiskCalls.write(
        () -> {
          change.run();
          return true;
        });
  }

  private interface Transfer {
    int at(ByteBuffer bytes, long position) throws IOException;
  }

  /**
   * Reads or writes a buffer. The JDK copies a heap buffer through a direct one of the same size,
   * which the thread then keeps, so the many I/O threads transfer it in parts.
   */
  private static int inParts(ByteBuffer bytes, long position, Transfer transfer)
      throws IOException {
    if (bytes.isDirect() || !DiskCalls.isIoThread()) {
      return transfer.at(bytes, position);
    }
    int total = 0;
    while (bytes.hasRemaining()) {
      int length = Math.min(bytes.remaining(), HEAP_PART_BYTES);
      int count = transfer.at(bytes.slice(bytes.position(), length), position + total);
      if (count <= 0) {
        return total == 0 ? count : total;
      }
      bytes.position(bytes.position() + count);
      total += count;
    }
    return total;
  }

  private DiskFile tracked(String path, DiskFile file) {
    return unsynced.isEmpty() ? file : unsynced.get().track(root.resolve(path), file);
  }

  private FileChannel channel(String path, boolean create) throws IOException {
    Path file = root.resolve(path);
    try {
      if (!create) {
        return DiskCalls.read(() -> FileChannel.open(file, access));
      }
      makeDirectory(path);
      FileChannel channel = DiskCalls.write(() -> PrivateFiles.open(file));
      if (unsynced.isPresent()) {
        unsynced.get().changed(file);
        unsynced.get().nameChanged(file);
      }
      return channel;
    } catch (IOException e) {
      throw classify(e);
    }
  }

  /** Some file systems cannot, and some want larger blocks. */
  private Optional<FileChannel> pastTheCache(String path) throws IOException {
    try {
      if (DIRECT.isPresent() && DiskFile.BLOCK_BYTES % store.getBlockSize() == 0) {
        Path file = root.resolve(path);
        return Optional.of(FileChannel.open(file, StandardOpenOption.WRITE, DIRECT.get()));
      }
    } catch (FileSystemException | UnsupportedOperationException e) {
      log.info(
          "{}: direct I/O is unavailable, so writes use the page cache: {}",
          path,
          Failures.describe(e));
    }
    return Optional.empty();
  }

  /** A directory that is made must itself be durable in its parent before anything in it is. */
  private void makeDirectory(String path) throws IOException {
    int slash = path.lastIndexOf('/');
    if (slash < 0) {
      return;
    }
    String directory = path.substring(0, slash);
    if (madeDirectories.contains(directory)) {
      return;
    }
    makeDirectory(directory);
    change(() -> PrivateFiles.createDirectory(root.resolve(directory)));
    int parent = directory.lastIndexOf('/');
    forceDirectory(parent < 0 ? "" : directory.substring(0, parent));
    madeDirectories.add(directory);
  }

  @Override
  public DiskFile openUncached(String path) throws IOException {
    return directReads.open(root.resolve(path), open(path, false));
  }

  @Override
  public void willRead(String path, long position, int length) {
    var _ = DiskCalls.read(() -> Native.willNeed(root.resolve(path), position, length));
  }

  @Override
  public void forgetDirectories() {
    madeDirectories.clear();
  }

  @Override
  public void allocate(String path, int bytes) throws IOException {
    channel(path, true).close();
    boolean allocated = false;
    try {
      allocated = DiskCalls.write(() -> Native.allocate(root.resolve(path), bytes));
    } catch (IOException e) {
      delete(path);
      throw e;
    }
    if (!allocated) {
      Disk.super.allocate(path, bytes);
    }
  }

  @Override
  public List<String> list(String directory) throws IOException {
    return DiskCalls.read(() -> names(directory));
  }

  private List<String> names(String directory) throws IOException {
    try (Stream<Path> entries = Files.list(root.resolve(directory))) {
      return entries.map(p -> p.getFileName().toString()).sorted().toList();
    } catch (NoSuchFileException | NotDirectoryException e) {
      return List.of();
    }
  }

  @Override
  public boolean exists(String path) {
    return DiskCalls.read(() -> Files.exists(root.resolve(path)));
  }

  @Override
  public void delete(String path) throws IOException {
    if (unsynced.isPresent()) {
      change(() -> unsynced.get().delete(root.resolve(path), Files::deleteIfExists));
    } else {
      change(() -> Files.deleteIfExists(root.resolve(path)));
    }
  }

  @Override
  public void rename(String from, String to) throws IOException {
    try {
      makeDirectory(to);
      if (unsynced.isPresent()) {
        change(() -> unsynced.get().beforeRename(root.resolve(from)));
      }
      change(
          () -> Files.move(root.resolve(from), root.resolve(to), StandardCopyOption.ATOMIC_MOVE));
      unsynced.ifPresent(files -> files.renamed(root.resolve(from), root.resolve(to)));
    } catch (IOException e) {
      throw classify(e);
    }
  }

  @Override
  public void forceDirectory(String directory) throws IOException {
    try (FileChannel channel = FileChannel.open(root.resolve(directory), StandardOpenOption.READ)) {
      change(() -> channel.force(true));
    }
  }

  /** Without syncfs, this covers only what was written through this object. */
  @Override
  public void forceAll() throws IOException {
    if (unsynced.isEmpty()) {
      change(() -> Native.syncfs(root));
    } else {
      change(unsynced.get()::syncAll);
      forceDirectory(""); // On macOS this is F_FULLFSYNC, which flushes the drive's whole cache.
    }
  }

  @Override
  public long freeBytes() throws IOException {
    return store.getUsableSpace();
  }

  @Override
  public long totalBytes() throws IOException {
    return store.getTotalSpace();
  }

  @Override
  public String id() {
    return id;
  }

  @Override
  public long freeFiles() throws IOException {
    return Native.freeFiles(root);
  }

  @Override
  public long totalFiles() throws IOException {
    return Native.totalFiles(root);
  }

  @Override
  public long usedBytes(String path) throws IOException {
    return TreeSize.of(root.resolve(path));
  }

  @Override
  public boolean sharesSpaceWith(String absolutePath) {
    return FileSystemId.shareSpace(root.toFile(), new File(absolutePath));
  }

  /**
   * @param direct the same file, for whole blocks; what it writes is dropped from the cache that
   *     {@code channel} reads by way of
   */
  record ChannelFile(FileChannel channel, Optional<FileChannel> direct) implements DiskFile {
    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      return DiskCalls.read(() -> inParts(into, position, channel::read));
    }

    @Override
    public long transferTo(long position, long count, WritableByteChannel target)
        throws IOException {
      return DiskCalls.read(() -> channel.transferTo(position, count, target));
    }

    @Override
    public void write(ByteBuffer from, long position) throws IOException {
      FileChannel to = isWhole(from, position) ? direct.orElse(channel) : channel;
      try {
        while (from.hasRemaining()) {
          long at = position;
          position += DiskCalls.write(() -> inParts(from, at, to::write));
        }
      } catch (IOException e) {
        throw classify(e);
      }
    }

    private static boolean isWhole(ByteBuffer from, long position) {
      return from.isDirect()
          && position % BLOCK_BYTES == 0
          && from.remaining() % BLOCK_BYTES == 0
          && from.alignmentOffset(from.position(), BLOCK_BYTES) == 0;
    }

    @Override
    public void force() throws IOException {
      change(() -> channel.force(false));
    }

    @Override
    public long size() throws IOException {
      return channel.size();
    }

    @Override
    public void truncate(long size) throws IOException {
      change(() -> channel.truncate(size));
    }

    @Override
    public void close() throws IOException {
      try (channel) {
        if (direct.isPresent()) {
          direct.get().close();
        }
      }
    }
  }
}
