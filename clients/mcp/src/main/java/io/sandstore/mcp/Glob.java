package io.sandstore.mcp;

import static java.util.stream.Collectors.joining;

import io.sandstore.rpc.PosixException;
import io.sandstore.text.internal.ShellPattern;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A file pattern with {@code *}, {@code ?}, alternatives in braces and {@code **} for any number of
 * directories. A pattern without a slash matches names at any depth; one with a slash matches the
 * whole relative path.
 */
final class Glob {
  static final int CHARS_MAX = 1024;
  static final int ALTERNATIVES_MAX = 64;
  private static final String ANY_DEPTH = "**";

  /** The patterns without braces. Each name in them ends with a slash. */
  private final List<ShellPattern> alternatives = new ArrayList<>();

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
    List<String> all =
        pattern.contains("/") ? names : List.of(ANY_DEPTH, pattern.isEmpty() ? "*" : pattern);
    alternatives.add(new ShellPattern(all.stream().map(Glob::translate).collect(joining())));
  }

  /** Brackets and backslashes are literal, and only a whole name of two stars spans directories. */
  private static String translate(String name) {
    String literal = name.replace("\\", "\\\\").replace("[", "\\[");
    return (name.equals(ANY_DEPTH) ? name : literal.replaceAll("\\*+", "*")) + "/";
  }

  boolean matches(String relativePath) {
    String names = relativePath + "/";
    return alternatives.stream().anyMatch(pattern -> pattern.matches(names));
  }
}
