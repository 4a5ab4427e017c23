package io.sandstore.block;

import static io.sandstore.block.BlockStoreContract.content;
import static io.sandstore.block.Encodings.text;
import static io.sandstore.block.Encodings.zstd;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.component.BlockCodec;
import io.sandstore.crash.CrashDisk;
import io.sandstore.fuzz.Seeds;
import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests what a codec saves, costs and may get wrong. */
class EncodedBlocksTest {

  private static final Host HOST = JvmHost.create(4);
  private static final int LARGEST = Frame.PAYLOAD_BYTES_MAX;

  private final BlockCodec zstd = zstd(1).orElseThrow();
  private final MapMedium medium = new MapMedium();
  private final AtomicInteger encoded = new AtomicInteger();
  private final AtomicInteger decoded = new AtomicInteger();

  /** Returns zstd, counting its calls and passing what it decodes through a function. */
  private Optional<BlockCodec> observed(UnaryOperator<byte[]> fault) {
    return Optional.of(
        new BlockCodec() {
          @Override
          public byte[] encode(byte[] chunk) throws IOException {
            encoded.incrementAndGet();
            return zstd.encode(chunk);
          }

          @Override
          public byte[] decode(byte[] bytes, int length) throws IOException {
            decoded.incrementAndGet();
            return fault.apply(zstd.decode(bytes, length));
          }
        });
  }

  private BlockStore inMedium(UnaryOperator<byte[]> fault) throws IOException {
    return new MediumBlockStore(HOST, new CrashDisk(), 0, medium, observed(fault));
  }

  private static void put(BlockStore store, long id, byte[] data) throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(data);
    store.put(id, bytes, ChunkSums.of(bytes, Telemetry.NONE));
  }

  private static byte[] read(BlockStore store, long id, int offset, int length) throws IOException {
    try (BufferPool.Lease lease = store.read(id, offset, length)) {
      byte[] bytes = new byte[lease.buffer().remaining()];
      lease.buffer().get(bytes);
      return bytes;
    }
  }

  private long storedBytes() {
    return medium.capacity - medium.space().freeBytes();
  }

  @Test
  void sourceFilesTakeAtMostHalfTheirSize() throws IOException {
    BlockStore store = inMedium(bytes -> bytes);
    long bytes = 0;
    try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        put(store, store.count() + 1, Files.readAllBytes(file));
        bytes += Files.size(file);
      }
    }
    assertThat(storedBytes()).isPositive().isLessThan(bytes / 2);
  }

  @Test
  void smallReadOfTheLargestBlockDecodesOneChunk() throws IOException {
    BlockStore store = inMedium(bytes -> bytes);
    byte[] data = text(1, LARGEST);
    put(store, 1, data);
    assertThat(storedBytes()).isLessThan(LARGEST / 2);
    decoded.set(0);
    assertThat(read(store, 1, 3_000_000, 4096))
        .isEqualTo(Arrays.copyOfRange(data, 3_000_000, 3_004_096));
    assertThat(decoded).hasValue(1);
  }

  @Test
  void incompressibleBlockIsOnlySampledAndIsSentFromItsFile() throws IOException {
    BlockStore store = new FileBlockStore(HOST, new CrashDisk(), 0, observed(bytes -> bytes));
    put(store, 1, content(1, LARGEST));
    assertThat(encoded).hasValue(10);
    try (BlockStore.Chunks chunks = store.find(1, 0, LARGEST)) {
      assertThat(chunks.region()).isNotNull();
    }
    assertThat(decoded).hasValue(0);
  }

  @Test
  void responseTakesNoPooledBufferAndDecodesEachChunkOnce() throws IOException {
    BlockStore store = inMedium(bytes -> bytes);
    put(store, 1, text(1, LARGEST));
    decoded.set(0);
    try (BlockStore.Chunks chunks = store.find(1, 0, LARGEST)) {
      assertThat(HOST.buffers().used()).isZero();
      chunks.region().readInto(ByteBuffer.allocate(1), LARGEST - 1);
      ByteBuffer sent = ByteBuffer.allocate(LARGEST);
      while (sent.position() < LARGEST) {
        sent.limit(Math.min(LARGEST, sent.position() + 50_000));
        chunks.region().readInto(sent, sent.position());
      }
      assertThat(sent.flip()).isEqualTo(ByteBuffer.wrap(text(1, LARGEST)));
    }
    assertThat(decoded).hasValue(LARGEST / BlockStore.CHUNK_BYTES);
  }

  @Test
  void replayReplacesASmallBlockThatTheCodecCannotDecode() throws IOException {
    CrashDisk disk = new CrashDisk();
    for (Optional<BlockCodec> codec : List.of(zstd(1), observed(EncodedBlocksTest::lossy))) {
      BlockStore store = new SegmentBlockStore(HOST, disk, 0, 1 << 20, codec);
      store.stage(1, text(1, 30_000));
      store.force();
      assertThat(read(store, 1, 0, 30_000)).isEqualTo(text(1, 30_000));
    }
  }

  private static byte[] lossy(byte[] bytes) {
    bytes[0] ^= 1;
    return bytes;
  }

  private static byte[] throwing(byte[] bytes) {
    throw new NoClassDefFoundError("a library for " + bytes.length + " bytes");
  }

  @Test
  void codecThatIsLossyOrThrowsLosesNothing() throws IOException {
    put(inMedium(EncodedBlocksTest::lossy), 1, text(1, 100_000));
    put(inMedium(EncodedBlocksTest::throwing), 2, text(2, 100_000));
    BlockStore store = inMedium(EncodedBlocksTest::throwing);
    assertThat(read(store, 1, 0, 100_000)).isEqualTo(text(1, 100_000));
    assertThat(read(store, 2, 0, 100_000)).isEqualTo(text(2, 100_000));
  }

  @Test
  void faultyLaterJarFailsReadsButMakesNoBlockCorrupt() throws IOException {
    put(inMedium(bytes -> bytes), 1, text(1, 100_000));
    BlockStore store = inMedium(EncodedBlocksTest::lossy);
    assertThatThrownBy(() -> store.read(1, 0, 10))
        .isNotInstanceOf(CorruptBlockException.class)
        .hasMessageContaining("restore the jar");
    assertThat(store.scrub(1)).isTrue();
    assertThatThrownBy(() -> store.requireDecodable(1)).hasMessageContaining("restore the jar");
    inMedium(bytes -> bytes).requireDecodable(1);
  }

  @Test
  void everyFlippedByteIsFoundAndNoneGivesWrongData() throws IOException {
    BlockStore store = inMedium(bytes -> bytes);
    byte[] data = new byte[140_000];
    System.arraycopy(text(1, 1500), 0, data, 65_000, 1500);
    put(store, 1, data);
    byte[] stored = medium.blocks.get(1L);
    assertThat(stored.length).isLessThan(2000);
    for (int at = 0; at < stored.length; at++) {
      stored[at] ^= (byte) (1 << at % 8);
      assertThat(store.verify(1)).as("byte %d", at).isFalse();
      try {
        assertThat(Arrays.equals(read(store, 1, 0, data.length), data)).isTrue();
      } catch (CorruptBlockException found) {
        // Any other exception would prevent the repair.
      }
      stored[at] ^= (byte) (1 << at % 8);
    }
  }

  @Test
  void replayedSmallBlockSurvivesAHigherLevel() throws IOException {
    CrashDisk disk = new CrashDisk();
    for (int level : new int[] {12, 1, 12}) {
      BlockStore store = new FileBlockStore(HOST, disk, 0, zstd(level));
      store.stage(1, text(1, 30_000));
      store.force();
      assertThat(read(store, 1, 0, 30_000)).isEqualTo(text(1, 30_000));
    }
  }

  @Test
  void compactionOfSegmentsKeepsBlocksEncoded() throws IOException {
    CrashDisk disk = new CrashDisk();
    SegmentBlockStore store =
        new SegmentBlockStore(HOST, disk, 0, 32 << 10, observed(bytes -> bytes));
    for (long id = 1; id <= 30; id++) {
      put(store, id, text(id, 10_000));
      if (id % 5 != 0) {
        store.delete(id);
      }
    }
    assertThat(store.clean()).isPositive();
    assertThat(encoded).hasValue(30);
    BlockStore reopened = new SegmentBlockStore(HOST, disk.afterKill(), 0, 32 << 10, zstd(1));
    for (long id = 5; id <= 30; id += 5) {
      assertThat(read(reopened, id, 0, 10_000)).isEqualTo(text(id, 10_000));
    }
  }

  private static Disk diskWith(String path, String fixture) throws IOException {
    CrashDisk disk = new CrashDisk();
    try (DiskFile file = disk.open(path, true)) {
      file.write(ByteBuffer.wrap(Seeds.fixture("blocks", fixture)), 0);
    }
    return disk;
  }

  @Test
  void fixturesOfTheFormatAreRead() throws IOException {
    Disk file = diskWith("blocks/05/0000000000000005", "block-v2-zstd");
    Disk segment = diskWith("blocks/00000.segment", "segment-v1-zstd");
    assertThat(read(new FileBlockStore(HOST, file, 0, zstd(1)), 5, 0, 70_000))
        .isEqualTo(text(5, 70_000));
    assertThat(read(new SegmentBlockStore(HOST, segment, 0, 32 << 10, zstd(1)), 5, 0, 70_000))
        .isEqualTo(text(5, 70_000));
    assertThatThrownBy(() -> new FileBlockStore(HOST, file, 0).read(5, 0, 1))
        .hasMessageContaining("the profile has no codec");
  }
}
