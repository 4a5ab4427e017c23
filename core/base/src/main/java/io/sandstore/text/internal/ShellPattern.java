package io.sandstore.text.internal;

import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * A pattern for paths. {@code *}, {@code ?}, {@code [a-z]} and {@code [!a-z]} stay within one name,
 * {@code **} does not, and a backslash makes the next character literal. Matching takes time
 * proportional to the product of the lengths. Immutable.
 */
public final class ShellPattern {
  private enum Repeat {
    ONCE,
    ANY_NUMBER,
    /** Nothing, or any text that ends with a slash. */
    DIRECTORIES
  }

  private record Token(Repeat repeat, IntPredicate accepts) {}

  private final List<Token> tokens = new ArrayList<>();

  /**
   * @throws IllegalArgumentException for a reversed range, such as {@code [z-a]}
   */
  public ShellPattern(String pattern) {
    for (int at = 0; at < pattern.length(); ) {
      at = parse(pattern, at);
    }
  }

  /**
   * Returns a pattern as in a bucket policy: {@code *} and {@code ?} also match slashes, and all
   * other characters are literal.
   */
  public static ShellPattern ofWildcards(String pattern) {
    ShellPattern parsed = new ShellPattern("");
    for (int each : pattern.codePoints().toArray()) {
      IntPredicate accepts = each == '*' || each == '?' ? _ -> true : c -> c == each;
      parsed.tokens.add(new Token(each == '*' ? Repeat.ANY_NUMBER : Repeat.ONCE, accepts));
    }
    return parsed;
  }

  /** Adds the token at an index, and returns the index after it. */
  private int parse(String pattern, int at) {
    char first = pattern.charAt(at);
    if (first == '*') {
      return parseStars(pattern, at);
    }
    if (first == '?') {
      tokens.add(new Token(Repeat.ONCE, c -> c != '/'));
      return at + 1;
    }
    if (first == '[') {
      boolean negated = pattern.startsWith("!", at + 1) || pattern.startsWith("^", at + 1);
      int start = at + (negated ? 2 : 1);
      int end = pattern.indexOf(']', start + 1); // One that comes first is a member.
      if (end > 0) {
        IntPredicate members = members(pattern, pattern.substring(start, end));
        tokens.add(new Token(Repeat.ONCE, c -> c != '/' && members.test(c) != negated));
        return end + 1;
      }
    }
    int start = first == '\\' && at + 1 < pattern.length() ? at + 1 : at;
    int literal = pattern.codePointAt(start);
    tokens.add(new Token(Repeat.ONCE, c -> c == literal));
    return start + Character.charCount(literal);
  }

  private int parseStars(String pattern, int at) {
    if (pattern.startsWith("**/", at) && (at == 0 || pattern.charAt(at - 1) == '/')) {
      tokens.add(new Token(Repeat.DIRECTORIES, c -> c == '/'));
      return at + 3;
    }
    int end = at;
    while (pattern.startsWith("*", end)) {
      end++;
    }
    tokens.add(new Token(Repeat.ANY_NUMBER, end - at > 1 ? _ -> true : c -> c != '/'));
    return end;
  }

  private static IntPredicate members(String pattern, String set) {
    int[] points = set.codePoints().toArray();
    List<int[]> ranges = new ArrayList<>();
    for (int i = 0; i < points.length; i++) {
      int low = points[i];
      i += i + 2 < points.length && points[i + 1] == '-' ? 2 : 0;
      if (points[i] < low) {
        throw new IllegalArgumentException("invalid pattern: " + pattern);
      }
      ranges.add(new int[] {low, points[i]});
    }
    return c -> ranges.stream().anyMatch(range -> range[0] <= c && c <= range[1]);
  }

  /** Returns true if the pattern matches the whole text. */
  public boolean matches(String text) {
    int[] points = new int[text.codePointCount(0, text.length())];
    for (int i = 0, at = 0; i < points.length; at += Character.charCount(points[i++])) {
      points[i] = text.codePointAt(at);
    }
    // By length: the tokens so far match this prefix of the text.
    boolean[] matched = new boolean[points.length + 1];
    matched[0] = true;
    for (Token token : tokens) {
      if (!advance(token, points, matched)) {
        return false;
      }
    }
    return matched[points.length];
  }

  /** Returns false if no prefix matches any more. */
  private static boolean advance(Token token, int[] points, boolean[] matched) {
    boolean previous = matched[0];
    boolean anyShorter = previous;
    matched[0] &= token.repeat != Repeat.ONCE;
    boolean any = matched[0];
    for (int i = 1; i < matched.length; i++) {
      boolean before = matched[i];
      matched[i] =
          switch (token.repeat) {
            case ONCE -> previous && token.accepts.test(points[i - 1]);
            case ANY_NUMBER -> before || (matched[i - 1] && token.accepts.test(points[i - 1]));
            case DIRECTORIES -> before || (anyShorter && token.accepts.test(points[i - 1]));
          };
      previous = before;
      anyShorter |= before;
      any |= matched[i];
    }
    return any;
  }
}
