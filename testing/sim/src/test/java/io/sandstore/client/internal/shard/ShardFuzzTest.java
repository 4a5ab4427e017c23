package io.sandstore.client.internal.shard;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.rpc.PosixException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Tar shards and their stored indexes. The checksums of each input are corrected first. */
@Tag("slow")
class ShardFuzzTest {

  private static final int CHECKSUM_AT = 148;

  static Stream<Arguments> archives() throws Exception {
    return Seeds.accepted(
        ShardFuzzTest::scan,
        tar(TarArchiveOutputStream.LONGFILE_POSIX),
        tar(TarArchiveOutputStream.LONGFILE_GNU));
  }

  static Stream<Arguments> indexes() throws Exception {
    byte[] tar = tar(TarArchiveOutputStream.LONGFILE_GNU);
    return Seeds.accepted(ShardFuzzTest::load, encode(ShardScanner.scan(source(tar), tar.length)));
  }

  @MethodSource("archives")
  @FuzzTest
  void archive(byte[] data) throws Exception {
    Bounds.check(ShardFuzzTest::scan, data, PosixException.class);
  }

  @MethodSource("indexes")
  @FuzzTest
  void index(byte[] data) throws Exception {
    Bounds.check(ShardFuzzTest::load, data, PosixException.class);
  }

  private static void scan(byte[] data) throws IOException {
    check(ShardScanner.scan(source(withTarChecksums(data)), data.length), data.length);
  }

  private static void load(byte[] data) throws IOException {
    check(decode(withIndexChecksums(data)), Long.MAX_VALUE);
  }

  /** The index survives being stored, and each member is inside the shard and found by name. */
  private static void check(ShardTables tables, long shardBytes) {
    byte[] stored = encode(tables);
    assertThat(encode(assertDoesNotThrow(() -> decode(stored)))).isEqualTo(stored);
    if (tables.entries().isError()) {
      return;
    }
    EntryTable table = new EntryTable(tables.entries());
    for (int member = 0; member < table.members(); member++) {
      assertThat(table.offset(member)).isNotNegative();
      assertThat(table.size(member)).isBetween(0L, shardBytes - table.offset(member));
      if (table.name(member).indexOf(0xfffd) < 0) { // Other names are not UTF-8.
        assertThat(table.find("./" + table.name(member))).isEqualTo(member);
      }
    }
  }

  private static byte[] tar(int longNames) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
      tar.setLongFileMode(longNames);
      for (String name : List.of("./0.jpg", "0.txt", "directory/".repeat(11) + "1.jpg")) {
        TarArchiveEntry file = new TarArchiveEntry(name);
        file.setModTime(0L);
        file.setSize(1);
        tar.putArchiveEntry(file);
        tar.write(new byte[] {'x'});
        tar.closeArchiveEntry();
      }
      TarArchiveEntry link = new TarArchiveEntry("2.jpg", TarConstants.LF_LINK);
      link.setModTime(0L);
      link.setLinkName("0.jpg");
      tar.putArchiveEntry(link);
      tar.closeArchiveEntry();
    }
    return bytes.toByteArray();
  }

  /** Takes each block for a header whose checksum field starts with '0'. */
  private static byte[] withTarChecksums(byte[] data) {
    byte[] tar = data.clone();
    for (int at = 0; at + TarParser.BLOCK_BYTES <= tar.length; at += TarParser.BLOCK_BYTES) {
      if (tar[at + CHECKSUM_AT] == '0') {
        Arrays.fill(tar, at + CHECKSUM_AT, at + CHECKSUM_AT + 8, (byte) ' ');
        int sum = 0;
        for (int i = 0; i < TarParser.BLOCK_BYTES; i++) {
          sum += tar[at + i] & 0xff;
        }
        ByteBuffer.wrap(tar).put(at + CHECKSUM_AT, "%06o\0".formatted(sum).getBytes(US_ASCII));
      }
    }
    return tar;
  }

  /** Gives the entries all bytes after the samples, if the samples fit. */
  private static byte[] withIndexChecksums(byte[] data) {
    byte[] index = data.clone();
    ByteBuffer header = ByteBuffer.wrap(index);
    int body = index.length - ShardTables.HEADER_BYTES;
    if (body >= 0) {
      int samples = header.getInt(16);
      if (samples >= 0 && samples <= body) {
        header.putInt(20, crc(index, ShardTables.HEADER_BYTES, samples));
        header.putInt(28, body - samples);
        header.putInt(32, crc(index, ShardTables.HEADER_BYTES + samples, body - samples));
      }
      header.putInt(36, crc(index, 0, 36));
    }
    return index;
  }

  private static int crc(byte[] bytes, int offset, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, offset, length);
    return (int) crc.getValue();
  }

  private static TarParser.Source source(byte[] file) {
    return (into, offset) -> {
      assertThat(offset).isBetween(0L, file.length - 1L);
      into.put(file, (int) offset, Math.min(into.remaining(), file.length - (int) offset));
    };
  }

  private static ShardTables decode(byte[] file) throws IOException {
    return ShardTables.decode(source(file), file.length);
  }

  private static byte[] encode(ShardTables tables) {
    ByteBuffer file = ByteBuffer.allocate((int) tables.storedBytes());
    tables.encode().forEach(file::put);
    return file.array();
  }
}
