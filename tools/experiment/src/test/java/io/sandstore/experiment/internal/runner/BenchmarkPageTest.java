package io.sandstore.experiment.internal.runner;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;

class BenchmarkPageTest {

  private static final Path ROOT = Path.of("../..");

  @Test
  void pagePlotsAndReadmeMatchTheCommittedResults() throws IOException {
    Publication publication = new Publication(ROOT);
    Map<String, String> files = publication.generate(publication.resultFile().read());
    assertThat(files).containsKeys("docs/benchmarks.md", "README.md");
    files.forEach(
        (path, text) ->
            assertThat(ROOT.resolve(path))
                .as("%s is stale: run 'bin/experiment page'", path)
                .usingCharset(UTF_8)
                .hasContent(text));
  }
}
