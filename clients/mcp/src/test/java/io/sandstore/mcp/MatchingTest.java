package io.sandstore.mcp;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.text.internal.Wildcards;
import java.util.Random;
import org.junit.jupiter.api.Test;

class MatchingTest {
  private final Random random = new Random(1);

  private String word(String alphabet, int lengthMax) {
    StringBuilder word = new StringBuilder();
    random
        .ints(1L + random.nextInt(lengthMax), 0, alphabet.length())
        .forEach(i -> word.append(alphabet.charAt(i)));
    return word.toString();
  }

  @Test
  void globsAndSplitsAgreeWithRegularExpressions() {
    for (int i = 0; i < 2000; i++) {
      String text = word("ab", 16);
      String glob = word("ab*?", 6);
      String separator = word("ab", 5);
      assertThat(Wildcards.matches(glob, text))
          .as("%s on %s", glob, text)
          .isEqualTo(text.matches(glob.replace("?", ".").replace("*", ".*")));
      assertThat(new LiteralSplitter(separator).split(text))
          .containsExactly(text.split(separator, -1));
    }
  }
}
