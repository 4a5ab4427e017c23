package io.sandstore.cli.internal.connection;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.text.TextFile;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** A context file survives being written, and an edit of one context changes no other. */
@Tag("slow")
class ContextsFuzzTest {

  static Stream<Arguments> files() throws Exception {
    String file =
        """
        # Clusters
        version = 2
        current = lab
        chosen = true

        [lab]
        target = n1:9070,n2:9070 # Two of three
        certs = "~/my certs/é"

        [Prod-2]
        S3-Endpoint = https://s3.example.invalid
        s3_secret_key = 'a#b c'
        """;
    return Seeds.accepted(ContextsFuzzTest::edit, Seeds.asSaved(file));
  }

  @MethodSource("files")
  @FuzzTest
  void file(byte[] data) throws Exception {
    Bounds.check(ContextsFuzzTest::edit, data, IllegalArgumentException.class);
  }

  private static Contexts parse(byte[] file) {
    return new Contexts("contexts", TextFile.decode("contexts", file, ContextFile.BYTES_MAX));
  }

  private static void edit(byte[] file) {
    Contexts contexts = parse(file);
    List<Context> all = contexts.all();
    Contexts stored = assertDoesNotThrow(() -> parse(contexts.text().getBytes(UTF_8)));
    assertThat(stored.all()).isEqualTo(all);
    assertThat(stored.current()).isEqualTo(contexts.current());
    assertThat(stored.isChosen()).isEqualTo(contexts.isChosen());
    if (all.isEmpty()) {
      return;
    }
    Context first = all.getFirst();
    Contexts selected = assertDoesNotThrow(() -> contexts.withCurrent(first.name()));
    assertThat(selected.current()).isEqualTo(first.name());
    assertThat(selected.all()).isEqualTo(all);
    assertThat(selected.isChosen()).isFalse();
    Contexts chosen = assertDoesNotThrow(() -> contexts.withChosen(first.name()));
    assertThat(chosen.isChosen()).isTrue();
    assertThat(chosen.all()).isEqualTo(all);
    Contexts removed = assertDoesNotThrow(() -> chosen.without(first.name()));
    assertThat(removed.current()).isEmpty();
    assertThat(removed.all()).isEqualTo(all.subList(1, all.size()));
    assertThat(contexts.with(first).all()).isEqualTo(all); // It may reject a value's quotes.
  }
}
