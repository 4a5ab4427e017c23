package io.sandstore.s3.internal.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.s3.internal.protocol.Sum;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PartChecksumsTest {

  private static PartChecksums read(String text) {
    return PartChecksums.of(Attributes.NONE.withSum(PartChecksums.ATTRIBUTE, text));
  }

  @Test
  void checksumsAreStoredUpToTheLimit() {
    byte[] crc = {0, 0, 0, 1};
    String text = PartChecksums.text(Sum.CRC32, Collections.nCopies(4608, crc)).orElseThrow();
    assertThat(read(text).get(4608).values()).isEqualTo(Map.of(Sum.CRC32, "AAAAAQ=="));
    assertThat(read(text).get(4609).values()).isEmpty();
    assertThat(PartChecksums.text(Sum.CRC32, Collections.nCopies(4609, crc))).isEmpty();
  }

  @Test
  void malformedAttributeGivesNoChecksums() {
    for (String text : List.of("", "CRC32", "CRC32 ???", "CRC32 AAAA", "OTHER AAAAAQ==")) {
      assertThat(read(text).get(1).values()).as(text).isEmpty();
    }
  }
}
