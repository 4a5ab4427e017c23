package io.sandstore.checks.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.checks.SharedCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs a program that was compiled against 0.1.0 on today's classes and today's cluster. */
@Tag("long")
@Tag("upgrade")
@ExtendWith(SharedCluster.Resolver.class)
class OldProgramTest {

  private static final Path SOURCE = Path.of("src/test/resources/compatibility/OldProgram.java");

  @Test
  void aProgramCompiledAgainstTheFirstReleaseRunsUnchanged(SharedCluster shared, @TempDir Path work)
      throws Exception {
    List<Path> old = new ArrayList<>(ClassPath.libraries());
    old.add(Release.V0_1_0.jar());
    List<Path> today = new ArrayList<>(ClassPath.libraries());
    today.addAll(ClassPath.shipped());
    today.add(Javac.compile(List.of(SOURCE), old, work));
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    ProcessBuilder builder =
        new ProcessBuilder(
                java, "-XX:TieredStopAtLevel=1", "-cp", ClassPath.join(today), "OldProgram")
            .redirectOutput(work.resolve("out").toFile())
            .redirectError(work.resolve("err").toFile());
    builder.environment().putAll(shared.cluster().clientEnvironment());
    Process program = builder.start();
    program.waitFor(2, TimeUnit.MINUTES);
    assertThat(program.destroyForcibly().waitFor())
        .as(Files.readString(work.resolve("err")))
        .isZero();
    assertThat(Files.readAllLines(work.resolve("out")))
        .containsExactly(
            "config: PT1M 65536 2 1024",
            "stat: equal true, mode 600, mtime 2000, size 5",
            "leader: has the role PRIMARY",
            "transferLeadership: moved true",
            "telemetry: bytes counted true, load 0.0",
            "peer: greeted true, done true true",
            "errno: 1000 true 08e807",
            "NodeStatus.leader: 32016e n n true",
            "Header.leader: 22016e n n true",
            "holders: 1005 2005 2005 5 5 5 true");
  }
}
