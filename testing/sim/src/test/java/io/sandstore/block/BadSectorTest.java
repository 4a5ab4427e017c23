package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Pages of the first segment that can be neither read nor synced. Pages 0 and 7 are its labels. */
class BadSectorTest {
  private static final Host HOST = JvmHost.create(2).with((_, _) -> {});
  private static final int PAGE = SegmentFormat.PAGE;
  private static final String FIRST = SegmentWriter.path(0);

  @TempDir Path directory;
  private Set<Integer> badPages = Set.of();
  private boolean diskFull;

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 3, 7})
  void storeStartsWithAllReadableBlocksAndAcceptsRepairs(int page) throws IOException {
    put(open(), 1, 3);
    badPages = Set.of(page);

    BlockStore store = open();
    for (long id = 1; id <= 3; id++) {
      assertThat(store.has(id)).isEqualTo(id != page);
      if (id == page) {
        put(store, id, id);
      }
    }
    put(store, 4, 20);

    assertIntact(open(), 1, 20);
    Files.delete(directory.resolve(FIRST));
    assertIntact(open(), 1, 20);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void badUnusedPageHaltsOnlyOnce(int page) throws IOException {
    badPages = Set.of(page);
    assertThatThrownBy(() -> put(open(), 1, 6)).hasMessageContaining("halted");

    put(open(), page, 10);
    put(open(), 11, 20);

    assertIntact(open(), 1, 20);
  }

  @Test
  void segmentIsUsedAgainAfterATransientFailure() throws IOException {
    badPages = Set.of(2);
    assertThatThrownBy(() -> put(open(), 1, 2)).hasMessageContaining("halted");
    badPages = Set.of();

    put(open(), 3, 6);

    assertThat(new FileDisk(directory).list("blocks")).containsExactly("00000.segment");
  }

  @Test
  void blocksThatCannotMoveAreReadableButNotAcknowledgedAgain() throws IOException {
    put(open(), 1, 3);
    badPages = Set.of(3);
    diskFull = true;

    SegmentBlockStore store = open();

    assertIntact(store, 1, 2);
    assertThatThrownBy(() -> store.makeDurable(1)).isInstanceOf(NoRoomException.class);

    diskFull = false;
    store.tidy();
    Files.delete(directory.resolve(FIRST));
    assertIntact(open(), 1, 2);
  }

  @Test
  void segmentWithoutAReadableLabelIsLeftUntouched() throws IOException {
    put(open(), 1, 3);
    badPages = Set.of(0, 7);

    put(open(), 4, 10);

    badPages = Set.of();
    assertIntact(open(), 1, 10);
  }

  /** The header and 127 entries are in page 1, and the next 128 entries in page 2. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void badPageOfABatchLosesOnlyItsOwnEntries(int page) throws IOException {
    BlockStore store = open();
    for (long id = 1; id <= 400; id++) {
      store.stage(id, content(id).array());
    }
    store.force();
    badPages = Set.of(page);

    assertThat(open().count()).isEqualTo(page == 1 ? 273 : 272);
  }

  private static ByteBuffer content(long id) {
    return ByteBuffer.allocate(Long.BYTES).putLong(0, id);
  }

  /** Each block takes one page. */
  private static void put(BlockStore store, long first, long last) throws IOException {
    for (long id = first; id <= last; id++) {
      store.put(id, content(id), ChunkSums.of(content(id), Telemetry.NONE));
    }
  }

  private static void assertIntact(BlockStore store, long first, long last) throws IOException {
    for (long id = first; id <= last; id++) {
      try (BufferPool.Lease lease = store.read(id, 0, Long.BYTES)) {
        assertThat(lease.buffer()).as("block %d", id).isEqualTo(content(id));
      }
    }
  }

  private SegmentBlockStore open() throws IOException {
    Disk real = new FileDisk(directory);
    Disk faulty =
        (Disk)
            Proxy.newProxyInstance(
                Disk.class.getClassLoader(),
                new Class<?>[] {Disk.class},
                (_, method, arguments) -> {
                  if (diskFull && method.getName().equals("allocate")) {
                    throw new NoRoomException("the disk is full");
                  }
                  Object result = method.invoke(real, arguments);
                  return result instanceof DiskFile file && FIRST.equals(arguments[0])
                      ? new FaultyFile(file)
                      : result;
                });
    return new SegmentBlockStore(HOST, faulty, 0, 8L * PAGE);
  }

  private final class FaultyFile implements DiskFile {
    private final DiskFile file;
    private boolean wroteBadPage;

    FaultyFile(DiskFile file) {
      this.file = file;
    }

    private boolean isBad(long position, int length) {
      return badPages.stream()
          .anyMatch(page -> position / PAGE <= page && page <= (position + length - 1) / PAGE);
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      if (isBad(position, into.remaining())) {
        throw new IOException("Input/output error");
      }
      return file.read(into, position);
    }

    @Override
    public void write(ByteBuffer from, long position) throws IOException {
      wroteBadPage |= isBad(position, from.remaining());
      file.write(from, position);
    }

    @Override
    public void force() throws IOException {
      if (wroteBadPage) {
        throw new IOException("Input/output error");
      }
    }

    @Override
    public long size() throws IOException {
      return file.size();
    }

    @Override
    public void truncate(long size) throws IOException {
      file.truncate(size);
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
