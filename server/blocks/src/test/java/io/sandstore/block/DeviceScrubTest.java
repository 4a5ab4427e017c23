package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.sandstore.host.ChunkSums;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DeviceScrubTest {

  private static final int BYTES = 4 << 20;

  private final Host host = JvmHost.create(2);
  @TempDir Path directory;
  private boolean badSector;

  private BlockStore storeWithBlock(boolean segments, Disk disk) throws IOException {
    BlockStore store =
        segments
            ? new SegmentBlockStore(host, disk, 0, 8 << 20)
            : new FileBlockStore(host, disk, 0);
    put(store);
    assertThat(store.verify(1)).isTrue(); // Fills the page cache.
    return store;
  }

  private static void put(BlockStore store) throws IOException {
    ByteBuffer data = ByteBuffer.allocate(BYTES);
    new Random(1).nextBytes(data.array());
    store.copy(1, data, ChunkSums.of(data, Telemetry.NONE));
  }

  private static long bytesReadFromDevices() throws IOException {
    return Files.readAllLines(Path.of("/proc/self/io")).stream()
        .filter(line -> line.startsWith("read_bytes"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .sum();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void cachedBlockIsReadFromTheDevice(boolean segments) throws IOException {
    assumeThat(Files.getFileStore(directory).type()).isIn("ext4", "xfs");
    BlockStore store = storeWithBlock(segments, new FileDisk(directory));
    long before = bytesReadFromDevices();
    assertThat(store.scrub(1)).isTrue();
    assertThat(bytesReadFromDevices() - before).isGreaterThanOrEqualTo(BYTES);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void onlyReplicaWithABadSectorIsRewrittenFromTheCache(boolean segments) throws Exception {
    BlockStore store = storeWithBlock(segments, faulty(Disk.class, new FileDisk(directory), false));
    badSector = true;
    assertThat(store.verify(1)).isTrue();
    assertThat(store.scrub(1)).isFalse();
    assertThat(store.verify(1)).isFalse();
    LocalMember alone = new SyntheticMember(1).local;
    LocalMember local =
        new LocalMember(
            host, alone.cluster, alone.id, alone.catalog, store, alone.placement, alone.budget);
    BlockFetcher fetcher = new BlockFetcher(local, false, _ -> {});
    CorruptBlocks corrupt = new CorruptBlocks(local, fetcher, new PresenceCheck(local, fetcher));
    corrupt.replace(1);
    assertThat(corrupt.repaired).hasValue(1);
    assertThat(store.scrub(1)).isTrue();
  }

  /** Wraps a disk or file. With a bad sector, uncached reads fail until the next write. */
  private <T> T faulty(Class<T> type, T real, boolean uncached) {
    return SyntheticMember.proxy(
        type,
        (_, method, arguments) -> {
          String name = method.getName();
          badSector &= !name.equals("write");
          if (badSector && uncached && name.startsWith("read")) {
            throw new IOException("Input/output error");
          }
          try {
            Object result = method.invoke(real, arguments);
            return result instanceof DiskFile file
                ? faulty(DiskFile.class, file, name.equals("openUncached"))
                : result;
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        });
  }
}
