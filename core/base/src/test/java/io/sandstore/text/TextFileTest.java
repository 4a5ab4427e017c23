package io.sandstore.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.text.internal.ShellSyntax;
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
  void shellSyntaxInASettingIsRejectedUnlessQuoted() {
    for (String value :
        List.of(
            "$HOME/d",
            "\"${HOME}/d\"",
            "$(hostname)",
            "`hostname`",
            "~/d",
            "%APPDATA%/d",
            "a\\ b",
            "a,\\",
            "d;",
            "d ; note",
            "a && b",
            "\"a\"/b",
            "\"a",
            "n{1..3}",
            "(a b)",
            "a SANDSTORE_ZONE=b")) {
      assertThatThrownBy(() -> TextFile.settings("f", List.of("", "A=" + value)), "%s", value)
          .hasMessageStartingWith("f, line 2: A contains ");
      assertThat(setting("A=" + ShellSyntax.quote(value))).isEqualTo(value);
    }
  }

  @Test
  void listsAndSpacesAreUnderstoodInASetting() {
    for (String value :
        List.of("a=h:1; b=h:2;", "h:1;h:2", "[fe80::1%eth0]:1", "My Disk (2)/a~b", "")) {
      assertThat(setting("A=" + value)).isEqualTo(value);
    }
  }

  private static String setting(String line) {
    var settings = TextFile.settings("f", List.of(line));
    assertThat(settings).containsOnlyKeys("A");
    return settings.values().iterator().next().text();
  }

  @Test
  void sizeIsBounded() {
    assertThat(values("#".repeat(200).getBytes(UTF_8))).isEmpty();
    assertThatThrownBy(() -> values("#".repeat(201).getBytes(UTF_8)))
        .hasMessageContaining("limit of 200 bytes");
  }

  @Test
  void firstLineDoesNotStartWithTheByteOrderMark() {
    for (String charset : List.of("UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE")) {
      byte[] token = ((char) 0xfeff + "token\r\n").getBytes(Charset.forName(charset));
      assertThat(TextFile.decode("f", token, 200)).as(charset).containsExactly("token");
    }
  }
}
