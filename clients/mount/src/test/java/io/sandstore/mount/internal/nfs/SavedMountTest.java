package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SavedMountTest {

  @Test
  void successorGetsThePortAndTheSecret(@TempDir Path directory) throws IOException {
    Path path = Files.write(directory.resolve("state"), new byte[SavedMount.BYTES]);
    try (FileChannel file =
        FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      assertThat(SavedMount.readFrom(file)).isEmpty();
      MountSecret secret = MountSecret.random();
      new SavedMount(4711, secret).writeTo(file);

      SavedMount saved = SavedMount.readFrom(file).orElseThrow();
      assertThat(saved.port()).isEqualTo(4711);
      assertThat(saved.secret().key()).isEqualTo(secret.key());
      assertThat(saved.secret().exportPath()).isEqualTo(secret.exportPath());
    }
  }
}
