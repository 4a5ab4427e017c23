package io.sandstore.backup;

import io.sandstore.host.internal.LocalFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A directory of this machine as a place of backups. */
public final class BackupDirectory implements BackupPlace {

  /** Nobody writes so long at one: its process was killed. */
  private static final Duration LEFT_AFTER = Duration.ofDays(1);

  private final Path directory;

  public BackupDirectory(Path directory) {
    this.directory = directory;
  }

  @Override
  public NavigableMap<String, Long> list(String folder) throws IOException {
    NavigableMap<String, Long> files = new TreeMap<>();
    if (Files.notExists(directory.resolve(folder))) {
      return files; // the first backup makes it
    }
    try (Stream<Path> all = Files.list(directory.resolve(folder))) {
      for (Path file : (Iterable<Path>) all::iterator) {
        if (!file.toString().endsWith(LocalFiles.UNFINISHED)) {
          try {
            files.put(folder + "/" + file.getFileName(), Files.size(file));
          } catch (NoSuchFileException e) {
            if (Files.isSymbolicLink(file)) {
              throw e; // Any other file was deleted during the listing.
            }
          }
        }
      }
    }
    return files;
  }

  @Override
  public void put(String name, byte[] bytes, int length) throws IOException {
    Path file = directory.resolve(name);
    Path folder = file.resolveSibling(".");
    createDurably(folder.toAbsolutePath());
    removeLeft(folder);
    // Whoever may read it sees every file of the cluster.
    LocalFiles.replace(file, ByteBuffer.wrap(bytes, 0, length), LocalFiles.Access.OWNER);
    LocalFiles.fsyncDirectory(folder);
  }

  /** Creates a directory and its missing parents, and fsyncs the directory entry of each. */
  private static void createDurably(Path folder) throws IOException {
    Path parent = folder.getParent();
    if (parent != null && !Files.isDirectory(folder)) {
      createDurably(parent);
      Files.createDirectories(folder);
      LocalFiles.fsyncDirectory(parent);
    }
  }

  private static void removeLeft(Path folder) throws IOException {
    Instant before = Instant.now().minus(LEFT_AFTER);
    try (DirectoryStream<Path> all =
        Files.newDirectoryStream(folder, "*" + LocalFiles.UNFINISHED)) {
      for (Path file : all) {
        if (Files.getLastModifiedTime(file).toInstant().isBefore(before)) {
          Files.deleteIfExists(file);
        }
      }
    } catch (NoSuchFileException e) {
      // Another backup ended it, or was faster.
    }
  }

  @Override
  public boolean supportsDelete() {
    return true;
  }

  @Override
  public void delete(String name) throws IOException {
    Path file = directory.resolve(name);
    if (Files.deleteIfExists(file)) {
      Path folder = file.resolveSibling(".");
      removeLeft(folder);
      LocalFiles.fsyncDirectory(folder);
    }
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    try (FileChannel in = FileChannel.open(directory.resolve(name), StandardOpenOption.READ)) {
      while (bytes.hasRemaining() && in.read(bytes, offset + bytes.position()) > 0) {
        // Until all is there, or the file ends.
      }
    } catch (NoSuchFileException e) {
      throw new DamagedBackupException(name, "is missing");
    } catch (AccessDeniedException | ClosedByInterruptException e) {
      throw e;
    } catch (IOException e) {
      throw new DamagedBackupException(name, "cannot be read: " + e.getMessage()); // a bad sector
    }
    if (bytes.hasRemaining()) {
      throw new DamagedBackupException(name, "is truncated");
    }
    return bytes.array();
  }
}
