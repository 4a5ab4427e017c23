package io.sandstore.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class UnitsTest {

  private static long parse(Units units, String text) {
    return units.parse("X", text, 0, 1 << 20);
  }

  @Test
  void suffixesAreConvertedExactly() {
    for (String text :
        List.of(
            "1536", "+1536", "01536", "1536M", "1536 MiB", "1.5GiB", "1.5g", "1.5GB", "1536Mi")) {
      assertThat(parse(Units.MEBIBYTES, text)).as(text).isEqualTo(1536);
    }
    for (String text : List.of("90", "90s", "1.5min", "1.5m", "90000ms")) {
      assertThat(parse(Units.SECONDS, text)).as(text).isEqualTo(90);
    }
    assertThat(parse(Units.MILLISECONDS, "2s")).isEqualTo(2000);
    assertThat(parse(Units.SECONDS, "1d")).isEqualTo(86_400);
    assertThat(parse(Units.BYTES, "1MiB")).isEqualTo(1 << 20);
  }

  @Test
  void ambiguousFractionalOrOutOfRangeValueIsRejectedByName() {
    for (String text :
        List.of(
            "",
            "1.000",
            "1.000MB",
            "1,5G",
            "1 000",
            "100k",
            "2s",
            "-1",
            "1048577",
            "9999999999999999999T",
            "0x10")) {
      assertThatThrownBy(() -> parse(Units.MEBIBYTES, text))
          .as(text)
          .hasMessageStartingWith("X must be a number from 0 to 1048576");
    }
    assertThatThrownBy(() -> parse(Units.SECONDS, "500ms")).hasMessageContaining("not '500ms'");
    assertThatThrownBy(() -> parse(Units.COUNT, "5k")).hasMessageContaining("not '5k'");
  }
}
