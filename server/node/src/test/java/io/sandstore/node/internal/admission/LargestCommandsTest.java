package io.sandstore.node.internal.admission;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Command;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Applies every type of command at its largest admitted size, in a JVM with the smallest heap. */
class LargestCommandsTest {

  @TempDir Path directory;

  @Test
  void everyCommandTypeHasAnEntry() {
    for (Command.OpCase type : EnumSet.complementOf(EnumSet.of(Command.OpCase.OP_NOT_SET))) {
      assertThat(LargestCommands.of(type)).as("entries for %s", type).isNotEmpty();
    }
  }

  @Tag("slow")
  @Test
  void admittedCommandsFitIntoANearlyFullHeap() throws Exception {
    run("heap", 20_000, 8 << 20);
  }

  @Tag("long")
  @Tag("metadata")
  @Test
  void admittedCommandsFitIntoANearlyFullHeapWithRocksDb() throws Exception {
    run("rocksdb", 20_000, 8 << 20);
  }

  @Tag("long")
  @Tag("metadata")
  @ParameterizedTest
  @ValueSource(strings = {"heap", "rocksdb"})
  void admittedCommandsFitWhenTheyMayUseTheWholeHeap(String engine) throws Exception {
    run(engine, engine.equals("heap") ? 60_000 : 99_000, 64 << 20);
  }

  private void run(String engine, int files, int roomBytes) throws Exception {
    Path output = directory.resolve("output");
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx64m",
                "-Xms64m",
                "-Xmn2m",
                "-XX:+UseSerialGC",
                "-XX:MarkSweepAlwaysCompactCount=1",
                "-XX:+UseCompactObjectHeaders",
                "-XX:+ExitOnOutOfMemoryError",
                "-XX:TieredStopAtLevel=1",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                SmallHeapNode.class.getName(),
                directory.toString(),
                engine,
                Integer.toString(files),
                Integer.toString(roomBytes))
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(10, TimeUnit.MINUTES)).isTrue();
      assertThat(process.exitValue()).as(Files.readString(output)).isZero();
    } finally {
      process.destroyForcibly();
    }
  }
}
