package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DocumentsTest {

  private static final int BYTES = 400_000;

  private final Documents documents = new Documents(BYTES + BYTES / 2, Duration.ZERO);
  private final List<String> kept = new ArrayList<>();

  private Documents.Room read(String text) throws IOException {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    var headers = Map.of("content-length", List.of(Integer.toString(bytes.length)));
    Message message = new Message("POST", "/", "", headers);
    Seal unused = new Seal(Seal.keyOf("secret", "scope"), "", "", "", "", "");
    Body body = new Body(message, unused, new ByteArrayInputStream(bytes));
    return documents.read(body, "Delete", child -> kept.add(child.name()));
  }

  private static String document(int bytes) {
    return "<Delete>" + "<a/>".repeat(bytes / 4) + "</Delete>";
  }

  @Test
  void aLargeDocumentHasItsRoomUntilNothingOfItIsKept() throws Exception {
    String large = document(BYTES);
    try (Documents.Room _ = read(large)) {
      assertThat(kept).hasSize(BYTES / 4);
      assertThatThrownBy(() -> read(large))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.error()).isEqualTo(S3Error.SLOW_DOWN));
      read(document(100)).close(); // small ones are in nobody's way
    }
    assertThatThrownBy(() -> read(large.replace("</Delete>", "</Delete")))
        .isInstanceOfSatisfying(
            S3Exception.class, e -> assertThat(e.error()).isEqualTo(S3Error.MALFORMED_XML));
    read(large).close();
  }
}
