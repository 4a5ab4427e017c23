package io.sandstore.checks.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.checks.SharedCluster;
import io.sandstore.cli.Surface;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Compares what scripts can depend on with the record of the earlier releases. */
@ExtendWith(SharedCluster.Resolver.class)
class SurfaceTest {

  private static final Path ROOT = Path.of("../..");

  private static Surface today;

  @BeforeAll
  static void queryTheProduct(SharedCluster shared) throws Exception {
    today = Surface.of(ROOT, shared.cluster());
  }

  @Test
  void everyRecordedEntryIsStillOffered() throws IOException {
    assertThat(today.missing(record())).as("entries of %s that are gone", Surface.RECORD).isEmpty();
  }

  @Test
  void anEntryThatIsNotOfferedIsReported() {
    List<String> gone =
        List.of(
            "chart values.environment enum laptop,gone",
            "chart values.gone type string",
            "chart values.image pattern none",
            "chart values.replicas minimum 0",
            "command sandstore gone",
            "exit 3 of: stat /missing",
            "flag sandstore ls --gone",
            "json status [].gone string",
            "json status [].term string",
            "make gone",
            "mcp gone type object",
            "mcp list.limit maximum 1000000000",
            "mcp read required none",
            "metric sandstore_gone gauge",
            "route node GET /livez 404",
            "setting node SANDSTORE_GONE");
    assertThat(today.missing(gone)).isEqualTo(gone);
  }

  @Test
  void aConstraintThatHasBeenRelaxedIsNotReported() {
    assertThat(
            today.missing(
                List.of(
                    "chart values.environment enum edge",
                    "chart values.replicas minimum 2",
                    "mcp list.limit maximum 5",
                    "mcp list.path pattern ^a$",
                    "mcp read required offset,path")))
        .isEmpty();
  }

  @Test
  void theRecordIsSortedAndHasEveryKindOfEntry() throws IOException {
    assertThat(record()).isSorted().doesNotHaveDuplicates();
    assertThat(record().stream().map(entry -> entry.split(" ")[0]))
        .contains(
            "chart", "command", "exit", "flag", "json", "make", "mcp", "metric", "route",
            "setting");
  }

  private static List<String> record() throws IOException {
    return Files.readAllLines(ROOT.resolve(Surface.RECORD));
  }
}
