package io.sandstore.cli.internal.admin;

import io.sandstore.host.jvm.PrivateFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Keeps other local accounts and other nodes out of a node's data directory. */
public final class DataDirectory {

  /** What nodes store there. Anything else, such as lost+found, is left alone. */
  private static final String ENTRIES = "{lock,identity*,limits*,scrub,blocks,raft*,audit.log*}";

  private static final int STICKY = 01000;

  private DataDirectory() {}

  /**
   * Creates the directory and its lock file, and restricts what an earlier release or a volume
   * driver left open. The directory and its entries are private when this returns. Millions of
   * files below them would delay the start, so a thread restricts those.
   *
   * @return that thread
   */
  static Thread prepare(Path data) throws IOException {
    PrivateFiles.createDirectory(data);
    if (!Files.exists(data.resolve("lock"))) {
      PrivateFiles.open(data.resolve("lock")).close();
    }
    if (!isShared(data)) {
      PrivateFiles.restrict(data);
    }
    List<Path> entries = new ArrayList<>();
    try (DirectoryStream<Path> found = Files.newDirectoryStream(data, ENTRIES)) {
      found.forEach(entries::add);
    }
    entries.forEach(PrivateFiles::restrict);
    return Thread.ofPlatform()
        .name("restrict permissions")
        .daemon()
        .start(
            () -> entries.stream().filter(Files::isDirectory).forEach(PrivateFiles::restrictTree));
  }

  /** Returns true for a directory that other users need, such as /tmp or the root directory. */
  private static boolean isShared(Path data) throws IOException {
    return data.toRealPath().getParent() == null
        || ((int) Files.getAttribute(data, "unix:mode") & STICKY) != 0;
  }

  /** Returns true if a node runs on the directory. */
  public static boolean isInUse(Path data) throws IOException {
    try (RandomAccessFile file = lockFile(data)) {
      return !tryLock(file);
    }
  }

  static RandomAccessFile lockFile(Path data) throws IOException {
    return new RandomAccessFile(data.resolve("lock").toFile(), "rw");
  }

  /** Takes a lock that lasts until the file is closed. */
  static boolean tryLock(RandomAccessFile file) throws IOException {
    try {
      return file.getChannel().tryLock() != null;
    } catch (OverlappingFileLockException e) {
      return false;
    }
  }
}
