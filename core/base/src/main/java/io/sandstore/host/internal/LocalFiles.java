package io.sandstore.host.internal;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;

/** Replaces local files atomically, and makes directory entries durable. */
public final class LocalFiles {
  /** The end of the name of a temporary file, which a killed process may leave behind. */
  public static final String UNFINISHED = ".unfinished";

  /** The mode of a new file, which it has from its creation. */
  public enum Access {
    /** 0600. */
    OWNER("rw-------"),
    /** 0666, less the umask. */
    DEFAULT("rw-rw-rw-");

    private final String mode;

    Access(String mode) {
      this.mode = mode;
    }
  }

  private LocalFiles() {}

  /**
   * Creates or replaces a file. A reader sees the old or the new contents, also after a power loss.
   * Follow it with {@link #fsyncDirectory} if the new ones must survive that.
   */
  public static void replace(Path file, ByteBuffer contents, Access access) throws IOException {
    Path temporary =
        Files.createTempFile(
            file.resolveSibling(""),
            "." + file.getFileName() + ".",
            UNFINISHED,
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(access.mode)));
    try {
      try (FileChannel out = FileChannel.open(temporary, StandardOpenOption.WRITE)) {
        while (contents.hasRemaining()) {
          out.write(contents);
        }
        out.force(true);
      }
      Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(temporary);
    }
  }

  /** Creates or replaces a file with mode 0600, as {@link #replace} does. */
  public static void replacePrivate(Path file, byte[] contents) throws IOException {
    replace(file, ByteBuffer.wrap(contents), Access.OWNER);
  }

  public static void fsyncDirectory(Path directory) throws IOException {
    try (FileChannel entries = FileChannel.open(directory, StandardOpenOption.READ)) {
      entries.force(true);
    }
  }
}
