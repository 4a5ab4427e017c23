package io.sandstore.integration.mount;

import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Writes the shell commands of a seeded history. They do the same in any repository with the same
 * files.
 */
final class GitHistories {

  private static final List<String> DIRECTORIES = List.of(".", "src", "src/util", "lib", "docs");
  private static final List<String> NAMES =
      List.of("a.c", "b.c", "c d.c", "ü.c", "notes.log", "deps.lock", "util");

  /**
   * {@code pick N} prints a regular file, and {@code room PATH} removes what is in the way of one.
   */
  static final String FUNCTIONS =
      """
      pick() { find . -name .git -prune -o -type f ! -name .gitattributes -print | sort | awk -v n="$1" '{ all[NR] = $0 } END { print NR ? all[n % NR + 1] : "none" }'; }
      room() { for d in "$(dirname "$(dirname "$1")")" "$(dirname "$1")"; do [ -d "$d" ] && [ ! -L "$d" ] || { rm -f "$d"; mkdir "$d"; }; done; rm -rf "$1"; }
      move() { [ -f "$1" ] || return 0; mv "$1" moving; room "$2"; mv moving "$2"; }
      """;

  private final SplittableRandom random;

  GitHistories(long seed) {
    this.random = new SplittableRandom(seed);
  }

  boolean chance(int percent) {
    return random.nextInt(100) < percent;
  }

  String start() {
    StringBuilder script = new StringBuilder("git init -q -b main\n");
    script.append("printf '*.log merge=union\\n*.lock -merge\\n' >.gitattributes\n");
    for (int i = random.nextInt(3, 7); i > 0; i--) {
      script.append(add());
    }
    return script + "commit start\n";
  }

  String commit() {
    return changes() + "commit c%d\n".formatted(random.nextInt(1000));
  }

  String changes() {
    return IntStream.range(0, random.nextInt(1, 4))
        .mapToObj(_ -> change())
        .collect(Collectors.joining());
  }

  private String change() {
    String file = "f=$(pick %d); ".formatted(random.nextInt(100));
    return switch (random.nextInt(16)) {
      case 0, 1 -> add();
      case 2 -> file + "rm -f \"$f\"\n";
      case 3, 4, 5 -> file + "move \"$f\" %s\n".formatted(path());
      case 6 -> file + "[ ! -f \"$f\" ] || chmod +x \"$f\"\n";
      case 7 -> "p=%s; room \"$p\"; ln -s target%d \"$p\"\n".formatted(path(), random.nextInt(3));
      case 8 ->
          "d=%s; [ ! -d $d ] || mv $d moved%d\n"
              .formatted(pick(DIRECTORIES.subList(1, 5)), random.nextInt(1 << 20));
      default ->
          file
              + "[ ! -f \"$f\" ] || edit \"$f\" %d e%d\n"
                  .formatted(random.nextInt(1, 25), random.nextInt(1000));
    };
  }

  private String add() {
    int first = random.nextInt(1_000_000);
    return "p=%s; room \"$p\"; seq %d %d >\"$p\"\n".formatted(path(), first, first + 24);
  }

  private String path() {
    return "'%s/%s'".formatted(pick(DIRECTORIES), pick(NAMES));
  }

  private String pick(List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
