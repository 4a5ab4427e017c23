package io.sandstore.client.nio;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.host.internal.IoCall;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.ClosedFileSystemException;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.WatchService;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.spi.FileSystemProvider;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/** A cluster as a file system of java.nio.file, with a client of its own. */
final class SandFileSystem extends FileSystem {

  /** The state that is valid for only one cluster. */
  record Connection(
      SandstoreClient client, ProviderOperations.ClientAccess access, ChannelLocks locks) {}

  private final ProviderOperations operations;
  private final String authority;
  private final ClusterTracker<Connection> cluster;
  private final Set<Closeable> closeWithThis = ConcurrentHashMap.newKeySet();
  private volatile boolean open = true;

  SandFileSystem(
      ProviderOperations operations,
      String authority,
      SandstoreClient client,
      Function<SandstoreClient, ProviderOperations.ClientAccess> accessFactory) {
    this.operations = operations;
    this.authority = authority;
    Function<SandstoreClient, Connection> connect =
        next -> new Connection(next, accessFactory.apply(next), new ChannelLocks());
    this.cluster = new ClusterTracker<>(client, connect.apply(client), connect::apply);
  }

  String authority() {
    return authority;
  }

  /**
   * @throws ClosedFileSystemException if this file system was closed
   */
  SandstoreClient client() {
    if (!open) {
      throw new ClosedFileSystemException();
    }
    return connection().client;
  }

  Connection connection() {
    return cluster.latest();
  }

  /** Runs an action, in the new cluster if the old one was replaced. */
  <T> T call(IoCall<T> action) throws IOException {
    return cluster.call(_ -> action.run());
  }

  /**
   * True if both are of one cluster, as far as its nodes have said so, whatever their addresses.
   */
  boolean sameCluster(SandFileSystem other) {
    String id = connection().access.clusterId();
    return this == other || (!id.isEmpty() && id.equals(other.connection().access.clusterId()));
  }

  /**
   * @throws ClosedFileSystemException if this file system was closed
   */
  ProviderOperations.ClientAccess access() {
    client();
    return connection().access;
  }

  /** What ends with this file system, unless it is closed before. */
  <T extends Closeable> T opened(T inUse) {
    closeWithThis.add(inUse);
    return inUse;
  }

  void closed(Closeable was) {
    closeWithThis.remove(was);
  }

  @Override
  public FileSystemProvider provider() {
    return operations.provider();
  }

  @Override
  public void close() throws IOException {
    synchronized (closeWithThis) {
      if (!open) {
        return;
      }
      open = false;
    }
    operations.forget(this);
    IOException failure = null;
    for (Closeable inUse : List.copyOf(closeWithThis)) {
      try {
        inUse.close();
      } catch (IOException e) {
        failure = e;
      }
    }
    cluster.close();
    connection().client.close();
    if (failure != null) {
      throw failure;
    }
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public boolean isReadOnly() {
    return false;
  }

  @Override
  public String getSeparator() {
    return "/";
  }

  @Override
  public Iterable<Path> getRootDirectories() {
    return List.of(new SandPath(this, "/"));
  }

  @Override
  public Iterable<FileStore> getFileStores() {
    return List.of(new SandFileStore(this));
  }

  @Override
  public Set<String> supportedFileAttributeViews() {
    return NamedAttributes.VIEWS;
  }

  @Override
  public Path getPath(String first, String... more) {
    StringBuilder path = new StringBuilder(first);
    for (String part : more) {
      if (!part.isEmpty()) {
        path.append(path.isEmpty() ? "" : "/").append(part);
      }
    }
    return new SandPath(this, path.toString());
  }

  /**
   * Globs and regular expressions mean here what they mean on the default file system, whose
   * matchers look at a path's text alone.
   */
  @Override
  public PathMatcher getPathMatcher(String syntaxAndPattern) {
    return FileSystems.getDefault().getPathMatcher(syntaxAndPattern);
  }

  @Override
  public UserPrincipalLookupService getUserPrincipalLookupService() {
    return new Principals.Lookup();
  }

  @Override
  public WatchService newWatchService() {
    client(); // which a closed file system refuses
    return opened(new SandWatchService(this));
  }
}
