package io.sandstore.host.jvm;

import static java.util.Objects.requireNonNull;

import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Replaces syncfs(2) where it is missing, by recording the files and directories of a disk that
 * have changed since their last sync. It opens no others: closing a descriptor of the lock file
 * would release the lock. There is one entry for each such file that still exists. Thread-safe.
 */
final class UnsyncedFiles {

  interface Action {
    void run(Path path) throws IOException;
  }

  private final Action sync;

  /** Every change stores a new token, so a sync does not clear a change that raced with it. */
  private final Map<Path, Object> changes = new ConcurrentHashMap<>();

  private final Set<TrackedFile> openFiles = ConcurrentHashMap.newKeySet();

  /** After a failed fsync, another may succeed although the data is lost. */
  private volatile @Nullable IOException failure;

  UnsyncedFiles(Action sync) {
    this.sync = sync;
  }

  DiskFile track(Path path, DiskFile file) {
    TrackedFile tracked = new TrackedFile(path, file);
    openFiles.add(tracked);
    return tracked;
  }

  void changed(Path path) {
    changes.put(path, new Object());
  }

  /** Records that a name was added to or removed from its directory. */
  void nameChanged(Path path) {
    changed(requireNonNull(path.getParent()));
  }

  /** Deletes a file with the given action. */
  void delete(Path path, Action deletion) throws IOException {
    clearAfter(path, deletion);
    openFiles.removeIf(file -> file.path.equals(path));
    nameChanged(path);
  }

  /** A concurrent {@link #syncAll} could miss a file that moves, so it is synced first. */
  void beforeRename(Path from) throws IOException {
    syncIfChanged(from);
  }

  void renamed(Path from, Path to) {
    openFiles.removeIf(file -> file.path.equals(to));
    openFiles.stream().filter(file -> file.path.equals(from)).forEach(file -> file.path = to);
    if (changes.containsKey(from)) {
      changed(to);
    }
    nameChanged(from);
    nameChanged(to);
  }

  /** Sends all changes to the drive. The caller then flushes its cache. */
  void syncAll() throws IOException {
    for (Path path : List.copyOf(changes.keySet())) {
      syncIfChanged(path);
    }
    if (failure != null) {
      throw new IOException("an earlier fsync failed", failure);
    }
  }

  private void syncIfChanged(Path path) throws IOException {
    if (changes.containsKey(path)) {
      clearAfter(path, this::syncIfExists);
    }
  }

  private void syncIfExists(Path path) throws IOException {
    try {
      sync.run(path);
    } catch (NoSuchFileException e) {
      // It was deleted meanwhile.
    } catch (IOException e) {
      failure = e;
      throw e;
    }
  }

  private void clearAfter(Path path, Action action) throws IOException {
    Object token = changes.get(path);
    action.run(path);
    if (token != null) {
      changes.remove(path, token);
    }
  }

  private final class TrackedFile implements DiskFile {
    private final DiskFile file;
    private volatile Path path;

    TrackedFile(Path path, DiskFile file) {
      this.path = path;
      this.file = file;
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      return file.read(into, position);
    }

    @Override
    public long transferTo(long position, long count, WritableByteChannel target)
        throws IOException {
      return file.transferTo(position, count, target);
    }

    @Override
    public void write(ByteBuffer from, long position) throws IOException {
      file.write(from, position);
      changed(path);
    }

    @Override
    public void force() throws IOException {
      if (openFiles.contains(this)) {
        clearAfter(path, _ -> file.force());
      } else {
        file.force(); // Its name may belong to another file by now.
      }
    }

    @Override
    public long size() throws IOException {
      return file.size();
    }

    @Override
    public void truncate(long size) throws IOException {
      file.truncate(size);
      changed(path);
    }

    @Override
    public void close() throws IOException {
      openFiles.remove(this);
      file.close();
    }
  }
}
