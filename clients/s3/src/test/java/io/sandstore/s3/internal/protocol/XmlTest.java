package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class XmlTest {

  /** Keys of the objects of a document, and the names of its other children. */
  private static List<String> parse(String text) throws S3Exception {
    List<String> found = new ArrayList<>();
    Xml.parse(
        text.getBytes(StandardCharsets.UTF_8),
        "Delete",
        child -> found.add(child.name().equals("Object") ? child.child("Key") : child.name()));
    return found;
  }

  @Test
  void childrenOfADocumentComeOneByOne() throws Exception {
    assertThat(
            parse(
                "<?xml version=\"1.0\"?> <Delete xmlns=\"x\"> <Quiet/>"
                    + "<Object><Key>a&amp;b</Key></Object> text <Object>c</Object></Delete>"))
        .containsExactly("Quiet", "a&b", "");
  }

  @Test
  void whatTakesFarMoreMemoryThanItHasBytesAndDeclarationsAreRefused() {
    for (String bomb :
        List.of(
            "<Delete><Object>" + "<a/>".repeat(100) + "</Object></Delete>",
            "<Delete>" + "<a>".repeat(9) + "</a>".repeat(9) + "</Delete>",
            "<Delete><a>" + "a".repeat(5000) + "</a></Delete>",
            "<!DOCTYPE d [<!ENTITY a \"aaaa\"><!ENTITY b \"&a;&a;\">]><Delete>&b;</Delete>",
            "<Delete>&b;</Delete>",
            "<Delete>",
            "<Other/>",
            "")) {
      assertThatThrownBy(() -> parse(bomb))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.error()).isEqualTo(S3Error.MALFORMED_XML));
    }
  }

  @Test
  void documentAsWindowsEditorsSaveItIsRead() throws Exception {
    for (String charset : List.of("UTF-8", "UTF-16LE", "UTF-16BE")) {
      for (String declared : List.of("UTF-8", "UTF-16")) {
        String text =
            (char) 0xfeff
                + "<?xml version='1.0' encoding='%s'?>\r\n".formatted(declared)
                + "<Delete>\r\n<Object><Key>é</Key></Object>\r\n</Delete>";
        List<String> keys = new ArrayList<>();
        Xml.parse(text.getBytes(Charset.forName(charset)), "Delete", o -> keys.add(o.child("Key")));
        assertThat(keys).as("%s declared as %s", charset, declared).containsExactly("é");
      }
    }
  }

  @Test
  void utf8WithoutAMarkIsReadWhateverItDeclares() throws Exception {
    for (String declared : List.of("utf-16", "other")) {
      String text =
          "<?xml version='1.0' encoding='%s'?><Delete><Object><Key>é</Key></Object></Delete>";
      List<String> keys = new ArrayList<>();
      byte[] bytes = text.formatted(declared).getBytes(StandardCharsets.UTF_8);
      Xml.parse(bytes, "Delete", o -> keys.add(o.child("Key")));
      assertThat(keys).as("declared as %s", declared).containsExactly("é");
    }
  }

  @Test
  void errorNamesBadBytes() {
    byte[] latin1 = "<Delete>café</Delete>".getBytes(StandardCharsets.ISO_8859_1);
    assertThatThrownBy(() -> Xml.parse(latin1, "Delete", _ -> {}))
        .isInstanceOf(S3Exception.class)
        .hasMessageContaining("UTF-8");
    assertThatThrownBy(() -> parse("<!DOCTYPE Delete SYSTEM 'missing.dtd'><Delete/>"))
        .hasMessageContaining("type declarations are not allowed");
  }
}
