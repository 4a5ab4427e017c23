package io.sandstore.text.internal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VisibleTextTest {
  private static String text(String text) {
    return VisibleText.text(text.getBytes(UTF_8));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "0000", "000D", "001B", "007F", "0085", "00A0", "00AD", "034F", "061C", "115F", "180E",
        "2003", "200B", "200D", "200F", "2028", "2029", "202E", "2060", "2066", "2800", "3000",
        "3164", "E000", "FE0F", "FEFF", "FFA0", "E0001", "E0041", "E0100", "E0FFF", "10FFFF"
      })
  void invisibleCharacterIsSpelledOut(String code) {
    String text = "a" + Character.toString(Integer.parseInt(code, 16)) + "b";
    assertThat(List.of(text(text), VisibleText.line(text), VisibleText.name(text)))
        .containsOnly("a<U+" + code + ">b");
  }

  @Test
  void ordinaryCodeAndOtherScriptsStay() {
    String code = "\tif (a<b) print(\"\\n\\x00\", List<U>, x<0x10); // größer 日本語 😀\n";
    assertThat(text(code)).isEqualTo(code);
  }

  @Test
  void strayBytesAreSpelledOutOneByOne() {
    assertThat(VisibleText.text("café â\u0082".getBytes(ISO_8859_1)))
        .isEqualTo("caf<0xE9> <0xE2><0x82>");
  }

  @Test
  void literalTextCannotPassForAnEscape() {
    assertThat(text("<U+200B> <0xe9>")).isEqualTo("<U+003C>U+200B> <U+003C>0xe9>");
  }

  @Test
  void nameStaysOnOneLineAndShowsItsOuterSpaces() {
    assertThat(VisibleText.name(" a b /c\n\td "))
        .isEqualTo("<U+0020>a b<U+0020>/c<U+000A><U+0009>d<U+0020>");
  }

  @Test
  void parsingRestoresRandomBytes() {
    List<String> parts = List.of("<", "U+", "0x", "200B", "E9", ">", "<U+003C>", "\r", "\n", "é😀");
    Random random = new Random(1);
    for (int i = 0; i < 5000; i++) {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      for (int part = random.nextInt(12); part > 0; part--) {
        if (random.nextInt(5) == 0) {
          bytes.write(random.nextInt(256));
        } else {
          bytes.writeBytes(parts.get(random.nextInt(parts.size())).getBytes(UTF_8));
        }
      }
      assertThat(VisibleText.parse(VisibleText.text(bytes.toByteArray())))
          .isEqualTo(bytes.toByteArray());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"<U+D800>", "<U+110000>"})
  void escapeOfNoCharacterIsRejected(String escape) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> VisibleText.parse(escape))
        .withMessageContaining(escape);
  }
}
