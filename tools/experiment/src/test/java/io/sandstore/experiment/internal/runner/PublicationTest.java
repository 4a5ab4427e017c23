package io.sandstore.experiment.internal.runner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.experiment.internal.runner.Result.Sample;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PublicationTest {

  private static final String README =
      """
      Before
      <!-- Begin of the output of `make benchmarks`. -->
      old
      <!-- End of the output of `make benchmarks`. -->
      After
      """;
  private static final List<Sample> SAMPLES =
      List.of(
          new Sample(1, "ours", "put", "/s", 1000),
          new Sample(2, "ours", "put", "/s", 9000),
          new Sample(3, "ours", "put", "/s", 2000),
          new Sample(1, "peer", "put", "/s", 4000));

  @TempDir Path root;

  @BeforeEach
  void createCheckout() throws IOException {
    Files.createDirectories(root.resolve("testing/benchmarks"));
    Files.writeString(root.resolve("README.md"), README);
    Files.writeString(root.resolve("testing/benchmarks/readme.md.in"), "{{b; put, /s; ours}}\n");
    page(
        """
        {{setup; a; processor}}
        | {{a; put, /s; ours~, peer, ours/peer}} |
        {{plot; a, b; ours/peer; Puts}}
        """);
  }

  private void page(String text) throws IOException {
    Files.writeString(root.resolve("testing/benchmarks/page.md.in"), text);
  }

  private static Result result(String step, Map<String, String> changes, List<Sample> samples) {
    Map<String, String> setup = new HashMap<>();
    List.of("memory", "system", "Java", "disk").forEach(key -> setup.put(key, "same"));
    setup.put("commit", "abc123");
    setup.put("processor", "$1 CPU");
    setup.putAll(changes);
    return new Result(step, setup, List.of("ours", "peer"), List.of(), samples);
  }

  private static List<Result> results(Map<String, String> changesOfB) {
    return List.of(result("a", Map.of(), SAMPLES), result("b", changesOfB, SAMPLES));
  }

  private void assertRejected(List<Result> results, String message) {
    assertThatThrownBy(() -> new Publication(root).publish(results))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
    assertThat(root.resolve("docs")).doesNotExist();
  }

  @Test
  void publishedFilesAreReproducedFromThePublishedResults() throws IOException {
    Path run = root.resolve("run");
    Result unnamed = result("the runner's name", Map.of(), SAMPLES);
    for (String file : List.of("a.json", "b.json", "c.partial")) {
      new ResultFile(run.resolve(file)).put(unnamed);
    }
    Publication publication = new Publication(root);
    publication.publish(Publication.readRun(run));

    assertThat(root.resolve("docs/benchmarks.md"))
        .hasContent(
            """
            $1 CPU
            | 2,000 (1,000 to 9,000) | 4,000 | 0.50 |
            ![Puts](figures/benchmarks-a.svg)
            """);
    assertThat(root.resolve("README.md")).hasContent(README.replace("old", "\n2,000\n"));
    assertThat(root.resolve("docs/figures/benchmarks-a.svg")).content().contains("put b: 0.500");
    assertThat(publication.resultFile().read()).isEqualTo(results(Map.of()));
    assertThat(publication.generate(publication.resultFile().read()))
        .hasSize(3)
        .allSatisfy((path, text) -> assertThat(root.resolve(path)).hasContent(text));
  }

  @Test
  void missingStepsAndValuesAreRejected() throws IOException {
    assertRejected(List.of(), "the step a has no result");
    assertRejected(List.of(result("a", Map.of(), SAMPLES)), "the step b has no result");
    page("{{a; put, MB/s; ours}}");
    assertRejected(results(Map.of()), "the step a has no value of 'put, MB/s' for ours");
    page("{{a; put, /s; *}}");
    assertRejected(results(Map.of()), "no value of 'put, /s' for *");
    page("{{a}}");
    assertRejected(results(Map.of()), "malformed placeholder {{a}}");
  }

  @Test
  void resultsOfTwoCommitsOrMachinesAreRejected() {
    assertRejected(results(Map.of("commit", "def")), "'abc123' in the step a, but 'def' in b");
    assertRejected(results(Map.of("processor", "other")), "not of one run: the processor");
    assertRejected(results(Map.of("commit", "abc123 with changes")), "did not measure a commit");
  }

  @Test
  void onlyTheSlowLinkStepCanBeAddedFromAnotherCommit() throws IOException {
    page("a\n{{if; slow-link}}\n{{setup; slow-link; commit}}\n{{end}}\n");
    Publication publication = new Publication(root);
    publication.publish(results(Map.of()));
    assertThat(root.resolve("docs/benchmarks.md")).hasContent("a\n");

    Map<String, String> later = Map.of("commit", "def");
    List<Result> run = List.of(result("b", later, SAMPLES), result("slow-link", later, SAMPLES));
    publication.publish(publication.withStep("slow-link", run));
    assertThat(root.resolve("docs/benchmarks.md")).hasContent("a\ndef\n");
    assertThatThrownBy(() -> publication.publish(publication.withStep("b", run)))
        .hasMessageContaining("not of one run");
  }

  @Test
  void failedOperationsAreRejected() {
    Result failed = result("b", Map.of(), List.of(new Sample(1, "ours", "put", Run.ERRORS, 1)));
    assertRejected(List.of(result("a", Map.of(), SAMPLES), failed), "ONLY=b");
  }

  @Test
  void quickResultsAreOnlyPreviewed() throws IOException {
    List<Result> quick = results(Map.of(Runner.QUICK, "yes"));
    new Publication(root).preview(quick, root.resolve("preview"));
    assertThat(root.resolve("preview/docs/benchmarks.md")).content().contains("0.50");
    assertRejected(quick, "the step b ran in quick mode");
    assertThat(root.resolve("README.md")).hasContent(README);
  }

  @Test
  void readmeWithoutMarkersIsRejected() throws IOException {
    Files.writeString(root.resolve("README.md"), "Text\n");
    assertRejected(results(Map.of()), "README.md needs the line");
  }
}
