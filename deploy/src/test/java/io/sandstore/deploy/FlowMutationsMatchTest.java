package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.PlantedInFlowsTest.Fault;
import io.sandstore.deploy.StandIns.Edit;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the mutations of {@link PlantedInFlowsTest} still apply, without running them. */
class FlowMutationsMatchTest {

  private static final Path FLOWS = ManifestsTest.ROOT.resolve("deploy/flows");

  @ParameterizedTest
  @EnumSource
  void everyEditMatchesItsScriptExactlyOnce(Fault fault, @TempDir Path copies) throws IOException {
    assertThat(fault.edits).isNotEmpty();
    for (Edit edit : fault.edits) {
      if (!Files.exists(copies.resolve(edit.file()))) {
        Files.copy(FLOWS.resolve(edit.file()), copies.resolve(edit.file()));
      }
      edit.apply(copies);
    }
  }

  @ParameterizedTest
  @EnumSource
  void namedTestExists(Fault fault) {
    String name = fault.test.replaceFirst("\\[.*", "");
    List<Method> methods =
        Arrays.stream(BadDayTest.class.getDeclaredMethods())
            .filter(method -> method.getName().equals(name))
            .toList();
    assertThat(methods).as("BadDayTest.%s", name).hasSize(1);
    if (!name.equals(fault.test)) {
      int row = Integer.parseInt(fault.test.replaceAll(".*\\[|]", ""));
      ValueSource rows = methods.getFirst().getAnnotation(ValueSource.class);
      assertThat(rows.strings()).as("rows of %s", name).hasSizeGreaterThan(row);
    }
  }
}
