package io.sandstore.mcp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.text.internal.ShellPattern;
import java.io.IOException;
import java.util.List;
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
  void pathPatternsAgreeWithRegularExpressions() throws IOException {
    for (int i = 0; i < 2000; i++) {
      String path = String.join("/", word("ab", 6).split(""));
      String names = word("ab*#", 4);
      String glob = "./" + String.join("/", names.split("")).replace("#", "**");
      String regex = names.replaceAll("[ab]", "/$0").replace("*", "/.").replace("#", "(/.)*");
      assertThat(new Glob(glob).matches(path))
          .as("%s on %s", glob, path)
          .isEqualTo(("/" + path).matches(regex));
    }
  }

  @Test
  void bracesNestAndAreLiteralWithoutAChoice() throws IOException {
    Glob nested = new Glob("{*.{c,h}{,pp},doc/*}");
    assertThat(List.of("x/a.c", "a.hpp", "doc/a")).allMatch(nested::matches);
    assertThat(List.of("a.cp", "x/doc/a")).noneMatch(nested::matches);
    for (String literal : List.of("{{name}}", "a{b,c", "a,b}", "[id].tsx")) {
      assertThat(new Glob(literal).matches(literal)).as(literal).isTrue();
    }
  }

  @Test
  void patternsAreBounded() throws IOException {
    assertThat(new Glob("{a,b}".repeat(6)).matches("abbaab")).isTrue();
    assertThat(new Glob("*".repeat(Glob.CHARS_MAX)).matches("a")).isTrue();
    assertThatThrownBy(() -> new Glob("{a,b}".repeat(200))).hasMessageContaining("64 alternatives");
    assertThatThrownBy(() -> new Glob("*".repeat(Glob.CHARS_MAX + 1))).hasMessageContaining("1024");
    assertThatThrownBy(() -> new Glob("/work/*")).hasMessageContaining("directory as path");
  }

  @Test
  void globsAndSplitsAgreeWithRegularExpressions() {
    for (int i = 0; i < 2000; i++) {
      String text = word("ab", 16);
      String glob = word("ab*?", 6);
      String separator = word("ab", 5);
      assertThat(ShellPattern.ofWildcards(glob).matches(text))
          .as("%s on %s", glob, text)
          .isEqualTo(text.matches(glob.replace("?", ".").replace("*", ".*")));
      assertThat(new LiteralSplitter(separator).split(text))
          .containsExactly(text.split(separator, -1));
    }
  }
}
