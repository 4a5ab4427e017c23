package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.host.internal.SystemError;
import io.sandstore.wire.Change;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Reads files of this machine. */
final class LocalSource implements CopySource {
  @Override
  public Optional<FileStat> find(String path, boolean followLink) throws IOException {
    try {
      return Optional.of(LocalWalk.stat(path(path), followLink));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  @Override
  public boolean isLocal() {
    return true;
  }

  @Override
  public boolean isOpenToEveryone(String text) {
    try {
      Path real = path(text).toRealPath();
      int needed = 044;
      for (Path each = real; each != null; each = each.getParent(), needed = 011) {
        if ((LocalWalk.statAsSource(each, true).mode() & needed) != needed) {
          return false;
        }
      }
      return true;
    } catch (IOException _) {
      return false; // The copy reports it.
    }
  }

  static Path path(String text) throws NotCopiedException {
    try {
      return Path.of(text);
    } catch (InvalidPathException e) {
      throw new NotCopiedException(
          text, "file name cannot be encoded in this locale; use a UTF-8 locale (LC_ALL=C.UTF-8)");
    }
  }

  @Override
  public Entries list(String path, FileStat top, Scan scan) {
    return new LocalWalk(Path.of(path), top, scan);
  }

  @Override
  public Reader open(String path) throws IOException {
    FileStat version = LocalWalk.statAsSource(path(path), true);
    FileChannel file = FileChannel.open(path(path));
    return new Reader() {
      @Override
      public int read(ByteBuffer into, long offset) throws IOException {
        try {
          return file.read(into, offset);
        } catch (IOException e) {
          throw SystemError.EIO.caused(e) ? new FileSystemException(path, null, e.getMessage()) : e;
        }
      }

      @Override
      public FileStat version() {
        return version;
      }

      @Override
      public Change change() throws IOException {
        return find(path, true)
            .filter(now -> now.inode() == version.inode() && now.size() <= version.size())
            .map(now -> PartialFiles.sameVersion(now, version) ? Change.NONE : Change.OVERWRITTEN)
            .orElse(Change.UNKNOWN);
      }

      @Override
      public void close() throws IOException {
        file.close();
      }
    };
  }

  @Override
  public List<Optional<byte[]>> read(List<SmallFile> files) {
    return files.stream().map(LocalSource::read).toList();
  }

  /** Returns false if a source has vanished or changed its permissions since it was listed. */
  static boolean hasListedMode(CopyStep file) {
    try {
      Path path = Path.of(file.from());
      int mode = (int) Files.getAttribute(path, "unix:mode");
      return LocalAcl.modeWithout(path, mode & 07777) == file.stat().mode();
    } catch (IOException e) {
      return false;
    }
  }

  /** In a JVM that has just started, a stream costs much less than a channel. */
  private static Optional<byte[]> read(SmallFile file) {
    try (InputStream in = new FileInputStream(file.path())) {
      byte[] bytes = new byte[file.size()];
      boolean whole = in.readNBytes(bytes, 0, bytes.length) == bytes.length && in.read() < 0;
      return whole ? Optional.of(bytes) : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
