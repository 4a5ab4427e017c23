package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import io.sandstore.block.HolderMask;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Outcome;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/**
 * Keeps released feature levels frozen. The fixture holds logs that this package's tests produced,
 * with the CRC32C of the outcomes and of the final snapshot that release 0.3.0 computes from each.
 * A difference means that nodes of two releases would diverge: move the change to a new level, and
 * never update the fixture.
 */
class ReleasedLogsTest {

  private static final Path FIXTURE = Path.of("src/test/resources/formats/logs-0.3.0.gz");

  private record Entry(long index, Batch batch, int outcomesChecksum) {}

  private record Log(String name, FeatureLevel level, List<Entry> entries, int snapshotChecksum) {}

  @Test
  void logsOfRelease030ReplayToTheSameOutcomesAndState() throws IOException {
    assertAll(logs().stream().<Executable>map(log -> () -> replay(log)));
  }

  @Test
  void fixtureHasEveryCommandOfLevel10() throws IOException {
    Stream<Command.OpCase> recorded =
        logs().stream()
            .flatMap(log -> log.entries().stream())
            .flatMap(entry -> entry.batch().getCommandsList().stream())
            .map(Command::getOpCase)
            .distinct();
    assertThat(recorded)
        .containsAll(
            Command.getDescriptor().getOneofs().getFirst().getFields().stream()
                .map(
                    op ->
                        Command.newBuilder()
                            .setField(op, Command.getDefaultInstance().getField(op))
                            .build())
                .filter(
                    command -> FeatureLevel.RELEASE_0_3.includes(Operations.of(command).level()))
                .map(Command::getOpCase)
                .toList());
  }

  private static void replay(Log log) throws IOException {
    Namespace namespace =
        new Namespace(
            new NamespaceModelTest.Memory(),
            new HolderMask(),
            FeatureLevel.newest(),
            log.level(),
            Optional.empty());
    ConcurrentScan scan = new ConcurrentScan(namespace);
    for (Entry entry : log.entries()) {
      List<Outcome> outcomes = namespace.apply(entry.index(), entry.batch());
      scan.after(entry.batch());
      CRC32C checksum = new CRC32C();
      outcomes.forEach(outcome -> checksum.update(outcome.toByteArray()));
      assertThat((int) checksum.getValue())
          .as(() -> "%s: %s returned %s".formatted(log.name(), entry, outcomes))
          .isEqualTo(entry.outcomesChecksum());
    }
    CRC32C checksum = new CRC32C();
    try (StateMachine.Frozen frozen = namespace.freeze()) {
      frozen.writeTo(new CheckedOutputStream(OutputStream.nullOutputStream(), checksum));
    }
    assertThat((int) checksum.getValue())
        .as("%s: snapshot", log.name())
        .isEqualTo(log.snapshotChecksum());
  }

  private static List<Log> logs() throws IOException {
    List<Log> logs = new ArrayList<>();
    try (DataInputStream in =
        new DataInputStream(
            new BufferedInputStream(new GZIPInputStream(Files.newInputStream(FIXTURE))))) {
      while (in.readBoolean()) {
        String name = in.readUTF();
        FeatureLevel level = FeatureLevel.numbered(in.readByte()).orElseThrow();
        List<Entry> entries = new ArrayList<>();
        while (in.readBoolean()) {
          entries.add(new Entry(in.readLong(), Batch.parseDelimitedFrom(in), in.readInt()));
        }
        logs.add(new Log(name, level, entries, in.readInt()));
      }
    }
    return logs;
  }
}
