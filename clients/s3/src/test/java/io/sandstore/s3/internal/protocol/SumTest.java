package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SumTest {

  private static String hex(Sum sum, String text) {
    return HexFormat.of().formatHex(sum.of(text.getBytes(StandardCharsets.US_ASCII)));
  }

  @Test
  void sumsAreThoseOfTheirCatalogues() {
    assertThat(hex(Sum.CRC32, "123456789")).isEqualTo("cbf43926");
    assertThat(hex(Sum.CRC32C, "123456789")).isEqualTo("e3069283");
    assertThat(hex(Sum.CRC64NVME, "123456789")).isEqualTo("ae8b14860a799888");
    assertThat(hex(Sum.MD5, "")).isEqualTo("d41d8cd98f00b204e9800998ecf8427e");
  }

  @Test
  void theSumOfAWholeIsMadeOfThoseOfItsParts() throws Exception {
    Random random = new Random(1);
    for (Sum sum : List.of(Sum.CRC32, Sum.CRC32C, Sum.CRC64NVME)) {
      CrcParts parts = new CrcParts(sum);
      for (int i = 0; i < 200; i++) {
        byte[] whole = new byte[random.nextInt(5000)];
        random.nextBytes(whole);
        int cut = random.nextInt(whole.length + 1);
        byte[] first = sum.of(Arrays.copyOf(whole, cut));
        byte[] second = sum.of(Arrays.copyOfRange(whole, cut, whole.length));
        assertThat(parts.join(first, second, whole.length - cut)).isEqualTo(sum.of(whole));
      }
    }
    assertThatThrownBy(() -> new CrcParts(Sum.SHA256)).isInstanceOf(S3Exception.class);
  }
}
