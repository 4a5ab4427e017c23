package io.sandstore.trees.copy;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.READ;

import io.sandstore.client.FileStat;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds and removes the partial files of interrupted downloads. A file lock shows that a large one
 * is still being written. It only saves work: a download that loses its file starts it again.
 */
final class LocalPartials {
  private static final int LISTED_MAX = 4096;

  private final List<String> listed = new ArrayList<>();
  private @Nullable String directory;

  /** Returns the partial files of one target. Targets in one directory share its listing. */
  List<String> of(String target, FileStat source) {
    String parent = ClusterPaths.prefix(target);
    if (!parent.equals(directory)) {
      directory = parent;
      list(parent);
    }
    if (listed.isEmpty()) {
      return List.of();
    }
    String prefix = PartialFiles.prefix(target);
    String older = PartialFiles.ofResume("get", target, source);
    return listed.stream().filter(path -> path.startsWith(prefix) || path.equals(older)).toList();
  }

  private void list(String parent) {
    listed.clear();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(Path.of(parent))) {
      for (Path entry : entries) {
        if (listed.size() < LISTED_MAX && PartialFiles.hasPartialName(entry.toString())) {
          listed.add(parent + entry.getFileName());
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      // A download needs no permission to list its directory.
    }
  }

  /** Marks a file as being written until the channel is closed or the process exits. */
  static void markActive(FileChannel file) {
    tryLock(file, false);
  }

  static void removeUnlessActive(Path path, CopyListener listener) {
    if (!Files.isRegularFile(path, NOFOLLOW_LINKS)) {
      return;
    }
    try (FileChannel file = FileChannel.open(path, READ, NOFOLLOW_LINKS)) {
      if (tryLock(file, true)) {
        Files.delete(path);
      }
    } catch (NoSuchFileException e) {
      // Another download has completed or removed it.
    } catch (IOException e) {
      listener.notice("cannot remove the unfinished " + path + ": " + e.getMessage());
    }
  }

  /** Returns false if another channel holds a conflicting lock. */
  private static boolean tryLock(FileChannel file, boolean shared) {
    try {
      return file.tryLock(0, Long.MAX_VALUE, shared) != null;
    } catch (OverlappingFileLockException e) {
      return false;
    } catch (IOException e) {
      return true; // This file system has no locks.
    }
  }
}
