package io.sandstore.client;

import io.sandstore.client.internal.io.ReadPieces;
import io.sandstore.client.nio.ProviderOperations;
import io.sandstore.host.Host;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.FileChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.AccessMode;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.spi.FileSystemProvider;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import org.jspecify.annotations.Nullable;

/**
 * Gives java.nio.file programs access to a cluster through URIs of the form {@code
 * sand://host:port/path}, or {@code sand://host:port,host:port/path} with several seed nodes. A
 * file system opens automatically when its address is first used.
 */
public final class SandFileSystemProvider extends FileSystemProvider {

  static final String SCHEME = ProviderOperations.SCHEME;

  private final ProviderOperations operations = new ProviderOperations(this, Access::new);

  @Override
  public String getScheme() {
    return SCHEME;
  }

  /**
   * Opens a file system.
   *
   * @param env {@code "as"} is the identity to act for ({@link SandstoreClient#as}): an {@link
   *     Identity}, or a string for {@link Identity#parse}. Without it, no permissions are checked.
   * @throws IllegalArgumentException if {@code "as"} has any other value
   */
  @Override
  public FileSystem newFileSystem(URI uri, Map<String, ?> env) {
    return operations.newFileSystem(uri, env);
  }

  @Override
  public FileSystem getFileSystem(URI uri) {
    return operations.getFileSystem(uri);
  }

  @Override
  public Path getPath(URI uri) {
    return operations.getPath(uri);
  }

  @Override
  public SeekableByteChannel newByteChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    return operations.newByteChannel(path, options, attributes);
  }

  @Override
  public FileChannel newFileChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    return operations.newFileChannel(path, options, attributes);
  }

  @Override
  public AsynchronousFileChannel newAsynchronousFileChannel(
      Path path,
      Set<? extends OpenOption> options,
      @Nullable ExecutorService executor,
      FileAttribute<?>... attributes)
      throws IOException {
    return operations.newAsynchronousFileChannel(path, options, executor, attributes);
  }

  /**
   * Returns a stream whose {@code flush} and {@code close} make all written data durable and
   * visible, like {@link SandFile#fsync}. Each flush waits for an fsync on a majority of disks, a
   * millisecond or more, and adds an extent to the file, so flushing every line is slow.
   */
  @Override
  public OutputStream newOutputStream(Path path, OpenOption... options) throws IOException {
    return operations.newOutputStream(path, options);
  }

  @Override
  public void createDirectory(Path path, FileAttribute<?>... attributes) throws IOException {
    operations.createDirectory(path, attributes);
  }

  @Override
  public void createSymbolicLink(Path link, Path target, FileAttribute<?>... attributes)
      throws IOException {
    operations.createSymbolicLink(link, target, attributes);
  }

  /** Creates a hard link. If {@code existing} is a symbolic link, it is not followed. */
  @Override
  public void createLink(Path link, Path existing) throws IOException {
    operations.createLink(link, existing);
  }

  @Override
  public Path readSymbolicLink(Path link) throws IOException {
    return operations.readSymbolicLink(link);
  }

  @Override
  public void delete(Path path) throws IOException {
    operations.delete(path);
  }

  @Override
  public DirectoryStream<Path> newDirectoryStream(
      Path directory, DirectoryStream.Filter<? super Path> filter) throws IOException {
    return operations.newDirectoryStream(directory, filter);
  }

  @Override
  public void copy(Path source, Path target, CopyOption... options) throws IOException {
    operations.copy(source, target, options);
  }

  @Override
  public void move(Path source, Path target, CopyOption... options) throws IOException {
    operations.move(source, target, options);
  }

  @Override
  public boolean isSameFile(Path one, Path other) throws IOException {
    return operations.isSameFile(one, other);
  }

  @Override
  public boolean isHidden(Path path) {
    return operations.isHidden(path);
  }

  @Override
  public FileStore getFileStore(Path path) {
    return operations.getFileStore(path);
  }

  /**
   * Checks the permissions of the file system's identity. Without an identity, all access to an
   * existing file is allowed, except that execution needs an execute bit, as for root on Linux.
   */
  @Override
  public void checkAccess(Path path, AccessMode... modes) throws IOException {
    operations.checkAccess(path, modes);
  }

  @Override
  public <V extends FileAttributeView> @Nullable V getFileAttributeView(
      Path path, Class<V> type, LinkOption... options) {
    return operations.getFileAttributeView(path, type, options);
  }

  @Override
  public <A extends BasicFileAttributes> A readAttributes(
      Path path, Class<A> type, LinkOption... options) throws IOException {
    return operations.readAttributes(path, type, options);
  }

  @Override
  public Map<String, Object> readAttributes(Path path, String wanted, LinkOption... options)
      throws IOException {
    return operations.readAttributes(path, wanted, options);
  }

  @Override
  public void setAttribute(
      Path path, String attribute, @Nullable Object value, LinkOption... options)
      throws IOException {
    operations.setAttribute(path, attribute, value, options);
  }

  /** Gives the provider's implementation the package-private parts of a client that it needs. */
  private static final class Access implements ProviderOperations.ClientAccess {
    private final SandstoreClient client;
    private final ReadPieces smallReadCache;

    Access(SandstoreClient client) {
      this.client = client;
      this.smallReadCache = new ReadPieces(client.cluster);
    }

    @Override
    public Host host() {
      return client.host;
    }

    @Override
    public String clusterId() {
      return client.clusterId();
    }

    @Override
    public void cacheSmallReads(SandFile file) {
      file.useSmallReadCache(smallReadCache);
    }

    @Override
    public SandDirectory openDirectory(SandDirectory parent, String path, boolean noFollow)
        throws IOException {
      return client.directory(client.metadata().lookupDirectory(parent.operand(path), noFollow));
    }
  }
}
