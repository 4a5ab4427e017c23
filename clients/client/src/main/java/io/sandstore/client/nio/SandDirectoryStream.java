package io.sandstore.client.nio;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.internal.DirectoryCursor;
import java.io.IOException;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.ClosedDirectoryStreamException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.ProviderMismatchException;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A directory, a page at a time, whatever its name becomes meanwhile. Paths that are relative are
 * looked up in it; dots in them are refused.
 */
@SuppressWarnings("IterableAndIterator") // handed out once
final class SandDirectoryStream implements SecureDirectoryStream<Path>, Iterator<Path> {

  private final SandPath path;
  private final SandDirectory directory;
  private final DirectoryStream.Filter<? super Path> filter;
  private final DirectoryCursor entries;
  private DirectoryPage.@Nullable Entry first;
  private @Nullable Path ahead;
  private boolean taken;
  private volatile boolean closed;

  /**
   * @param path what the directory was called when it was opened
   */
  SandDirectoryStream(
      SandPath path, SandDirectory directory, DirectoryStream.Filter<? super Path> filter)
      throws IOException {
    this.path = path;
    this.directory = directory;
    this.filter = filter;
    this.entries =
        new DirectoryCursor(
            (after, limit) -> {
              path.client(); // Fails if the file system is closed.
              return path.call(() -> directory.readdir(after, limit));
            });
    this.first = entries.next(); // An unreadable directory fails when it is opened.
  }

  // --- Names ---

  @Override
  public Iterator<Path> iterator() {
    if (taken || closed) {
      throw new IllegalStateException("the directory stream's iterator was already obtained");
    }
    taken = true;
    return this;
  }

  @Override
  public boolean hasNext() {
    try {
      while (ahead == null && !closed) {
        DirectoryPage.Entry entry = first == null ? entries.next() : first;
        first = null;
        if (entry == null) {
          break;
        }
        Path candidate = path.resolve(new SandPath(path.sand(), entry.name()));
        ahead = filter.accept(candidate) ? candidate : null;
      }
    } catch (IOException e) {
      throw new DirectoryIteratorException(e);
    }
    return ahead != null;
  }

  @Override
  public Path next() {
    Path found = hasNext() ? ahead : null;
    ahead = null;
    if (found == null) {
      throw new NoSuchElementException();
    }
    return found;
  }

  @Override
  public void close() {
    closed = true;
  }

  // --- What is in it ---

  private Place place(Path inside) {
    path.client(); // Fails if the file system is closed.
    if (closed) {
      throw new ClosedDirectoryStreamException();
    }
    return new Place(directory, SandPath.cast(inside).toString());
  }

  private SandPath called(Path inside) {
    return (SandPath) path.resolve(inside);
  }

  @Override
  public SecureDirectoryStream<Path> newDirectoryStream(Path inside, LinkOption... options)
      throws IOException {
    Place place = place(inside);
    boolean noFollow = !ProviderOperations.follow(options);
    SandDirectory opened =
        called(inside)
            .call(() -> path.sand().access().openDirectory(directory, place.path(), noFollow));
    return new SandDirectoryStream(called(inside), opened, any -> true);
  }

  @Override
  public SeekableByteChannel newByteChannel(
      Path inside, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    Place place = place(inside);
    return ProviderOperations.open(called(inside), () -> place, options, attributes);
  }

  @Override
  public void deleteFile(Path inside) throws IOException {
    Place place = place(inside);
    called(inside).run(() -> directory.unlink(place.path()));
  }

  @Override
  public void deleteDirectory(Path inside) throws IOException {
    Place place = place(inside);
    called(inside).run(() -> directory.rmdir(place.path()));
  }

  /** As rename(2): atomic, and what is there is replaced. */
  @Override
  public void move(Path source, SecureDirectoryStream<Path> targetDirectory, Path target)
      throws IOException {
    if (!(targetDirectory instanceof SandDirectoryStream other)) {
      throw new ProviderMismatchException("not a Sand Store directory stream");
    }
    Place from = place(source);
    Place to = other.place(target);
    if (!path.sand().sameCluster(other.path.sand())) {
      throw new FileSystemException(
          source.toString(), target.toString(), "EXDEV: cannot move across clusters");
    }
    called(source).run(() -> directory.rename(from.path(), other.directory, to.path(), false));
  }

  @Override
  public <V extends FileAttributeView> @Nullable V getFileAttributeView(Class<V> type) {
    return ProviderOperations.view(path, () -> place(path.empty()), type);
  }

  @Override
  public <V extends FileAttributeView> @Nullable V getFileAttributeView(
      Path inside, Class<V> type, LinkOption... options) {
    return ProviderOperations.view(called(inside), () -> place(inside), type, options);
  }
}
