package io.sandstore.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ShardIndex.Member;
import io.sandstore.client.internal.shard.ShardScanner;
import io.sandstore.client.internal.shard.TarParser;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;

class ShardScannerTest {

  private static byte[] tar(List<String> names) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {

      for (String name : names) {
        TarArchiveEntry entry =
            name.length() < 100
                ? new TarArchiveEntry(name)
                : new TarArchiveEntry("long") {
                  @Override
                  public Map<String, String> getExtraPaxHeaders() {
                    return Map.of("path", name);
                  }
                };
        entry.setSize(1);
        tar.putArchiveEntry(entry);
        tar.write(1);
        tar.closeArchiveEntry();
      }
    }
    return bytes.toByteArray();
  }

  private static ShardIndex scan(byte[] tar) throws IOException {
    return new ShardIndex(
        ShardScanner.scan(
            (into, at) ->
                into.put(tar, (int) at, Math.min(into.remaining(), tar.length - (int) at)),
            tar.length));
  }

  @Test
  void lastMemberOfANameCounts() throws IOException {
    assertThat(scan(tar(List.of("b", "a", "./b"))).members())
        .containsExactly(new Member("a", 1536, 1), new Member("b", 2560, 1));
  }

  @Test
  void everyTruncationIsDetected() throws IOException {
    byte[] tar = tar(List.of("a", "x".repeat(200)));
    for (int length = 0; length < tar.length - 512; length += 64) {
      byte[] cut = Arrays.copyOf(tar, length);
      assertThatThrownBy(() -> scan(cut), "%d bytes", length)
          .hasMessageContaining("invalid tar entry");
    }
  }

  @Test
  void corruptHeaderIsDetected() throws IOException {
    byte[] tar = tar(List.of("a", "b"));
    tar[1024] = 'c';
    assertThatThrownBy(() -> scan(tar)).hasMessageContaining("offset 1024");
  }

  @Test
  void headersAreBounded() throws IOException {
    String longest = "x".repeat(TarParser.HEADER_BYTES_MAX - 2 * 512 - "64512 path=\n".length());
    assertThat(scan(tar(List.of(longest))).members()).hasSize(1);
    assertThatThrownBy(() -> scan(tar(List.of(longest + "x"))))
        .hasMessageContaining("invalid tar entry");
  }

  @Test
  void readErrorIsNotReportedAsAnInvalidShard() {
    PosixException timeout = new PosixException(Errno.ETIMEDOUT, "timeout");
    assertThatThrownBy(
            () ->
                ShardScanner.scan(
                    (_, _) -> {
                      throw timeout;
                    },
                    1024))
        .isSameAs(timeout);
  }

  @Test
  void invalidShardIsScannedOnce() {
    ShardIndexes cache = new ShardIndexes(1 << 20);
    FileVersion version = new FileVersion(1, 0, 0);
    assertThatThrownBy(() -> cache.get(version, () -> scan(new byte[1])))
        .hasMessageContaining("invalid tar");
    assertThatThrownBy(() -> cache.get(version, () -> scan(tar(List.of()))))
        .hasMessageContaining("invalid tar");
  }

  @Test
  void cacheEvictsTheLeastRecentlyUsedIndex() throws IOException {
    ShardIndex index = scan(tar(List.of("a")));
    ShardIndexes cache = new ShardIndexes(2 * index.heapBytes());
    for (int inode : new int[] {1, 2, 1, 3}) {
      cache.get(new FileVersion(inode, 0, 0), () -> index);
    }
    assertThat(
            IntStream.of(1, 2, 3)
                .filter(inode -> cache.find(new FileVersion(inode, 0, 0)).isPresent()))
        .containsExactly(1, 3);
  }
}
