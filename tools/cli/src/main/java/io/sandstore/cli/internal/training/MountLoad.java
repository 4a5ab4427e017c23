package io.sandstore.cli.internal.training;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.sandstore.devcluster.LocalCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Random;

/** Uses a mount as databases, archivers and copies of large files do. */
final class MountLoad {

  private static final int PAGE = 4096;
  private static final int LARGE_MEBIBYTES = 16;

  private final Random random = new Random(1);
  private final Path directory;

  MountLoad(Path mount) {
    this.directory = mount.resolve(TrainingCluster.BUCKET).resolve("files");
  }

  /** Runs one round, which removes what it writes. */
  void run() throws IOException {
    Files.createDirectory(directory);
    changeInPlace(directory.resolve("large"));
    for (int i = 0; i < 30; i++) {
      Path file = Files.write(directory.resolve("new"), new byte[i % 2 == 0 ? 2000 : 110_000]);
      Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
      Files.setLastModifiedTime(file, FileTime.fromMillis(i));
      var _ = Files.readAllBytes(Files.move(file, directory.resolve("small-" + i)));
    }
    LocalCluster.wipe(directory);
  }

  private void changeInPlace(Path path) throws IOException {
    ByteBuffer large = ByteBuffer.allocate(1 << 20);
    ByteBuffer page = ByteBuffer.allocate(PAGE);
    try (FileChannel file = FileChannel.open(path, CREATE_NEW, READ, WRITE)) {
      for (int i = 0; i < LARGE_MEBIBYTES; i++) {
        file.write(large.clear());
      }
      file.force(true);
      for (int i = 0; i < 1000; i++) {
        file.read(page.clear(), randomPage());
      }
      for (int i = 0; i < 10; i++) {
        FileLock lock = file.lock(0, PAGE, false);
        for (int j = 0; j < 5; j++) {
          file.write(page.clear(), randomPage());
        }
        file.force(false);
        lock.release();
      }
    }
    try (FileChannel file = FileChannel.open(path)) {
      for (int i = 0; i < LARGE_MEBIBYTES; i++) {
        file.read(large.clear());
      }
    }
  }

  private long randomPage() {
    return (long) PAGE * random.nextInt((LARGE_MEBIBYTES << 20) / PAGE);
  }
}
