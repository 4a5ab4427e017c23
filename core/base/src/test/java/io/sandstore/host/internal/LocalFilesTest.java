package io.sandstore.host.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalFilesTest {
  @TempDir Path directory;

  @Test
  void replacementHasTheRequestedMode() throws IOException {
    Path file = Files.writeString(directory.resolve("file"), "old");
    var byUmask = Files.getPosixFilePermissions(file);
    LocalFiles.replacePrivate(file, new byte[] {1});
    assertThat(file).hasBinaryContent(new byte[] {1});
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    LocalFiles.replace(file, ByteBuffer.allocate(0), LocalFiles.Access.DEFAULT);
    assertThat(Files.getPosixFilePermissions(file)).isEqualTo(byUmask);
    assertThat(directory.toFile().list()).containsExactly("file");
  }

  @Test
  void failureNamesTheFileAndLeavesNoTemporaryFile() throws IOException {
    Path occupied = Files.createDirectory(directory.resolve("occupied"));
    assertThatThrownBy(() -> LocalFiles.replacePrivate(occupied, new byte[1]))
        .isInstanceOf(IOException.class)
        .hasMessageContaining(occupied.toString());
    assertThat(directory.toFile().list()).containsExactly("occupied");
  }
}
