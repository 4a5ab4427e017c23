package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ObjectsTest {

  @Test
  void aCopyIsOfTheBytesThatAreNamed() throws Exception {
    assertThat(Range.ofCopy("", 10)).isEqualTo(new Range(0, 10));
    assertThat(Range.ofCopy("bytes=0-9", 10)).isEqualTo(new Range(0, 10));
    assertThat(Range.ofCopy("bytes=3-3", 10)).isEqualTo(new Range(3, 4));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"0-2", "bytes=0-", "bytes=-3", "bytes=5-4", "bytes=0-10", "bytes=0-1,3-4"})
  void whoNamesOthersGetsNoCopy(String range) {
    assertThatThrownBy(() -> Range.ofCopy(range, 10)).isInstanceOf(S3Exception.class);
  }
}
