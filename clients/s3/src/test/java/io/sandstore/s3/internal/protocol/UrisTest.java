package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UrisTest {

  @Test
  void plusIsASpaceOnlyInAQuery() throws Exception {
    assertThat(Uris.decode("a+b%2B%252B", false)).isEqualTo("a+b+%2B");
    assertThat(Uris.decode("a+b%2B%252B", true)).isEqualTo("a b+%2B");
  }

  @Test
  void encodedAndUnencodedCharactersAreEqual() throws Exception {
    assertThat(Uris.decode("%c3%A9é%F0%9F%98%80😀", false)).isEqualTo("éé😀😀");
  }

  @ParameterizedTest
  @ValueSource(strings = {"%", "a%4", "%41%", "%zz", "%+1", "%-0", "%é", "%FF", "%C3"})
  void invalidEscapeOrUtf8IsRejected(String text) {
    for (boolean query : new boolean[] {false, true}) {
      assertThatThrownBy(() -> Uris.decode(text, query))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.error()).isEqualTo(S3Error.INVALID_URI));
    }
  }
}
