package io.sandstore.mount.internal.nfs;

import java.text.Normalizer;
import java.util.Arrays;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** The names that differ from a given one only in their Unicode normalization. Immutable. */
final class EquivalentNames {

  private static final Pattern MARKS = Pattern.compile("\\p{M}");
  private static final String HIGHEST = Character.toString(Character.MAX_CODE_POINT);

  /** Initialized by the first search that needs a second page. */
  private static final class Decomposable {
    /** No later plane has a canonical decomposition. */
    private static final int END = 0x30000;

    static final int[] CHARACTERS =
        IntStream.range(0, END)
            .filter(c -> !Normalizer.isNormalized(Character.toString(c), Normalizer.Form.NFD))
            .toArray();

    static final int[] FIRST_PARTS =
        Arrays.stream(CHARACTERS)
            .map(c -> decompose(Character.toString(c)).codePointAt(0))
            .toArray();
  }

  private final String composed;
  private final String decomposed;
  private final String letters;

  EquivalentNames(String name) {
    composed = Normalizer.normalize(name, Normalizer.Form.NFC);
    decomposed = decompose(name);
    letters = lettersOf(name);
  }

  boolean includes(String name) {
    return Normalizer.normalize(name, Normalizer.Form.NFC).equals(composed);
  }

  /**
   * Returns a position in a sorted listing, at or after {@code last}, up to which none of these
   * names follows. So a search reads only a few pages of a large directory.
   */
  String skipFrom(String last) {
    StringBuilder prefix = new StringBuilder();
    int matched = 0;
    for (int character : last.codePoints().toArray()) {
      String next = lettersOf(Character.toString(character));
      if (!letters.startsWith(next, matched)) {
        String position = prefix.appendCodePoint(lastMismatch(character, matched)) + HIGHEST;
        return Names.fits(position) && !last.startsWith(position) ? position : last;
      }
      prefix.appendCodePoint(character);
      matched += next.length();
    }
    return last;
  }

  /** Returns the end of a run of characters that cannot follow the matched letters either. */
  private int lastMismatch(int character, int matched) {
    IntStream composites =
        IntStream.range(0, Decomposable.CHARACTERS.length)
            .filter(i -> decomposed.indexOf(Decomposable.FIRST_PARTS[i]) >= 0)
            .map(i -> Decomposable.CHARACTERS[i]);
    int last =
        IntStream.concat(decomposed.codePoints(), composites)
            .filter(
                c -> c > character && letters.startsWith(lettersOf(Character.toString(c)), matched))
            .map(c -> c - 1)
            .min()
            .orElse(Character.MAX_CODE_POINT);
    return last == Character.MAX_SURROGATE ? Character.MIN_SURROGATE - 1 : last;
  }

  private static String decompose(String text) {
    return Normalizer.normalize(text, Normalizer.Form.NFD);
  }

  /** Returns the text without accents and other marks, which all its forms have in common. */
  private static String lettersOf(String text) {
    return MARKS.matcher(decompose(text)).replaceAll("");
  }
}
