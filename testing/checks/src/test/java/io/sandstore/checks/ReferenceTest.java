package io.sandstore.checks;

import static org.assertj.core.api.SoftAssertions.assertSoftly;

import io.sandstore.cli.Reference;
import io.sandstore.cli.SampleCluster;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Checks the generated pages of the manual against the code. */
class ReferenceTest {

  @Test
  void theGeneratedPagesAreCurrent() throws Exception {
    Map<String, String> pages;
    try (SampleCluster cluster = SampleCluster.start()) {
      pages = Reference.pages(cluster);
    }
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
