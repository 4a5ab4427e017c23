package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A disk without syncfs, as on macOS. */
class UnsyncedFilesTest {

  @TempDir Path directory;
  private Disk disk;
  private final List<String> synced = new ArrayList<>();
  private UnsyncedFiles.Action beforeSync = _ -> {};

  @BeforeEach
  void open() throws IOException {
    disk = new FileDisk(directory, Optional.of(new UnsyncedFiles(this::sync)));
  }

  private void sync(Path path) throws IOException {
    beforeSync.run(path);
    Native.fsync(path);
    synced.add(directory.toRealPath().relativize(path).toString());
  }

  private void write(String path) throws IOException {
    try (DiskFile file = disk.open(path, true)) {
      file.write(ByteBuffer.allocate(1), 0);
    }
  }

  private List<String> forceAll() throws IOException {
    synced.clear();
    disk.forceAll();
    return synced;
  }

  @Test
  void onlyUnsyncedChangesAreSyncedAndTheLockFileIsNotOpened() throws IOException {
    Files.createFile(directory.resolve("lock"));
    write("a/new");
    try (DiskFile file = disk.open("a/forced", true)) {
      file.write(ByteBuffer.allocate(1), 0);
      file.force();
    }
    assertThat(forceAll()).containsExactlyInAnyOrder("a", "a/new");
    assertThat(forceAll()).isEmpty();
    disk.delete("a/new");
    assertThat(forceAll()).containsExactly("a");
  }

  @Test
  void fileDeletedDuringTheSyncIsSkipped() throws IOException {
    write("a/block");
    beforeSync = _ -> disk.delete("a/block");
    assertThat(forceAll()).containsExactly("a");
  }

  @Test
  void fileWrittenDuringTheSyncIsSyncedAgain() throws IOException {
    write("a/block");
    beforeSync =
        path -> {
          if (path.endsWith("block")) {
            write("a/block");
          }
        };
    forceAll();
    assertThat(forceAll()).contains("a/block");
  }

  @Test
  void changesFollowARenamedFile() throws IOException {
    try (DiskFile file = disk.open("a/old", true)) {
      disk.rename("a/old", "b/new");
      assertThat(synced).containsExactly("a/old");
      file.write(ByteBuffer.allocate(1), 0);
    }
    assertThat(forceAll()).containsExactlyInAnyOrder("a", "b", "b/new");
  }

  @Test
  void failedSyncFailsEveryLaterOne() throws IOException {
    write("a/old");
    beforeSync =
        _ -> {
          throw new IOException("injected");
        };
    assertThatThrownBy(() -> disk.rename("a/old", "a/new")).hasMessage("injected");
    beforeSync = _ -> {};
    assertThatThrownBy(disk::forceAll).hasRootCauseMessage("injected");
  }
}
