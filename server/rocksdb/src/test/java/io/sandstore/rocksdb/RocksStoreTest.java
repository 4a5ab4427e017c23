package io.sandstore.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.SortedStore.Row;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RocksStoreTest {
  private static final int ROWS = 3000;

  private final List<String> halts = new ArrayList<>();
  private final Host host = JvmHost.create(2).with((reason, _) -> halts.add(reason));

  @TempDir Path data;

  private RocksStore store() throws IOException {
    return new RocksStore(host, new MetadataDirectory(data), 32 << 20);
  }

  private static byte[] key(int number) {
    return ByteBuffer.allocate(4).putInt(number).array();
  }

  private static Iterator<Row> rows(int from, int to) {
    return IntStream.range(from, to).mapToObj(i -> new Row(key(i), key(-i))).iterator();
  }

  private static List<Row> all(RocksStore store) {
    return store.scan(key(0), key(-1), 2 * ROWS);
  }

  private long fill() throws IOException {
    try (RocksStore store = store()) {
      return store.commit(store.commit(0, rows(0, ROWS)), rows(0, 1));
    }
  }

  private Path file(long checkpoint, String part) throws IOException {
    try (Stream<Path> files =
        Files.list(new Checkpoints(data.resolve("metadata")).path(checkpoint))) {
      return files
          .filter(file -> file.getFileName().toString().contains(part))
          .sorted()
          .findFirst()
          .orElseThrow();
    }
  }

  @Test
  void tableIsScrubbedOncePerPeriodAcrossRestarts() throws IOException {
    long checkpoint = fill();
    Duration period = Duration.ofDays(7);
    FileTime due = FileTime.fromMillis(host.clock().millis() - period.toMillis());
    Files.setLastModifiedTime(file(checkpoint, ".sst"), due);
    for (int start = 0; start < 2; start++) {
      try (RocksStore store = store()) {
        store.open(checkpoint);
        assertThat(store.scrubNext(period)).isEqualTo(start == 0);
        assertThat(store.scrubNext(period)).isFalse();
      }
    }
  }

  @Test
  void aRestartForgetsCommitsAfterItsCheckpoint() throws IOException {
    long checkpoint = fill();
    for (int start = 0; start < 2; start++) {
      try (RocksStore store = store()) {
        store.open(checkpoint);
        assertThat(all(store)).hasSize(ROWS);
        store.commit(checkpoint, rows(ROWS, ROWS + 1));
        assertThat(all(store)).hasSize(ROWS + 1);
        assertThatThrownBy(() -> store.commit(checkpoint, rows(0, 1)))
            .isInstanceOf(InterruptedIOException.class);
      }
    }
  }

  @Test
  void anIntactCheckpointOpensAfterDamageElsewhere() throws IOException {
    long checkpoint = fill();
    new MetadataDirectory(data).markDamaged();
    try (RocksStore store = store()) {
      store.open(checkpoint);
      assertThat(all(store)).hasSize(ROWS);
    }
    assertThat(new MetadataDirectory(data).isMarkedDamaged()).isFalse();
  }

  @Test
  void unpublishedCheckpointsDoNotAccumulate() throws IOException {
    long published = fill();
    try (RocksStore store = store()) {
      store.open(published);
      long last = published;
      for (int i = 0; i < 4; i++) {
        last = store.commit(last, rows(0, 1));
      }
      store.open(published);
      assertThat(data.resolve("metadata").toFile().list()).hasSize(3);
    }
  }

  @Test
  void aCommitThatRunsOutOfSpaceAtAnyStepChangesNothing() throws Exception {
    assumeThat(run("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", data.toString()))
        .as("a tmpfs may be mounted here")
        .isZero();
    try (RocksStore store = store()) {
      long base = fill();
      store.open(base);
      store.keepOnly(base);
      int filler = (int) Files.getFileStore(data).getUsableSpace();
      int failures = 0;
      for (long next = 0; next == 0; filler -= 4096) {
        Files.write(data.resolve("filler"), new byte[filler]);
        try {
          next = store.commit(base, rows(ROWS, 2 * ROWS));
          store.open(next);
        } catch (NoRoomException e) {
          failures++;
          assertThat(all(store)).hasSize(ROWS);
        }
      }
      assertThat(failures).isGreaterThan(10);
      assertThat(all(store)).hasSize(2 * ROWS);
      assertThat(halts).isEmpty();
    } finally {
      run("umount", "-l", data.toString());
    }
  }

  private static int run(String... command) throws Exception {
    return new ProcessBuilder(command).start().waitFor();
  }

  @Test
  void aCheckpointSharesUnchangedFilesAndReplacesOlderOnes() throws IOException {
    long first = fill();
    try (RocksStore store = store()) {
      store.open(first);
      long second = store.commit(first, rows(0, 1));
      assertThat(Files.isSameFile(file(first, ".sst"), file(second, ".sst"))).isTrue();
      store.keepOnly(second);
      assertThatThrownBy(() -> store.open(first)).isInstanceOf(CorruptLogException.class);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"get", "scan", "export", "scrub"})
  void aFlippedBitHaltsAndIsRemembered(String reader) throws IOException {
    long checkpoint = fill();
    byte[] bytes = Files.readAllBytes(file(checkpoint, ".sst"));
    bytes[bytes.length / 2] ^= 1;
    Files.write(file(checkpoint, ".sst"), bytes);
    try (RocksStore store = store()) {
      store.open(checkpoint);
      assertThatThrownBy(
              () -> {
                switch (reader) {
                  case "get" ->
                      rows(0, ROWS)
                          .forEachRemaining(
                              row -> assertThat(store.get(row.key())).isEqualTo(row.value()));
                  case "scan" -> all(store);
                  case "export" -> store.export(checkpoint, OutputStream.nullOutputStream());
                  default -> store.scrubNext(Duration.ZERO);
                }
              })
          .isInstanceOf(IllegalStateException.class);
    }
    assertThat(halts).singleElement().asString().contains("checksum mismatch");
    try (RocksStore store = store()) {
      assertThatThrownBy(() -> store.open(checkpoint)).isInstanceOf(CorruptLogException.class);
    }
    new MetadataDirectory(data).setAside();
    try (RocksStore store = store()) {
      assertThat(all(store)).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {".sst", "MANIFEST", "CURRENT"})
  void aTruncatedOrMissingFileDoesNotOpen(String name) throws IOException {
    long checkpoint = fill();
    Path file = file(checkpoint, name);
    Files.write(file, Arrays.copyOf(Files.readAllBytes(file), (int) Files.size(file) * 3 / 4));
    try (RocksStore store = store()) {
      assertThatThrownBy(() -> store.open(checkpoint)).isInstanceOf(CorruptLogException.class);
      Files.delete(file);
      assertThatThrownBy(() -> store.open(checkpoint)).isInstanceOf(CorruptLogException.class);
    }
  }
}
