package io.sandstore.mcp;

import io.sandstore.rpc.PosixException;
import io.sandstore.text.internal.Wildcards;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A file pattern with {@code *}, {@code ?}, alternatives in braces and {@code **} for any number of
 * directories. A pattern without a slash matches names at any depth; one with a slash matches the
 * whole relative path. Uses no regular expressions, so that no pattern takes exponential time.
 */
final class Glob {
  static final int CHARS_MAX = 1024;
  static final int ALTERNATIVES_MAX = 64;
  private static final String ANY_DEPTH = "**";

  /** The patterns without braces, each split into names. */
  private final List<List<String>> alternatives = new ArrayList<>();

  /** The empty pattern matches everything. */
  Glob(String pattern) throws PosixException {
    if (pattern.length() > CHARS_MAX) {
      throw Arguments.invalid("argument name must have at most " + CHARS_MAX + " characters");
    }
    expand(pattern);
  }

  /** As in a shell, braces without a comma or without a partner are literal. */
  private void expand(String pattern) throws PosixException {
    for (int open = pattern.indexOf('{'); open >= 0; open = pattern.indexOf('{', open + 1)) {
      List<Integer> ends = endsOfChoices(pattern, open);
      if (ends.size() > 1) {
        String suffix = pattern.substring(ends.getLast() + 1);
        int start = open + 1;
        for (int end : ends) {
          expand(pattern.substring(0, open) + pattern.substring(start, end) + suffix);
          start = end + 1;
        }
        return;
      }
    }
    add(pattern);
  }

  /** Returns the positions of a group's commas and closing brace, or none if it is not closed. */
  private static List<Integer> endsOfChoices(String pattern, int open) {
    List<Integer> ends = new ArrayList<>();
    int depth = 0;
    for (int i = open; i < pattern.length(); i++) {
      char c = pattern.charAt(i);
      if (c == '{') {
        depth++;
      } else if (c == ',' && depth == 1) {
        ends.add(i);
      } else if (c == '}' && --depth == 0) {
        ends.add(i);
        return ends;
      }
    }
    return List.of();
  }

  private void add(String pattern) throws PosixException {
    if (alternatives.size() == ALTERNATIVES_MAX) {
      throw Arguments.invalid(
          "argument name must expand to at most " + ALTERNATIVES_MAX + " alternatives");
    }
    List<String> names =
        Arrays.stream(pattern.split("/", -1))
            .filter(name -> !name.isEmpty() && !name.equals("."))
            .toList();
    if (pattern.startsWith("/") || names.contains("..")) {
      throw Arguments.invalid(
          "argument name cannot start with '/' or contain '..': give the directory as path");
    }
    alternatives.add(
        pattern.contains("/") ? names : List.of(ANY_DEPTH, pattern.isEmpty() ? "*" : pattern));
  }

  boolean matches(String relativePath) {
    String[] names = relativePath.split("/", -1);
    return alternatives.stream().anyMatch(pattern -> matches(pattern, names));
  }

  /** Backtracks only to the last {@code **}, as {@link Wildcards} does to the last star. */
  private static boolean matches(List<String> pattern, String[] names) {
    int p = 0;
    int n = 0;
    int afterAny = -1;
    int anyEnd = 0;
    while (n < names.length) {
      if (p < pattern.size() && pattern.get(p).equals(ANY_DEPTH)) {
        afterAny = ++p;
        anyEnd = n;
      } else if (p < pattern.size() && Wildcards.matches(pattern.get(p), names[n])) {
        p++;
        n++;
      } else if (afterAny >= 0) {
        p = afterAny;
        n = ++anyEnd;
      } else {
        return false;
      }
    }
    return pattern.subList(p, pattern.size()).stream().allMatch(ANY_DEPTH::equals);
  }
}
