package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TagsTest {

  private static byte[] document(String key, int count) {
    return Tags.xml(
            IntStream.range(0, count).boxed().collect(Collectors.toMap(i -> key + i, _ -> "v")))
        .bytes();
  }

  @Test
  void objectsAndBucketsHaveTheirOwnLimits() throws Exception {
    assertThat(Tags.OF_OBJECT.parse(document("k", 10), "Tagging")).hasSize(10);
    assertThat(Tags.OF_BUCKET.parse(document("k: ", 50), "Tagging")).hasSize(50);
    assertInvalid(Tags.OF_OBJECT, document("k", 11));
    assertInvalid(Tags.OF_OBJECT, document("k: ", 1));
    assertInvalid(Tags.OF_BUCKET, document("k", 51));
  }

  private static void assertInvalid(Tags tags, byte[] document) {
    assertThatThrownBy(() -> tags.parse(document, "Tagging"))
        .isInstanceOfSatisfying(
            S3Exception.class, e -> assertThat(e.error()).isEqualTo(S3Error.INVALID_TAG));
  }
}
