package io.sandstore.host.jvm;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.sandstore.host.DiskFile;
import io.sandstore.host.internal.ScratchDirectory;
import io.sandstore.host.internal.SystemError;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.attribute.BasicFileAttributeView;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/**
 * A local directory that only this process's user can access. Files are opened relative to the
 * directory's descriptor, so renaming or replacing an ancestor cannot redirect them.
 */
public final class PrivateDirectory implements ScratchDirectory {

  private static final int WRITABLE_BY_OTHERS = 0022;
  private static final long LOCK_RETRY_NANOS = 1_000_000;

  private final SecureDirectoryStream<Path> directory;
  private final FileStore store;
  private final FileChannel lockFile;

  private PrivateDirectory(SecureDirectoryStream<Path> directory, FileStore store)
      throws IOException {
    this.directory = directory;
    this.store = store;
    this.lockFile = channel("lock", true);
  }

  /**
   * Opens a subdirectory of {@code parent}, and creates both if they are missing.
   *
   * @throws IllegalArgumentException if either is not a directory, belongs to another user or is
   *     writable by others, or if the path contains another user's symbolic link
   */
  @SuppressWarnings("StreamResourceLeak") // The result owns the stream.
  public static ScratchDirectory open(Path parent, String name) throws IOException {
    SystemError.load();
    int user = Native.userId();
    rejectForeignLinks(parent.toAbsolutePath(), user);
    try {
      PrivateFiles.createDirectory(parent);
    } catch (FileAlreadyExistsException e) {
      throw unsafe(parent, "it is not a directory");
    }
    requirePrivate(parent.toRealPath(), user);
    Path own = parent.toRealPath().resolve(name);
    if (!Files.exists(own, NOFOLLOW_LINKS)) {
      PrivateFiles.createDirectory(own);
    }
    Object checked = requirePrivate(own, user);
    PrivateFiles.restrict(own);
    DirectoryStream<Path> stream = Files.newDirectoryStream(own);
    try {
      if (!(stream instanceof SecureDirectoryStream<Path> secure)) {
        throw new IOException("this system cannot open files relative to a directory");
      }
      var opened = secure.getFileAttributeView(BasicFileAttributeView.class).readAttributes();
      if (!checked.equals(opened.fileKey())) {
        throw unsafe(own, "it was replaced while it was opened");
      }
      return new PrivateDirectory(secure, Files.getFileStore(own));
    } catch (IOException | RuntimeException e) {
      stream.close();
      throw e;
    }
  }

  private static void rejectForeignLinks(Path path, int user) throws IOException {
    for (Path step = path; step != null; step = step.getParent()) {
      if (Files.isSymbolicLink(step)) {
        int owner = (int) Files.getAttribute(step, "unix:uid", NOFOLLOW_LINKS);
        if (owner != user && owner != 0) {
          throw unsafe(path, "the symbolic link %s belongs to uid %d".formatted(step, owner));
        }
      }
    }
  }

  /** Returns the file key of the directory that was checked. */
  private static Object requirePrivate(Path path, int user) throws IOException {
    Map<String, Object> stat =
        Files.readAttributes(path, "unix:isDirectory,uid,mode,fileKey", NOFOLLOW_LINKS);
    if (!Objects.equals(stat.get("isDirectory"), true)) {
      throw unsafe(path, "it is not a directory");
    }
    if (!Objects.equals(stat.get("uid"), user)) {
      throw unsafe(
          path,
          "it belongs to uid %s, not %d; give a new subdirectory of it"
              .formatted(stat.get("uid"), user));
    }
    if (((int) Objects.requireNonNull(stat.get("mode")) & WRITABLE_BY_OTHERS) != 0) {
      throw unsafe(path, "other users can write to it; run chmod go-w, or give a new subdirectory");
    }
    return Objects.requireNonNull(stat.get("fileKey"));
  }

  private static IllegalArgumentException unsafe(Path path, String reason) {
    return new IllegalArgumentException("cannot keep private files in " + path + ": " + reason);
  }

  private FileChannel channel(String name, boolean create) throws IOException {
    Set<OpenOption> options =
        create ? Set.of(READ, WRITE, NOFOLLOW_LINKS, CREATE) : Set.of(READ, WRITE, NOFOLLOW_LINKS);
    return (FileChannel) directory.newByteChannel(Path.of(name), options, PrivateFiles.FILE);
  }

  @Override
  public DiskFile open(String name, boolean create) throws IOException {
    return new FileDisk.ChannelFile(channel(name, create), Optional.empty());
  }

  @Override
  public List<String> list() throws IOException {
    List<String> names = new ArrayList<>();
    try (DirectoryStream<Path> entries = directory.newDirectoryStream(Path.of("."))) {
      entries.forEach(entry -> names.add(entry.getFileName().toString()));
    } catch (DirectoryIteratorException e) {
      throw new IOException(e.getMessage(), e);
    }
    return names;
  }

  @Override
  public void delete(String name) throws IOException {
    try {
      directory.deleteFile(Path.of(name));
    } catch (NoSuchFileException _) {
      // Another process was first.
    }
  }

  @Override
  public Closeable lock() throws IOException {
    while (true) {
      try {
        return lockFile.lock()::release;
      } catch (OverlappingFileLockException _) {
        LockSupport.parkNanos(LOCK_RETRY_NANOS); // The holder is in this JVM.
      }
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
  public void close() throws IOException {
    try (directory) {
      lockFile.close();
    }
  }
}
