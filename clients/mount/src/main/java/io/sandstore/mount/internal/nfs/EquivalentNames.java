package io.sandstore.mount.internal.nfs;

import java.text.Normalizer;
import java.util.regex.Pattern;

/** The names that differ from a given one only in their Unicode normalization. Immutable. */
final class EquivalentNames {

  private static final Pattern MARKS = Pattern.compile("\\p{M}");
  private static final int ASCII_MAX = 0x7f;
  private static final String HIGHEST = Character.toString(Character.MAX_CODE_POINT);

  private final String composed;
  private final String letters;

  EquivalentNames(String name) {
    composed = Normalizer.normalize(name, Normalizer.Form.NFC);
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
    if (character >= ASCII_MAX) {
      return character;
    }
    boolean ahead = matched < letters.length() && letters.charAt(matched) > character;
    return ahead ? Math.min(letters.charAt(matched) - 1, ASCII_MAX) : ASCII_MAX;
  }

  /** Returns the text without accents and other marks, which all its forms have in common. */
  private static String lettersOf(String text) {
    return MARKS.matcher(Normalizer.normalize(text, Normalizer.Form.NFD)).replaceAll("");
  }
}
