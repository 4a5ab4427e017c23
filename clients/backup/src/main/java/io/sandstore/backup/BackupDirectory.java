package io.sandstore.backup;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A directory of this machine as a place of backups. */
public final class BackupDirectory implements BackupPlace {

  /** What a file's name ends with until it is whole. */
  private static final String UNFINISHED = ".unfinished";

  /** Nobody writes so long at one: its process was killed. */
  private static final Duration LEFT_AFTER = Duration.ofDays(1);

  /** Whoever may read it sees every file of the cluster. */
  private static final Set<PosixFilePermission> OWNERS =
      PosixFilePermissions.fromString("rw-------");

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
        if (!file.toString().endsWith(UNFINISHED)) {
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
    Path beside = file.resolveSibling(file.getFileName() + UNFINISHED);
    try {
      try (FileChannel out =
          FileChannel.open(
              beside,
              Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
              PosixFilePermissions.asFileAttribute(OWNERS))) {
        ByteBuffer rest = ByteBuffer.wrap(bytes, 0, length);
        while (rest.hasRemaining()) {
          out.write(rest);
        }
        out.force(true);
      }
      Files.move(beside, file, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(beside); // there is no room, for instance
    }
    fsync(folder);
  }

  /** Creates a directory and its missing parents, and fsyncs the directory entry of each. */
  private static void createDurably(Path folder) throws IOException {
    Path parent = folder.getParent();
    if (parent != null && !Files.isDirectory(folder)) {
      createDurably(parent);
      Files.createDirectories(folder);
      fsync(parent);
    }
  }

  private static void fsync(Path folder) throws IOException {
    try (FileChannel names = FileChannel.open(folder, StandardOpenOption.READ)) {
      names.force(true);
    }
  }

  private static void removeLeft(Path folder) throws IOException {
    Instant before = Instant.now().minus(LEFT_AFTER);
    try (DirectoryStream<Path> all = Files.newDirectoryStream(folder, "*" + UNFINISHED)) {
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
      fsync(folder);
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
