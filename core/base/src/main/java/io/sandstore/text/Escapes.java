package io.sandstore.text;

/**
 * Replaces the characters that a terminal would interpret: C0 and C1 controls, DEL, Unicode line
 * separators and bidirectional overrides. The replacements are JSON escapes, so a JSON document
 * keeps its value.
 */
public final class Escapes {

  private Escapes() {}

  /** Escapes a value such as a file name, including its line feeds and tabs. */
  public static String value(String value) {
    return escape(value, false);
  }

  /** Escapes formatted text, but keeps its line feeds and tabs. */
  public static String text(String text) {
    return escape(text, true);
  }

  private static String escape(String text, boolean keepLayout) {
    int plain = 0;
    while (plain < text.length() && !isControl(text.charAt(plain))) {
      plain++;
    }
    if (plain == text.length()) {
      return text;
    }
    StringBuilder escaped = new StringBuilder(text.length()).append(text, 0, plain);
    for (int i = plain; i < text.length(); i++) {
      char c = text.charAt(i);
      switch (c) {
        case '\n' -> escaped.append(keepLayout ? "\n" : "\\n");
        case '\t' -> escaped.append(keepLayout ? "\t" : "\\t");
        case '\r' -> escaped.append("\\r");
        default -> {
          if (isControl(c)) {
            escaped.append("\\u%04x".formatted((int) c));
          } else {
            escaped.append(c);
          }
        }
      }
    }
    return escaped.toString();
  }

  private static boolean isControl(char c) {
    return Character.isISOControl(c)
        || (c >= 0x2028 && c <= 0x202e)
        || (c >= 0x2066 && c <= 0x2069);
  }
}
