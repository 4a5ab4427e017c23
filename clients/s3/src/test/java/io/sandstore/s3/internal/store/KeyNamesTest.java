package io.sandstore.s3.internal.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class KeyNamesTest {

  private static final String[] PIECES = {
    "a",
    "b",
    "/",
    "/",
    ".",
    "..",
    "-",
    " ",
    "%",
    "\u00fc",
    "\ue000",
    "\uffff",
    "\ud83d\ude00",
    ".s3o-",
    ".s3d-",
    ".s3c-",
    "n".repeat(120),
    "\u4e2d".repeat(50)
  };

  private static String key(Random random) {
    StringBuilder key = new StringBuilder();
    for (int i = random.nextInt(9); i >= 0; i--) {
      key.append(PIECES[random.nextInt(PIECES.length)]);
    }
    return key.toString();
  }

  @Test
  void noTwoKeysShareAPathAndNoneLeavesTheBucket() throws Exception {
    Random random = new Random(1);
    Map<List<String>, String> taken = new HashMap<>();
    for (int i = 0; i < 200_000; i++) {
      String key = key(random);
      if (KeyNames.bytes(key) > 1024) {
        continue;
      }
      ObjectName name = ObjectName.of(key);
      for (List<String> path : List.of(name.path(), name.beside())) {
        assertThat(taken.merge(path, key, (old, now) -> old)).isEqualTo(key);
        for (String part : path) {
          assertThat(KeyNames.bytes(part)).isBetween(1, 255);
          assertThat(part).isNotIn(".", "..").doesNotContain("/");
        }
      }
    }
  }

  @Test
  void theOrderIsThatOfTheBytes() {
    Random random = new Random(2);
    for (int i = 0; i < 100_000; i++) {
      String one = key(random);
      String other = key(random);
      int bytes =
          Arrays.compareUnsigned(
              one.getBytes(StandardCharsets.UTF_8), other.getBytes(StandardCharsets.UTF_8));
      assertThat(Integer.signum(KeyNames.ORDER.compare(one, other)))
          .as("%s and %s", one, other)
          .isEqualTo(Integer.signum(bytes));
      String after = KeyNames.after(one);
      assertThat(KeyNames.ORDER.compare(one + "\uffff".repeat(3), after)).isNegative();
    }
  }

  @Test
  void longKeysAreRefused() {
    assertThatThrownBy(() -> ObjectName.of("k".repeat(1025))).hasMessageContaining("1024");
    assertThatThrownBy(() -> ObjectName.of("/".repeat(1000))).hasMessageContaining("slashes");
  }
}
