package io.sandstore.namespace.internal.table;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class XattrTableTest {
  private static final String MD5 = "content-md5: 1B2M2Y8AsgTpgAmY7PhCfg==\n";
  private static final String CRC32 = MD5 + "x-amz-checksum-crc32: /+8Aqw==\n";
  private static final String CRC32C = MD5 + "x-amz-checksum-crc32c: yZRlqg==\n";
  private static final Keys.Xattr SUMS = new Keys.Xattr(5, Keys.SUMS);

  private final XattrTable table = new XattrTable();

  @Test
  void theUsualChecksumsOfAnObjectTake72Bytes() {
    for (String text : List.of(MD5, CRC32, CRC32C)) {
      table.put(SUMS, ByteString.copyFromUtf8(text));
      assertThat(table.get(SUMS).toStringUtf8()).isEqualTo(text);
      assertThat(table.bytes()).isEqualTo(72);
    }
  }

  /** Includes base64 with stray bits or misplaced padding, which decodes to the same bytes. */
  @Test
  void everyValueThatDiffersInOneByteIsReturnedUnchanged() {
    for (String text : List.of(MD5, CRC32, CRC32C)) {
      for (int at = 0; at < text.length(); at++) {
        for (int other = 0; other < 256; other++) {
          byte[] bytes = text.getBytes(UTF_8);
          bytes[at] = (byte) other;
          ByteString value = ByteString.copyFrom(bytes);
          table.put(SUMS, value);
          assertThat(table.get(SUMS)).isEqualTo(value);
        }
      }
    }
  }

  @Test
  void randomChangesMatchASortedMapAlsoWhileFrozen() {
    Random random = new Random(1);
    TreeMap<Keys.Xattr, ByteString> model = new TreeMap<>();
    for (int round = 0; round < 50; round++) {
      List<Map.Entry<Keys.Xattr, ByteString>> frozen = Table.head(model, Integer.MAX_VALUE);
      List<Map.Entry<Keys.Xattr, ByteString>> read = new ArrayList<>();
      table.freeze();
      for (var slice = table.nextSlice(3); !slice.isEmpty(); slice = table.nextSlice(3)) {
        read.addAll(slice);
        change(model, random);
      }
      assertThat(read).isEqualTo(frozen);
      change(model, random);
      assertThat(table.all()).containsExactlyEntriesOf(model);
      assertThat(table.bytes())
          .isEqualTo(
              model.entrySet().stream()
                  .mapToLong(row -> XattrRow.of(row.getKey(), row.getValue()).weight())
                  .sum());
    }
  }

  private void change(TreeMap<Keys.Xattr, ByteString> model, Random random) {
    List<String> names = List.of("user.a", "user.s3.headers", Keys.SUMS, "user.z");
    List<String> values = List.of("", "x", MD5, CRC32, CRC32C);
    for (int i = 0; i < 5; i++) {
      Keys.Xattr key = new Keys.Xattr(random.nextInt(8), names.get(random.nextInt(names.size())));
      if (random.nextInt(3) == 0) {
        assertThat(table.remove(key)).isEqualTo(model.remove(key));
      } else {
        ByteString value = ByteString.copyFromUtf8(values.get(random.nextInt(values.size())));
        table.put(key, value);
        model.put(key, value);
      }
      Keys.Xattr end = new Keys.Xattr(key.inode() + 1, "");
      var expected = model.subMap(key, true, end, false);
      assertThat(Table.head(table.range(key, end), 9)).isEqualTo(Table.head(expected, 9));
      assertThat(table.first(key, end)).isEqualTo(expected.firstEntry());
      assertThat(table.last(key, end)).isEqualTo(expected.lastEntry());
    }
  }
}
