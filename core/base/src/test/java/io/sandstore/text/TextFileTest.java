package io.sandstore.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.Charset;
import java.util.List;
import org.junit.jupiter.api.Test;

class TextFileTest {

  private static List<String> values(byte[] bytes) {
    return TextFile.assignments("f", TextFile.decode("f", bytes, 200)).entrySet().stream()
        .map(entry -> entry.getKey() + ":" + entry.getValue().text())
        .toList();
  }

  @Test
  void byteOrderMarksAndLineEndsAreAccepted() {
    for (String charset : List.of("UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE")) {
      for (String end : List.of("\n", "\r\n", "\r")) {
        String text = (char) 0xfeff + "a = é" + end + end + "b" + (char) 0xa0 + "=\t2";
        assertThat(values(text.getBytes(Charset.forName(charset)))).containsExactly("a:é", "b:2");
      }
    }
  }

  @Test
  void quotesAndCommentsAreNotPartOfAValue() {
    String text = "a = 1 # it's one\nb=\"x # y\" # z\nc = 'x'\nd = “x”\ne = x#y\nf = it's \"so\"";
    assertThat(values(text.getBytes(UTF_8)))
        .containsExactly("a:1", "b:x # y", "c:x", "d:x", "e:x#y", "f:it's \"so\"");
  }

  @Test
  void latin1IsIgnoredInACommentAndRejectedWithItsLineElsewhere() {
    assertThat(values("# café\na = 1 # é".getBytes(ISO_8859_1))).containsExactly("a:1");
    assertThatThrownBy(() -> values("a = 1\nb = café".getBytes(ISO_8859_1)))
        .hasMessage("f: the file is not valid UTF-8 in line 2: save it as UTF-8");
  }

  @Test
  void sizeIsBounded() {
    assertThat(values("#".repeat(200).getBytes(UTF_8))).isEmpty();
    assertThatThrownBy(() -> values("#".repeat(201).getBytes(UTF_8)))
        .hasMessageContaining("limit of 200 bytes");
  }
}
