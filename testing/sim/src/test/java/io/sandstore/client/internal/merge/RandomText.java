package io.sandstore.client.internal.merge;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/** Writes and edits text that resembles source code, in which many lines repeat. */
final class RandomText {
  private static final List<String> COMMON =
      List.of("", "", "}", "  }", "  return result;", "  // TODO", "  try {", "    count++;", "\té");

  private final RandomGenerator random;

  /** The share of lines that are drawn from {@link #COMMON}. */
  private final double repetition;

  private final boolean alwaysTerminated;

  RandomText(RandomGenerator random, double repetition, boolean alwaysTerminated) {
    this.alwaysTerminated = alwaysTerminated;
    this.random = random;
    this.repetition = repetition;
  }

  String create(int linesMax) {
    String end = random.nextInt(8) == 0 ? "\r\n" : "\n";
    StringBuilder text = new StringBuilder(random.nextInt(25) == 0 ? "\0" + end : "");
    lines(random.nextInt(linesMax), end).forEach(text::append);
    return text + (random.nextInt(6) == 0 && !alwaysTerminated ? "}" : "");
  }

  private List<String> lines(int count, String end) {
    List<String> lines = new ArrayList<>();
    while (lines.size() < count) {
      if (random.nextDouble() < repetition) {
        lines.add(COMMON.get(random.nextInt(COMMON.size())) + end);
      } else if (random.nextInt(4) == 0) {
        lines.addAll(List.of("void f" + word() + "() {" + end, "  return result;" + end, "}" + end, end));
      } else {
        lines.add("  call(" + word().repeat(random.nextInt(20) == 0 ? 15 : 1) + ");" + end);
      }
    }
    return lines;
  }

  String word() {
    return Integer.toString(random.nextInt(1 << 30), 36);
  }

  /** Inserts, removes, replaces, repeats or moves lines in one place. */
  String edit(String text) {
    boolean unterminated = !text.isEmpty() && !text.endsWith("\n");
    String end = text.contains("\r\n") ? "\r\n" : "\n";
    String body = text.substring(0, text.lastIndexOf('\n') + 1);
    List<String> lines = new ArrayList<>(body.isEmpty() ? List.of() : List.of(body.split("(?<=\n)")));
    int at = random.nextInt(lines.size() + 1);
    int length = 1 + random.nextInt(random.nextInt(10) == 0 ? lines.size() + 1 : 4);
    List<String> range = lines.subList(at, Math.min(lines.size(), at + length));
    List<String> copy = List.copyOf(range);
    switch (random.nextInt(16)) {
      case 0, 1, 2, 3 -> lines.addAll(at, lines(length, end));
      case 4, 5, 6 -> range.clear();
      case 7, 8, 9, 10 -> {
        range.clear();
        lines.addAll(at, lines(1 + random.nextInt(length + 1), end));
      }
      case 11, 12 -> lines.addAll(at, copy);
      case 13 -> {
        range.clear();
        lines.addAll(random.nextInt(lines.size() + 1), copy);
      }
      case 14 -> lines.addAll(lines(length, end));
      default -> {
        if (unterminated) {
          lines.add("}" + end);
        }
        unterminated = !unterminated && !alwaysTerminated;
      }
    }
    return String.join("", lines) + (unterminated ? "}" : "");
  }
}
