package io.sandstore.trees.model;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.rpc.PosixException;
import io.sandstore.trees.model.VersionIndex.Version;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

class VersionIndexTest {

  private static final String FIRST = "1".repeat(40);

  private static byte[] fixture() throws IOException {
    return Files.readAllBytes(Path.of("src/test/resources/formats/versions-v1"));
  }

  @Test
  void formatOneIsReadAndWrittenUnchanged() throws IOException {
    VersionIndex index = VersionIndex.parse("versions", fixture());
    Instant created = Instant.ofEpochSecond(1_700_000_000);
    assertThat(index.find("v1.0"))
        .contains(new Version(FIRST, created, 2, 3145729, "First try, ü"));
    assertThat(index.find("main")).contains(index.versions().getFirst());
    assertThat(index.bytes()).isEqualTo(fixture());
  }

  @Test
  void onlyUniqueAbbreviationsOfListedVersionsAreFound() throws IOException {
    VersionIndex index = VersionIndex.parse("versions", fixture());
    assertThat(index.find("1".repeat(7))).isEmpty();
    assertThat(index.find("1".repeat(8)).map(Version::id)).contains(FIRST);
    assertThat(index.find("3".repeat(40))).isEmpty();
  }

  @Test
  void truncatedFileAndLaterFormatAreRejected() throws IOException {
    byte[] whole = fixture();
    for (int length = 0; length < whole.length - 1; length++) {
      byte[] cut = Arrays.copyOf(whole, length);
      assertThatThrownBy(() -> VersionIndex.parse("versions", cut))
          .isInstanceOf(PosixException.class);
    }
    byte[] later = new String(whole, UTF_8).replace("versions 1", "versions 2").getBytes(UTF_8);
    assertThatThrownBy(() -> VersionIndex.parse("versions", later))
        .hasMessageContaining("later release");
  }
}
