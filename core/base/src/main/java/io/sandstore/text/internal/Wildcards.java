package io.sandstore.text.internal;

/** Matches the patterns of bucket policies and file searches. */
public final class Wildcards {

  private Wildcards() {}

  /**
   * Returns true if the pattern matches the whole text: {@code *} matches any characters and {@code
   * ?} one. Takes time proportional to the product of the lengths at worst.
   */
  public static boolean matches(String pattern, String text) {
    int p = 0;
    int t = 0;
    int afterStar = -1;
    int starEnd = 0;
    while (t < text.length()) {
      boolean more = p < pattern.length();
      if (more && pattern.charAt(p) == '*') {
        afterStar = ++p;
        starEnd = t;
      } else if (more && pattern.charAt(p) == '?') {
        p++;
        t += Character.charCount(text.codePointAt(t));
      } else if (more && pattern.charAt(p) == text.charAt(t)) {
        p++;
        t++;
      } else if (afterStar >= 0) {
        starEnd += Character.charCount(text.codePointAt(starEnd));
        p = afterStar;
        t = starEnd;
      } else {
        return false;
      }
    }
    while (p < pattern.length() && pattern.charAt(p) == '*') {
      p++;
    }
    return p == pattern.length();
  }
}
