package io.sandstore.s3.internal.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.FileStat;
import io.sandstore.s3.internal.protocol.Range;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PartSizesTest {

  private static PartSizes of(long size, String text) {
    FileStat file = new FileStat(1, FileStat.Type.FILE, 0644, 0, 0, size, 1, 0, 0, 0, 0, 0, 0, 0);
    Map<String, String> sums = Map.of(PartSizes.ATTRIBUTE, text);
    return PartSizes.of(new StoredObject("/b/k", file, new Attributes(Map.of(), sums, Map.of())));
  }

  @Test
  void sizesAreReadAsTheyWereNoted() throws Exception {
    List<Long> sizes = new ArrayList<>(Collections.nCopies(9_998, 5L << 20));
    sizes.add(7L);
    String text = PartSizes.text(sizes);
    assertThat(text).isEqualTo("5242880x9998,7x1");
    long size = 9_998 * (5L << 20) + 7;
    PartSizes read = of(size, text);
    assertThat(read.sizes()).isEqualTo(sizes);
    assertThat(read.range(9_999)).isEqualTo(new Range(size - 7, size));
  }

  /** Who has the cluster mounted can write anything there. */
  @Test
  void whatCannotBeOfThisObjectIsOnePart() {
    for (String text : List.of("", "x", "1x1", "1x99999,1x99999", "5x2,", "-5x-2", "10x01x")) {
      PartSizes read = of(10, text);
      assertThat(read.known()).as(text).isFalse();
      assertThat(read.sizes()).containsExactly(10L);
    }
  }

  /** Else who asks for it, as for each part in turn, would get the whole object. */
  @Test
  void aPartWithoutBytesIsNone() throws Exception {
    PartSizes read = of(5, PartSizes.text(List.of(5L, 0L)));
    assertThat(read.known()).isTrue();
    assertThat(read.sizes()).containsExactly(5L);
    assertThatThrownBy(() -> read.range(2)).isInstanceOf(S3Exception.class);
    assertThat(of(0, PartSizes.text(List.of(0L))).range(1)).isEqualTo(new Range(0, 0));
  }
}
