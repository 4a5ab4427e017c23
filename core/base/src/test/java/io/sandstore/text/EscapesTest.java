package io.sandstore.text;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class EscapesTest {

  @Test
  void noControlCharacterSurvivesInAValue() {
    for (char c = 0; c < 0xa0; c++) {
      assertThat(Escapes.value("a" + c + "b")).matches("a[ -~]+b");
    }
    assertThat(Escapes.value("a\nb\tc\r\033[2J" + (char) 0x9b + (char) 0x202e))
        .isEqualTo("a\\nb\\tc\\r\\u001b[2J\\u009b\\u202e");
  }

  @Test
  void textKeepsItsLayout() {
    assertThat(Escapes.text("a\nb\tc\r\007")).isEqualTo("a\nb\tc\\r\\u0007");
  }

  @Test
  void printableNamesAreUnchanged() {
    String name = "Größe 日本語 😀 a\\b 'c' \"d\"";
    assertThat(Escapes.value(name)).isEqualTo(name);
  }
}
