package io.sandstore.node.internal.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Disk;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DiskLabelTest {

  private static final Identity OWNER =
      Identity.newBuilder().setName("n-0").setClusterId("00c1").build();

  @TempDir Path directory;

  @Test
  void labelOfVersionOneIsRead() throws IOException {
    assertThat(DiskLabel.find(FileDisk.readOnly(Path.of("src/test/resources")), "formats"))
        .contains(new DiskLabel("0123456789abcdef", "n-0", "00c1"));
  }

  @Test
  void secondLabelForOneDirectoryIsWithdrawn() throws IOException {
    Disk disk = new FileDisk(directory);
    DiskLabel first = DiskLabel.create(disk, "", OWNER, new Random(1));
    assertThatThrownBy(() -> DiskLabel.create(disk, "", OWNER, new Random(2)))
        .isInstanceOf(ForeignDiskException.class);
    assertThat(DiskLabel.find(disk, "")).contains(first);
  }

  @ParameterizedTest
  @CsvSource({"sandstore disk 2, format version 2", "sandstore disk 1, corrupt", "x, corrupt"})
  void unreadableLabelIsRefusedAndNotTakenForAnEmptyDisk(String line, String message)
      throws IOException {
    Files.writeString(directory.resolve("disk-0123456789abcdef"), line + "\n");
    assertThatThrownBy(() -> DiskLabel.find(new FileDisk(directory), ""))
        .isInstanceOf(ForeignDiskException.class)
        .hasMessageContaining(message);
  }
}
