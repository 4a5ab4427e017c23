package io.sandstore.checks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.devcluster.internal.JvmOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Inspects the AOT caches that the build has written. */
class AotCachesTest {

  private static final Path TARGET = Path.of("../../tools/cli/target");

  /** A method that the training compiled only at level 1 never reaches C2. LM is a level mask. */
  @ParameterizedTest
  @ValueSource(strings = {"servers.aot", "commands.aot"})
  void hotMethodsAreNotPinnedToC1(String name) throws Exception {
    assumeTrue(Files.exists(TARGET.resolve(name)), "the build has not written " + name);
    List<String> command = JvmOptions.of("jvm_common");
    command.addFirst(JvmOptions.java());
    command.addAll(
        List.of(
            "-XX:AOTCache=" + TARGET.resolve(name),
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:+AOTPrintTrainingInfo",
            "-XX:+PrintSharedArchiveAndExit"));
    Process java = new ProcessBuilder(command).redirectErrorStream(true).start();
    List<String> lines = new String(java.getInputStream().readAllBytes(), UTF_8).lines().toList();

    assertThat(lines.stream().filter(line -> line.contains(" java.util.HashMap "))).isNotEmpty();
    assertThat(lines.stream().filter(line -> line.contains(" M java/util/HashMap[A].getNode(")))
        .noneMatch(line -> line.contains(" LM2 "));
  }
}
