package io.sandstore.mount;

import io.sandstore.client.FileStat;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;

/**
 * Remembers the attributes of recently used directories. The cluster deletes a directory at once,
 * but a process that has it open, or works in it, must see it as empty. Thread-safe.
 */
final class RemovedDirectories {

  private static final int DIRECTORIES_MAX = 16_384;

  private final SequencedMap<Long, FileStat> recent = new LinkedHashMap<>();

  synchronized void remember(FileStat directory) {
    recent.putLast(directory.inode(), directory);
    if (recent.size() > DIRECTORIES_MAX) {
      recent.pollFirstEntry();
    }
  }

  /** Returns the last attributes of a directory that the cluster no longer has, without links. */
  synchronized Optional<FileStat> stat(long inode) {
    return Optional.ofNullable(recent.get(inode))
        .map(
            was ->
                new FileStat(
                    inode,
                    was.type(),
                    was.mode(),
                    was.uid(),
                    was.gid(),
                    was.size(),
                    0,
                    was.atimeMs(),
                    was.mtimeMs(),
                    was.ctimeMs(),
                    was.atimeNs(),
                    was.mtimeNs(),
                    was.ctimeNs(),
                    0));
  }
}
