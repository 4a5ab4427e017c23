package io.sandstore.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupDirectoryTest {

  @TempDir private Path directory;

  private Path unfinished(String name, Duration age) throws IOException {
    Path file = Files.writeString(directory.resolve("packs").resolve(name), "part");
    return Files.setLastModifiedTime(file, FileTime.from(Instant.now().minus(age)));
  }

  @Test
  void whatKilledBackupsLeftGoesAndWhatOthersWriteStays() throws Exception {
    BackupDirectory place = new BackupDirectory(directory);
    assertThat(place.list("packs")).isEmpty();
    place.put("packs/1", new byte[5], 3);
    Path left = unfinished("2.unfinished", Duration.ofDays(2));
    Path other = unfinished("3.unfinished", Duration.ofMinutes(5));
    place.put("packs/4", new byte[5], 5);
    assertThat(left).doesNotExist();
    assertThat(other).exists();
    assertThat(place.list("packs")).containsOnlyKeys("packs/1", "packs/4").containsValues(3L, 5L);
  }

  @Test
  void whatCannotBeWrittenLeavesNothing() throws Exception {
    BackupDirectory place = new BackupDirectory(directory);
    place.put("packs/1", new byte[5], 5);
    Files.createDirectories(directory.resolve("packs/2/in-the-way"));
    assertThatThrownBy(() -> place.put("packs/2", new byte[5], 5)).isInstanceOf(IOException.class);
    try (var files = Files.list(directory.resolve("packs"))) {
      assertThat(files).hasSize(2);
    }
  }

  /** Who gets a part of a list would take an older backup for the latest. */
  @Test
  void aListIsWholeOrNone() throws Exception {
    BackupDirectory place = new BackupDirectory(directory);
    place.put("trees/1", new byte[5], 5);
    Files.createSymbolicLink(directory.resolve("trees/2"), directory.resolve("removed"));
    assertThatThrownBy(() -> place.list("trees")).isInstanceOf(NoSuchFileException.class);
  }

  /** There are bytes of files in it that not everybody may read. */
  @Test
  void othersOfThisMachineCannotReadIt() throws Exception {
    new BackupDirectory(directory).put("packs/1", new byte[5], 5);
    assertThat(Files.getPosixFilePermissions(directory.resolve("packs/1")))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
  }
}
