package io.sandstore.checks;

import static org.assertj.core.api.SoftAssertions.assertSoftly;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Checks the generated pages of the manual against the code. */
@ExtendWith(SharedCluster.Resolver.class)
class ReferenceTest {

  @Test
  void theGeneratedPagesAreCurrent(SharedCluster shared) {
    Map<String, String> pages = shared.referencePages();
    assertSoftly(
        softly ->
            pages.forEach(
                (path, text) ->
                    softly
                        .assertThat(Path.of("../..", path))
                        .as("%s is stale: run 'make reference'", path)
                        .usingCharset(StandardCharsets.UTF_8)
                        .hasContent(text)));
  }
}
