package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class CheckoutEditTest {

  @ParameterizedTest
  @EnumSource(CheckoutEdit.class)
  void editMatchesItsFileExactlyOnce(CheckoutEdit edit) throws IOException {
    assertThat(Files.readString(ManifestsTest.ROOT.resolve(edit.file))).containsOnlyOnce(edit.from);
  }
}
