package io.sandstore.namespace.internal.table;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class KeysTest {

  @Test
  void namesAtTheEdgesOfTheSurrogateRangeSortAsTheirUtf8Bytes() {
    List<String> names = new ArrayList<>(List.of("", "a".repeat(2000)));
    for (int code : new int[] {'a', 0xff, 0xd7ff, 0xe000, 0xffff, 0x10000, 0x103ff, 0x10ffff}) {
      names.add(Character.toString(code));
      names.add("a" + Character.toString(code));
    }
    for (String a : names) {
      for (String b : names) {
        int order = Keys.Dentry.BY_BYTES.compare(new Keys.Dentry(1, a), new Keys.Dentry(1, b));
        int bytes = Arrays.compareUnsigned(a.getBytes(UTF_8), b.getBytes(UTF_8));
        assertThat(Integer.signum(order)).as("%s and %s", a, b).isEqualTo(Integer.signum(bytes));
      }
    }
  }
}
