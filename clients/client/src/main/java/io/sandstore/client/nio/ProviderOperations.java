package io.sandstore.client.nio;

import static io.sandstore.client.nio.NioErrors.translate;
import static io.sandstore.client.nio.SandPath.cast;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.AccessMode;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.FileSystemAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemNotFoundException;
import java.nio.file.LinkOption;
import java.nio.file.NotLinkException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.FileOwnerAttributeView;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.nio.file.spi.FileSystemProvider;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Implements the operations of {@link FileSystemProvider}, which documents them, and tracks the
 * open file systems. Thread-safe.
 *
 * <p>This class is public only so that the provider in the parent package can extend it. It is not
 * supported API.
 */
public class ProviderOperations extends FileSystemProvider {

  /** The URI scheme. */
  public static final String SCHEME = "sand";

  private static final String AS = "as";

  static final Map<Class<?>, String> VIEW_NAMES =
      Map.of(
          BasicFileAttributeView.class, "basic",
          PosixFileAttributeView.class, "posix",
          FileOwnerAttributeView.class, "owner",
          UserDefinedFileAttributeView.class, "user");

  /** The operations of one client that a file system needs and the client's public API lacks. */
  public interface ClientAccess {
    Host host();

    /** Returns the cluster ID, or "" if no node has reported it yet. */
    String clusterId();

    /** Serves the file's small reads from a cache that all files of this client share. */
    void cacheSmallReads(SandFile file);

    /** Like {@link SandDirectory#openDirectory}, but can follow a final symbolic link. */
    SandDirectory openDirectory(SandDirectory parent, String path, boolean noFollow)
        throws IOException;
  }

  private final @Nullable FileSystemProvider provider;
  private final Function<SandstoreClient, ClientAccess> accessFactory;
  private final Map<String, SandFileSystem> open = new ConcurrentHashMap<>();

  /**
   * @param provider the value of {@link FileSystem#provider} for its file systems, or null for this
   * @param accessFactory called once for each client of a file system
   */
  public ProviderOperations(
      @Nullable FileSystemProvider provider,
      Function<SandstoreClient, ClientAccess> accessFactory) {
    this.provider = provider;
    this.accessFactory = accessFactory;
  }

  FileSystemProvider provider() {
    return provider == null ? this : provider;
  }

  @Override
  public String getScheme() {
    return SCHEME;
  }

  // --- File systems ---

  private static String authority(URI uri) {
    String authority = uri.getAuthority();
    if (!SCHEME.equals(uri.getScheme()) || authority == null) {
      throw new IllegalArgumentException("invalid URI " + uri + ": expected sand://host:port/path");
    }
    if (uri.getRawQuery() != null || uri.getRawFragment() != null) {
      throw new IllegalArgumentException(
          "invalid URI " + uri + ": it must not have a query or a fragment");
    }
    return authority;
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
    String authority = authority(uri);
    @Nullable Identity as = identity(env.get(AS));
    SandFileSystem[] created = new SandFileSystem[1];
    open.computeIfAbsent(authority, address -> created[0] = create(address, as));
    if (created[0] == null) {
      throw new FileSystemAlreadyExistsException(authority);
    }
    return created[0];
  }

  private static @Nullable Identity identity(@Nullable Object as) {
    return switch (as) {
      case null -> null;
      case Identity identity -> identity;
      case String text -> Identity.parse(text);
      default ->
          throw new IllegalArgumentException(
              "option \"as\" must be an Identity or a string like UID:GID, not " + as);
    };
  }

  private SandFileSystem create(String authority, @Nullable Identity as) {
    SandstoreClient connected = SandstoreClient.connect(authority);
    SandstoreClient client = as == null ? connected : connected.as(as);
    return new SandFileSystem(this, authority, client, accessFactory);
  }

  @Override
  public FileSystem getFileSystem(URI uri) {
    SandFileSystem found = open.get(authority(uri));
    if (found == null) {
      throw new FileSystemNotFoundException(uri.toString());
    }
    return found;
  }

  void forget(SandFileSystem fileSystem) {
    open.remove(fileSystem.authority(), fileSystem);
  }

  @Override
  public Path getPath(URI uri) {
    SandFileSystem fileSystem =
        open.computeIfAbsent(authority(uri), address -> create(address, null));
    String path = uri.getPath();
    return new SandPath(fileSystem, path == null || path.isEmpty() ? "/" : path);
  }

  // --- Files ---

  @Override
  public SeekableByteChannel newByteChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    return newFileChannel(path, options, attributes);
  }

  @Override
  public FileChannel newFileChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    return open(path, options, attributes);
  }

  private static SandFileChannel open(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    SandPath sand = cast(path);
    return open(sand, sand::place, options, attributes);
  }

  static SandFileChannel open(
      SandPath sand,
      Place.Finder at,
      Set<? extends OpenOption> options,
      FileAttribute<?>... attributes)
      throws IOException {
    checkOptions(options);
    int mode = mode(attributes, DefaultMode.FILE);
    boolean append = options.contains(StandardOpenOption.APPEND);
    boolean write = append || options.contains(StandardOpenOption.WRITE);
    boolean read = options.contains(StandardOpenOption.READ) || !write;
    Set<OpenFlag> flags =
        EnumSet.of(!write ? OpenFlag.O_RDONLY : read ? OpenFlag.O_RDWR : OpenFlag.O_WRONLY);
    if (append) {
      flags.add(OpenFlag.O_APPEND);
    }
    if (write && options.contains(StandardOpenOption.CREATE_NEW)) {
      flags.addAll(EnumSet.of(OpenFlag.O_CREAT, OpenFlag.O_EXCL));
    } else if (write && options.contains(StandardOpenOption.CREATE)) {
      flags.add(OpenFlag.O_CREAT);
    }
    if (write && options.contains(StandardOpenOption.TRUNCATE_EXISTING)) {
      flags.add(OpenFlag.O_TRUNC);
    }
    boolean sync =
        options.contains(StandardOpenOption.SYNC) || options.contains(StandardOpenOption.DSYNC);
    if (options.contains(LinkOption.NOFOLLOW_LINKS)) {
      flags.add(OpenFlag.O_NOFOLLOW);
    }
    Opened opened = sand.call(() -> open(sand.sand(), at, flags, mode));
    opened.connection.access().cacheSmallReads(opened.file);
    SandFileChannel channel =
        new SandFileChannel(
            opened.file, opened.connection.locks(), read, sync, sand.sand()::closed);
    sand.sand().opened(channel);
    if (options.contains(StandardOpenOption.DELETE_ON_CLOSE)) {
      try {
        // The channel stays readable and writable until it is closed.
        sand.run(() -> opened.place.directory().unlink(opened.place.path()));
      } catch (IOException e) {
        channel.close();
        throw e;
      }
    }
    return channel;
  }

  private record Opened(SandFileSystem.Connection connection, Place place, SandFile file) {}

  private static Opened open(SandFileSystem system, Place.Finder at, Set<OpenFlag> flags, int mode)
      throws IOException {
    SandFileSystem.Connection connection = system.connection();
    Place place = at.find();
    if (connection != system.connection()) { // The file must not use another cluster's cache.
      throw new PosixException(Errno.ESTALE, "the cluster was replaced");
    }
    return new Opened(connection, place, open(place, flags, mode));
  }

  /**
   * Opens a file, or a directory for reading. As on Linux, reading a directory fails but forcing it
   * succeeds. Programs force a directory to make its entries durable, which here they already are.
   */
  private static SandFile open(Place place, Set<OpenFlag> flags, int mode) throws IOException {
    try {
      return place.directory().open(place.path(), flags, mode);
    } catch (PosixException e) {
      if (e.errno() != Errno.EISDIR || !flags.contains(OpenFlag.O_RDONLY)) {
        throw e;
      }
      Set<OpenFlag> directory = EnumSet.copyOf(flags);
      directory.add(OpenFlag.O_DIRECTORY);
      return place.directory().open(place.path(), directory, mode);
    }
  }

  @Override
  public AsynchronousFileChannel newAsynchronousFileChannel(
      Path path,
      Set<? extends OpenOption> options,
      @Nullable ExecutorService executor,
      FileAttribute<?>... attributes)
      throws IOException {
    if (options.contains(StandardOpenOption.APPEND)) {
      throw new UnsupportedOperationException("APPEND not allowed");
    }
    SandFileChannel channel = open(path, options, attributes);
    return new SandAsynchronousChannel(
        channel, executor == null ? Thread::startVirtualThread : executor);
  }

  /**
   * Returns a stream whose {@code flush} and {@code close} make all written data durable and
   * visible, like {@link SandFile#fsync}. Each flush waits for an fsync on a majority of disks, a
   * millisecond or more, and adds an extent to the file, so flushing every line is slow.
   */
  @Override
  public OutputStream newOutputStream(Path path, OpenOption... options) throws IOException {
    Set<OpenOption> all = new HashSet<>(List.of(options));
    if (all.contains(StandardOpenOption.READ)) {
      throw new IllegalArgumentException("READ not allowed");
    }
    if (all.isEmpty()) {
      all.add(StandardOpenOption.CREATE);
      all.add(StandardOpenOption.TRUNCATE_EXISTING);
    }
    all.add(StandardOpenOption.WRITE);
    FileChannel channel = open(path, all);
    OutputStream stream = Channels.newOutputStream(channel);
    return new FilterOutputStream(stream) {
      @Override
      public void write(byte[] bytes, int from, int count) throws IOException {
        stream.write(bytes, from, count); // The inherited method writes byte by byte.
      }

      @Override
      public void flush() throws IOException {
        channel.force(true);
      }

      @Override
      public void close() throws IOException {
        stream.close(); // This makes the data durable.
      }
    };
  }

  /** Rejects the same options as the default file system, with the same messages. */
  private static void checkOptions(Set<? extends OpenOption> options) {
    for (OpenOption option : options) {
      if (!(option instanceof StandardOpenOption) && option != LinkOption.NOFOLLOW_LINKS) {
        throw new UnsupportedOperationException(
            "unsupported option " + Objects.requireNonNull(option, "option"));
      }
    }
    if (options.contains(StandardOpenOption.APPEND)) {
      if (options.contains(StandardOpenOption.READ)) {
        throw new IllegalArgumentException("READ + APPEND not allowed");
      }
      if (options.contains(StandardOpenOption.TRUNCATE_EXISTING)) {
        throw new IllegalArgumentException("APPEND + TRUNCATE_EXISTING not allowed");
      }
    }
  }

  @SuppressWarnings("unchecked")
  private static int mode(FileAttribute<?>[] attributes, int standard) {
    int mode = standard;
    for (FileAttribute<?> attribute : attributes) {
      if (!attribute.name().equals("posix:permissions")) {
        throw new UnsupportedOperationException(
            "'" + attribute.name() + "' not supported as initial attribute");
      }
      mode = SandAttributes.mode((Set<PosixFilePermission>) attribute.value());
    }
    return mode;
  }

  @Override
  public void createDirectory(Path path, FileAttribute<?>... attributes) throws IOException {
    SandPath sand = cast(path);
    int mode = mode(attributes, DefaultMode.DIRECTORY);
    sand.run(() -> sand.client().mkdir(sand.inCluster(), mode));
  }

  @Override
  public void createSymbolicLink(Path link, Path target, FileAttribute<?>... attributes)
      throws IOException {
    SandPath sand = cast(link);
    String text = cast(target).toString();
    if (attributes.length > 0) {
      throw new UnsupportedOperationException(
          "Initial file attributes not supported when creating symbolic link");
    }
    sand.run(() -> sand.client().symlink(text, sand.inCluster()));
  }

  /** Creates a hard link. If {@code existing} is a symbolic link, it is not followed. */
  @Override
  public void createLink(Path link, Path existing) throws IOException {
    SandPath name = cast(link);
    SandPath sand = cast(existing);
    if (!sand.sand().sameCluster(name.sand())) {
      throw new FileSystemException(
          link.toString(), existing.toString(), "EXDEV: cannot link across clusters");
    }
    IoTask create = () -> sand.client().link(sand.inCluster(), name.inCluster());
    try {
      sand.sand().call(create.asCall());
    } catch (PosixException e) {
      boolean taken = e.errno() == Errno.EEXIST;
      throw translate(name.toString(), taken ? null : sand.toString(), e);
    }
  }

  @Override
  public Path readSymbolicLink(Path link) throws IOException {
    SandPath sand = cast(link);
    return new SandPath(sand.sand(), target(sand));
  }

  /** Returns the target of a symbolic link exactly as it was created. */
  static String target(SandPath link) throws IOException {
    try {
      return link.sand().call(() -> link.client().readlink(link.inCluster()));
    } catch (PosixException e) {
      if (e.errno() == Errno.EINVAL) {
        throw new NotLinkException(link.toString());
      }
      throw translate(link.toString(), e);
    }
  }

  @Override
  public void delete(Path path) throws IOException {
    delete(cast(path));
  }

  static void delete(SandPath path) throws IOException {
    if (path.endsInDots()) {
      throw new FileSystemException(
          path.toString(), null, "cannot delete a path that ends in '.' or '..'");
    }
    path.run(
        () -> {
          String inCluster = path.inCluster();
          if (!Attempts.run(() -> path.client().unlink(inCluster), Errno.EISDIR)) {
            path.client().rmdir(inCluster);
          }
        });
  }

  @Override
  public DirectoryStream<Path> newDirectoryStream(
      Path directory, DirectoryStream.Filter<? super Path> filter) throws IOException {
    SandPath sand = cast(directory);
    SandDirectory opened = sand.call(() -> sand.client().openDirectory(sand.inCluster()));
    return new SandDirectoryStream(sand, opened, filter);
  }

  @Override
  public void copy(Path source, Path target, CopyOption... options) throws IOException {
    Transfer.copy(cast(source), cast(target), options);
  }

  @Override
  public void move(Path source, Path target, CopyOption... options) throws IOException {
    Transfer.move(cast(source), cast(target), options);
  }

  @Override
  public boolean isSameFile(Path one, Path other) throws IOException {
    if (one.equals(other)) {
      return true;
    }
    if (!(other instanceof SandPath p)) {
      return false;
    }
    SandPath sand = cast(one);
    SandAttributes ours = attributes(sand, true);
    SandAttributes theirs = attributes(p, true);
    return sand.sand().sameCluster(p.sand()) && ours.fileKey().equals(theirs.fileKey());
  }

  @Override
  public boolean isHidden(Path path) {
    Path name = path.getFileName();
    return name != null && name.toString().startsWith(".");
  }

  @Override
  public FileStore getFileStore(Path path) {
    return new SandFileStore(cast(path).sand());
  }

  /**
   * Checks the permissions of the file system's identity. Without an identity, all access to an
   * existing file is allowed, except that execution needs an execute bit, as for root on Linux.
   */
  @Override
  public void checkAccess(Path path, AccessMode... modes) throws IOException {
    SandPath sand = cast(path);
    if (modes.length > 0) {
      int mask = mask(modes);
      sand.run(() -> sand.client().access(sand.inCluster(), mask));
    }
    SandAttributes attributes = attributes(sand, true);
    boolean executable = attributes.isDirectory() || (attributes.stat().mode() & 0111) != 0;
    if (!executable && List.of(modes).contains(AccessMode.EXECUTE)) {
      throw new AccessDeniedException(path.toString());
    }
  }

  private static int mask(AccessMode[] modes) {
    int mask = 0;
    for (AccessMode mode : modes) {
      mask |=
          switch (mode) {
            case READ -> SandstoreClient.READ;
            case WRITE -> SandstoreClient.WRITE;
            case EXECUTE -> SandstoreClient.EXECUTE;
          };
    }
    return mask;
  }

  // --- Attributes ---

  static SandAttributes attributes(SandPath path, boolean follow) throws IOException {
    return path.call(() -> new SandAttributes(path.place().stat(follow)));
  }

  static boolean follow(LinkOption[] options) {
    return !Arrays.asList(options).contains(LinkOption.NOFOLLOW_LINKS);
  }

  @Override
  public <V extends FileAttributeView> @Nullable V getFileAttributeView(
      Path path, Class<V> type, LinkOption... options) {
    SandPath sand = cast(path);
    return view(sand, sand::place, type, options);
  }

  /** Returns an attribute view, or null if the type is not supported. */
  static <V extends FileAttributeView> @Nullable V view(
      SandPath called, Place.Finder at, Class<V> type, LinkOption... options) {
    String name = VIEW_NAMES.get(type);
    if (name == null) {
      return null;
    }
    var view = new SandAttributes.View(name, called, at, follow(options));
    return type.cast(name.equals("user") ? new UserAttributes(view) : view);
  }

  private static SandAttributes.View unixView(Path path, LinkOption... options) {
    SandPath sand = cast(path);
    return new SandAttributes.View("unix", sand, sand::place, follow(options));
  }

  @Override
  public <A extends BasicFileAttributes> A readAttributes(
      Path path, Class<A> type, LinkOption... options) throws IOException {
    if (type != BasicFileAttributes.class && type != PosixFileAttributes.class) {
      throw new UnsupportedOperationException("unsupported attribute type " + type);
    }
    return type.cast(attributes(cast(path), follow(options)));
  }

  @Override
  public Map<String, Object> readAttributes(Path path, String wanted, LinkOption... options)
      throws IOException {
    return NamedAttributes.read(wanted, unixView(path, options));
  }

  @Override
  public void setAttribute(
      Path path, String attribute, @Nullable Object value, LinkOption... options)
      throws IOException {
    NamedAttributes.set(attribute, value, unixView(path, options));
  }
}
