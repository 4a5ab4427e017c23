package io.sandstore.client.internal.shard;

import static io.sandstore.client.internal.shard.LineScanner.PART_BYTES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LineScannerTest {

  private static final Path FIXTURE = Path.of("src/test/resources/formats/line-index-v1");

  /** Scans a part of a file that has the text at an offset, and one long line before it. */
  private static ShardTables scan(String text, long offset, long start) throws IOException {
    byte[] bytes = text.getBytes(UTF_8);
    byte[] filler = new byte[100_001];
    Arrays.fill(filler, (byte) 'x');
    long size = offset + bytes.length;
    TarParser.Source file =
        (into, at) -> {
          assertThat(at).isGreaterThanOrEqualTo(LineScanner.firstByte(start));
          assertThat(at + into.remaining()).isLessThanOrEqualTo(LineScanner.endByte(start, size));
          int count = Math.min(into.remaining(), filler.length);
          if (at < offset) {
            into.put(filler, 0, (int) Math.min(count, offset - at));
          } else {
            into.put(bytes, (int) (at - offset), count);
          }
        };
    return LineScanner.scan(file, size, start);
  }

  /** Returns the number of lines, and then the offsets. */
  private static List<Integer> numbers(ShardTables index) throws IOException {
    ByteBuffer table = index.samples().contents();
    List<Integer> numbers = new ArrayList<>(List.of(table.getInt()));
    for (table.position(16); table.hasRemaining(); ) {
      numbers.add(table.getInt());
    }
    return numbers;
  }

  @Test
  void version1IsWrittenAndRead() throws IOException {
    ShardTables index = scan("\ufeff1\r\n\r\n \t\n 2\n3", 0, 0);
    ByteBuffer file = ByteBuffer.allocate((int) index.storedBytes());
    index.encode().forEach(file::put);
    if (Boolean.getBoolean("formats.write")) {
      Files.write(FIXTURE, file.array());
    }
    byte[] stored = Files.readAllBytes(FIXTURE);
    assertThat(file.array()).isEqualTo(stored);
    assertThat(numbers(ShardTables.decode((into, at) -> into.put(stored[(int) at]), stored.length)))
        .containsExactly(5, 3, 11, 14);
  }

  @Test
  void recordsAreTheLinesThatAreNotBlank() throws IOException {
    Random random = new Random(1);
    String[] pieces = {"\n", "\r\n", " ", "\t", "a", "\u028a", "x".repeat(37)};
    for (int length : new int[] {1, 2, 3, 5, 8, 20, 100, 100_000}) {
      StringBuilder text = new StringBuilder();
      random.ints(length, 0, pieces.length).forEach(piece -> text.append(pieces[piece]));
      List<Integer> expected = new ArrayList<>(List.of(0));
      int offset = 0;
      for (String line : text.toString().split("(?<=\n)", 0)) {
        expected.set(0, expected.getFirst() + 1);
        if (!line.isBlank()) {
          expected.add(offset);
        }
        offset += line.getBytes(UTF_8).length;
      }
      assertThat(numbers(scan(text.toString(), 0, 0))).isEqualTo(expected);
    }
  }

  @Test
  void lineBelongsToThePartInWhichItStarts() throws IOException {
    assertThat(numbers(scan("\na\nb", PART_BYTES - 1, 0))).containsExactly(1, 0);
    assertThat(numbers(scan("\na\nb", PART_BYTES - 1, PART_BYTES))).containsExactly(2, 0, 2);
    assertThat(numbers(scan("\n  a\nb", PART_BYTES - 2, 0))).containsExactly(2, 0, PART_BYTES - 1);
    assertThat(numbers(scan("\n  a\nb", PART_BYTES - 2, PART_BYTES))).containsExactly(1, 3);
    assertThat(numbers(scan("\n\r\nb", PART_BYTES - 2, 0))).containsExactly(2, 0);
    assertThat(numbers(scan("xx", PART_BYTES, PART_BYTES))).containsExactly(0);
    String indented = "\n " + " ".repeat(LineScanner.LOOKAHEAD_BYTES) + "a";
    assertThat(numbers(scan(indented, PART_BYTES - 2, 0))).containsExactly(2, 0, PART_BYTES - 1);
  }

  @Test
  void recordsOfAPartAreBounded() throws IOException {
    String most = "1\n".repeat(LineScanner.RECORDS_MAX);
    assertThat(scan(most, 0, 0).storedBytes()).isBetween(32_000_000L, (long) EntryTable.BYTES_MAX);
    assertThatThrownBy(scan(most + "1", 0, 0).samples()::contents).hasMessageContaining("split");
  }
}
