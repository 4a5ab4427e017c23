package io.sandstore.cli.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Disk;
import io.sandstore.host.jvm.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Other local accounts cannot read a node's data. */
class DataDirectoryTest {

  @TempDir Path temporary;

  private static String mode(Path path) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
  }

  private static List<Path> tree(Path root) throws IOException {
    try (Stream<Path> all = Files.walk(root)) {
      return all.toList();
    }
  }

  private static void assertPrivate(Path root) throws IOException {
    for (Path path : tree(root)) {
      assertThat(mode(path))
          .as("%s", path)
          .isEqualTo(Files.isDirectory(path) ? "rwx------" : "rw-------");
    }
  }

  private Path filled() throws Exception {
    Path data = temporary.resolve("volume/data");
    DataDirectory.prepare(data).join();
    Disk disk = new FileDisk(data);
    disk.open("identity.tmp", true).close();
    disk.rename("identity.tmp", "identity");
    disk.open("blocks/01/01", true).close();
    disk.allocate("blocks/00000.segment", 4096);
    disk.openDirect("raft/log", true).close();
    disk.rename("raft/log", "raft.damaged/log");
    return data;
  }

  @Test
  void newFilesArePrivate() throws Exception {
    assertPrivate(filled());
  }

  @Test
  void existingFilesBecomePrivateAtStart() throws Exception {
    Path data = filled();
    for (Path path : tree(data)) {
      Files.setAttribute(path, "unix:mode", Files.isDirectory(path) ? 0775 : 0664);
    }
    DataDirectory.prepare(data).join();
    assertPrivate(data);
  }

  @Test
  void sharedDirectoriesAndForeignFilesKeepTheirModes() throws Exception {
    Path data = filled();
    Path foreign = Files.createFile(data.resolve("notes"));
    Files.setAttribute(foreign, "unix:mode", 0644);
    Files.createSymbolicLink(data.resolve("blocks/link"), foreign);
    Files.setAttribute(data, "unix:mode", 01777);
    DataDirectory.prepare(data).join();
    assertThat(mode(data)).isEqualTo("rwxrwxrwx");
    assertThat(mode(foreign)).isEqualTo("rw-r--r--");
  }

  @Test
  void directoriesOnOneFileSystemHaveTheSameDiskId() throws IOException {
    assertThat(new FileDisk(temporary.resolve("a")).id())
        .isNotEmpty()
        .isEqualTo(new FileDisk(temporary.resolve("b")).id());
  }
}
