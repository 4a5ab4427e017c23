package io.sandstore.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.node.Audit;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuditFileTest {

  /** As long as the line of a refused rename can be. */
  private static final String LONG = "x".repeat(8 << 10);

  @TempDir Path directory;

  private void write(long bytes) {
    try (AuditFile file = new AuditFile(directory, "node-0")) {
      for (long i = 0; i < bytes / LONG.length(); i++) {
        Audit.stranger("127.0.0.1:1", LONG);
      }
    }
  }

  /** They lie on the disk of the log, and who makes the lines chooses how fast they come. */
  @Test
  void itsFilesHaveABoundHoweverFastLinesCome() {
    write(7 * AuditFile.FILE_BYTES);
    File[] files = directory.toFile().listFiles();
    assertThat(files)
        .extracting(File::getName)
        .containsOnly("audit.log", "audit.log.1", "audit.log.2", "audit.log.3", "audit.log.4");
    assertThat(files).allMatch(file -> file.length() < AuditFile.FILE_BYTES + 2 * LONG.length());
  }

  @Test
  void onlyTheOwnerCanReadTheFiles() throws IOException {
    write(AuditFile.FILE_BYTES * 4 / 3);
    for (String name : new String[] {"audit.log", "audit.log.1"}) {
      assertThat(Files.getPosixFilePermissions(directory.resolve(name)))
          .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }
  }

  @Test
  void whatAnEarlierProcessWroteCounts() {
    write(AuditFile.FILE_BYTES * 2 / 3);
    write(AuditFile.FILE_BYTES * 2 / 3);
    assertThat(directory.toFile().list()).containsOnly("audit.log", "audit.log.1");
  }
}
