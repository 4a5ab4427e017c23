package io.sandstore.host.jvm;

import io.sandstore.host.Failures;
import io.sandstore.host.Logs;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystems;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.Set;
import org.slf4j.Logger;

/** Creates files with mode 0600 and directories with 0700, and restricts existing ones. */
public final class PrivateFiles {

  private static final Logger log = Logs.of(PrivateFiles.class);

  private static final boolean POSIX =
      FileSystems.getDefault().supportedFileAttributeViews().contains("posix");
  private static final Set<PosixFilePermission> OWNER =
      PosixFilePermissions.fromString("rwx------");
  private static final Set<StandardOpenOption> CREATE =
      EnumSet.of(StandardOpenOption.READ, StandardOpenOption.WRITE, StandardOpenOption.CREATE);
  static final FileAttribute<?>[] FILE = mode("rw-------");
  private static final FileAttribute<?>[] DIRECTORY = mode("rwx------");

  private PrivateFiles() {}

  private static FileAttribute<?>[] mode(String mode) {
    return POSIX
        ? new FileAttribute<?>[] {
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode))
        }
        : new FileAttribute<?>[0];
  }

  /** Opens a file for reading and writing, and creates it if it is missing. */
  public static FileChannel open(Path file) throws IOException {
    return FileChannel.open(file, CREATE, FILE);
  }

  /** Creates a directory if it is missing. Missing parents get the default mode. */
  public static void createDirectory(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      Path parent = directory.toAbsolutePath().getParent();
      if (parent != null) {
        Files.createDirectories(parent);
      }
      Files.createDirectories(directory, DIRECTORY);
    }
  }

  /**
   * Removes all permissions of group and others from a file or directory, if it exists. Logs a
   * failure: the root of a volume often belongs to another user.
   */
  public static void restrict(Path path) {
    try {
      chmod(path);
    } catch (IOException e) {
      log.info("cannot restrict {} to its owner: {}", path, Failures.describe(e));
    }
  }

  /** Restricts everything in a directory. Does not follow symbolic links below it. */
  public static void restrictTree(Path directory) {
    Restrictor restrictor = new Restrictor();
    try {
      Files.walkFileTree(directory.toRealPath(), restrictor);
    } catch (IOException e) {
      restrictor.visitFileFailed(directory, e);
    }
    if (restrictor.failures > 0) {
      log.warn(
          "cannot restrict {} files in {} to their owner: {}",
          restrictor.failures,
          directory,
          restrictor.lastFailure);
    }
  }

  private static void chmod(Path path) throws IOException {
    try {
      Set<PosixFilePermission> mode = POSIX ? Files.getPosixFilePermissions(path) : null;
      if (mode != null && mode.retainAll(OWNER)) {
        Files.setPosixFilePermissions(path, mode);
      }
    } catch (NoSuchFileException e) {
      // Nothing to protect.
    }
  }

  private static final class Restrictor extends SimpleFileVisitor<Path> {
    private long failures;
    private String lastFailure = "";

    @Override
    public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
      return visitFile(directory, attributes);
    }

    @Override
    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
      try {
        if (!attributes.isSymbolicLink()) {
          chmod(file);
        }
        return FileVisitResult.CONTINUE;
      } catch (IOException e) {
        return visitFileFailed(file, e);
      }
    }

    @Override
    public FileVisitResult visitFileFailed(Path file, IOException e) {
      if (!(e instanceof NoSuchFileException)) {
        failures++;
        lastFailure = Failures.describe(e);
      }
      return FileVisitResult.CONTINUE;
    }
  }
}
