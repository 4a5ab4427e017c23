package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ImagesTest {

  @ParameterizedTest
  @CsvSource({
    "sandstore 0.5.0 (commit 6e3fe511), 6e3fe511",
    "sandstore 0.5.0 (commit 6e3fe511-dirty), 6e3fe511 with changes",
    "sandstore 0.3.0, unknown"
  })
  void commitIsTheOneThatTheImageReports(String version, String commit) {
    assertThat(Images.Image.parse(List.of("node@sha256:12", version)))
        .isEqualTo(new Images.Image("node@sha256:12", commit));
  }
}
