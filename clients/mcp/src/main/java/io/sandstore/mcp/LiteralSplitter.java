package io.sandstore.mcp;

import java.util.ArrayList;
import java.util.List;

/** Splits text with Knuth-Morris-Pratt, because {@code indexOf} is quadratic on repetitive text. */
final class LiteralSplitter {
  private final String separator;
  private final int[] borders;

  /** The separator must not be empty. */
  LiteralSplitter(String separator) {
    this.separator = separator;
    this.borders = new int[separator.length()];
    for (int i = 1; i < borders.length; i++) {
      borders[i] = extend(borders[i - 1], separator.charAt(i));
    }
  }

  List<String> split(String text) {
    List<String> parts = new ArrayList<>();
    int start = 0;
    int matched = 0;
    for (int i = 0; i < text.length(); i++) {
      matched = extend(matched, text.charAt(i));
      if (matched == borders.length) {
        parts.add(text.substring(start, i + 1 - matched));
        start = i + 1;
        matched = 0;
      }
    }
    parts.add(text.substring(start));
    return parts;
  }

  private int extend(int matched, char next) {
    int length = matched;
    while (length > 0 && separator.charAt(length) != next) {
      length = borders[length - 1];
    }
    return separator.charAt(length) == next ? length + 1 : 0;
  }
}
