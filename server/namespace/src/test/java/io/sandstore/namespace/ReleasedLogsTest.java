package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import io.sandstore.block.HolderMask;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.replication.Format;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.StateMachine;
import io.sandstore.rocksdb.RocksStore;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Keeps released feature levels frozen. Each fixture holds logs that this package's tests produced,
 * with the CRC32C of the outcomes and of the final snapshot that its release computes from each. A
 * difference means that nodes of two releases would diverge: move the change to a new level, and
 * never update a fixture.
 */
class ReleasedLogsTest {

  private record Entry(long index, Batch batch, int outcomesChecksum) {}

  private record Log(
      String name,
      FeatureLevel level,
      int walkLimit,
      boolean hasMember,
      List<Entry> entries,
      int snapshotChecksum) {}

  @ParameterizedTest
  @ValueSource(strings = {"0.3.0", "0.4.0", "0.5.0"})
  void logsOfAReleaseReplayToTheSameOutcomesAndState(String release) throws IOException {
    assertAll(logs(release).stream().<Executable>map(log -> () -> replayOnHeap(log)));
  }

  @Tag("long")
  @Tag("metadata")
  @ParameterizedTest
  @ValueSource(strings = {"0.3.0", "0.4.0", "0.5.0"})
  void logsOfAReleaseReplayAlikeWithMetadataOnDisk(String release, @TempDir Path directory)
      throws IOException {
    List<Log> logs =
        logs(release).stream()
            .filter(log -> Format.NAMESPACE_ON_DISK.isAllowedAt(log.level().number()))
            .toList();
    assertThat(logs).isNotEmpty();
    assertAll(logs.stream().<Executable>map(log -> () -> replayOnDisk(log, directory)));
  }

  @ParameterizedTest
  @CsvSource({"0.3.0, RELEASE_0_3", "0.4.0, RELEASE_0_4", "0.5.0, RELEASE_0_5"})
  void fixtureHasEveryCommandOfItsLevel(String release, FeatureLevel level) throws IOException {
    Stream<Command.OpCase> recorded =
        logs(release).stream()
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
                .filter(command -> level.includes(Operations.of(command).level()))
                .map(Command::getOpCase)
                .toList());
  }

  private static Namespace replay(Log log, Optional<SortedStore> store) {
    Namespace namespace =
        new Namespace(
            new NamespaceModelTest.Memory(),
            new HolderMask(),
            FeatureLevel.newest(),
            log.level(),
            Optional.empty(),
            store);
    if (log.hasMember()) {
      namespace.configure(TestNamespace.empty().configuration());
    }
    namespace.state.tree.walkLimit = log.walkLimit();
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
    return namespace;
  }

  private static void replayOnDisk(Log log, Path directory) throws IOException {
    try (RocksStore store = DiskNamespace.store(Files.createTempDirectory(directory, "log"))) {
      assertThat(replay(log, Optional.of(store)).digest())
          .as("%s: state", log.name())
          .isEqualTo(replay(log, Optional.empty()).digest());
    }
  }

  private static void replayOnHeap(Log log) throws IOException {
    CRC32C checksum = new CRC32C();
    try (StateMachine.Frozen frozen = replay(log, Optional.empty()).freeze()) {
      frozen.writeTo(new CheckedOutputStream(OutputStream.nullOutputStream(), checksum));
    }
    assertThat((int) checksum.getValue())
        .as("%s: snapshot", log.name())
        .isEqualTo(log.snapshotChecksum());
  }

  private static List<Log> logs(String release) throws IOException {
    Path fixture = Path.of("src/test/resources/formats/logs-" + release + ".gz");
    boolean extended = !release.equals("0.3.0");
    List<Log> logs = new ArrayList<>();
    try (DataInputStream in =
        new DataInputStream(
            new BufferedInputStream(new GZIPInputStream(Files.newInputStream(fixture))))) {
      while (in.readBoolean()) {
        String name = in.readUTF();
        FeatureLevel level = FeatureLevel.numbered(in.readByte()).orElseThrow();
        // A low limit reaches the code for large trees with few entries.
        int walkLimit = extended ? in.readInt() : Limits.TREE_ENTRIES_MAX;
        List<Entry> entries = new ArrayList<>();
        while (in.readBoolean()) {
          entries.add(new Entry(in.readLong(), Batch.parseDelimitedFrom(in), in.readInt()));
        }
        logs.add(new Log(name, level, walkLimit, extended, entries, in.readInt()));
      }
    }
    return logs;
  }
}
