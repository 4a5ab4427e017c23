package io.sandstore.cli.internal.serve;

import io.sandstore.client.internal.writeback.JournalContents;
import io.sandstore.client.internal.writeback.JournalFile;
import io.sandstore.devcluster.ProcessFile;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.PrivateFiles;
import io.sandstore.host.jvm.StateDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The local directory of one write-back mount. It has the journal, the rescued files, and the path
 * of the mount point. It is deleted once the mount has ended and it holds no data.
 */
final class JournalDirectory implements Closeable {

  private static final String MOUNT_POINT = "mount-point";
  private static final String LOCK = "lock";
  private static final String SUPERVISOR = "supervisor";

  final Path path;
  private @Nullable FileChannel lock;

  JournalDirectory(Path path) {
    this.path = path;
  }

  /** Returns the parent of this user's journal directories. */
  static Path root() {
    return StateDirectory.resolve("writeback");
  }

  /** Returns the directories below a root, oldest first. */
  static List<JournalDirectory> all(Path root) {
    try (Stream<Path> entries = Files.list(root)) {
      return entries
          .filter(entry -> Files.exists(entry.resolve(MOUNT_POINT)))
          .sorted()
          .map(JournalDirectory::new)
          .toList();
    } catch (IOException none) {
      return List.of();
    }
  }

  /** Creates and locks the directory of a new mount. */
  static JournalDirectory create(Path root, Path mountPoint) throws IOException {
    if (root.toFile().getCanonicalFile().toPath().startsWith(mountPoint)) {
      throw new IOException("it would be inside the mount");
    }
    Disk parent = new FileDisk(root);
    String time = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString().replace(":", "");
    JournalDirectory created = new JournalDirectory(Files.createTempDirectory(root, time + "-"));
    try {
      var _ = created.lockFile().lock();
      try (DiskFile file = created.disk().open(MOUNT_POINT, true)) {
        file.write(StandardCharsets.UTF_8.encode(mountPoint.toString()), 0);
        file.force();
      }
      parent.forceDirectory("");
      return created;
    } catch (IOException e) {
      created.deleteIfEmpty();
      throw e;
    }
  }

  Disk disk() throws IOException {
    return new FileDisk(path);
  }

  /** Returns an empty string if the directory has just been deleted. */
  String mountPoint() {
    try {
      return Files.readString(path.resolve(MOUNT_POINT));
    } catch (IOException e) {
      return "";
    }
  }

  /**
   * Reads through the parent, since {@link #disk} would recreate a directory that was just deleted.
   */
  JournalContents contents() throws IOException {
    Disk parent = FileDisk.readOnly(path.resolveSibling(""));
    return new JournalFile(parent, path.getFileName() + "/" + JournalFile.NAME).read();
  }

  /**
   * Returns true if the pending changes wait for space in {@link #rescued}, not for the cluster.
   */
  boolean awaitsRescue() {
    return Files.exists(path.resolve(JournalFile.UNDECIDED));
  }

  Path rescued() {
    return path.resolve(JournalFile.RESCUED);
  }

  private FileChannel lockFile() throws IOException {
    lock = lock == null ? PrivateFiles.open(path.resolve(LOCK)) : lock;
    return lock;
  }

  /** Takes the directory over, unless its mount is still served. */
  boolean tryLock() throws IOException {
    return supervisor().process().isEmpty() && lockFile().tryLock() != null;
  }

  /** Marks the directory as used while the serving process is being restarted. */
  ProcessFile supervisor() {
    return new ProcessFile(path.resolve(SUPERVISOR));
  }

  /** For a supervised process, which must not wait: its killed predecessor may need it to exit. */
  void lockInBackground() throws IOException {
    FileChannel file = lockFile();
    Thread.ofPlatform()
        .daemon()
        .name("lock journal")
        .start(
            () -> {
              try {
                var _ = file.lock();
              } catch (IOException closed) {
                // The mount has ended.
              }
            });
  }

  /** Deletes the journal if nothing is pending, and the directory if nothing is rescued either. */
  void deleteIfEmpty() throws IOException {
    if (!contents().pending().isEmpty()) {
      return;
    }
    Files.deleteIfExists(path.resolve(JournalFile.NAME));
    Files.deleteIfExists(path.resolve(JournalFile.UNDECIDED));
    if (!Files.exists(rescued())) {
      for (String name : List.of(MOUNT_POINT, SUPERVISOR, LOCK)) {
        Files.deleteIfExists(path.resolve(name));
      }
      var _ = path.toFile().delete(); // Finder may have added a file.
    }
  }

  /** Releases the lock. */
  @Override
  public void close() throws IOException {
    if (lock != null) {
      lock.close();
    }
  }
}
