package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Gatherers;

/**
 * Makes a new file system an old one: filled to 80 % with files of many sizes, all overwritten
 * twice in another order, and every other one removed, so that what is free lies in pieces.
 */
final class Aging {

  private static final double FULL = 0.8;
  private static final int OVERWRITES = 2;
  private static final int LARGEST = 16 << 20;

  /** Seconds of work: Ctrl-C waits for a command on another machine. */
  private static final int FILES_A_COMMAND = 100;

  /** A file's name is NUMBER-BYTES. */
  private static final String WRITE =
      """
      cd "$1"
      for file in $2; do
        dd if=noise of="$file" bs="${file#*-}" count=1 conv=notrunc,fsync status=none
      done
      """;

  private Aging() {}

  /** Ages what a directory lies on; the same each time. Returns what was done, in words. */
  static String age(Shell shell, Path directory) throws IOException {
    Random random = new Random(1);
    String home = directory.resolve("aged").toString();
    shell.script(
        "mkdir \"$1\"; head -c $2 /dev/urandom >\"$1/noise\"", home, Integer.toString(LARGEST));
    List<String> files = new ArrayList<>();
    for (long left = bytesToFill(shell, home); left > 0; ) {
      // Small ones are many, as everywhere.
      int size = Math.max(4096, (int) (LARGEST * Math.pow(random.nextDouble(), 4)));
      files.add(files.size() + "-" + size);
      left -= size;
    }
    for (int pass = 0; pass <= OVERWRITES; pass++) {
      for (List<String> some :
          files.stream().gather(Gatherers.windowFixed(FILES_A_COMMAND)).toList()) {
        shell.script(WRITE, home, String.join(" ", some));
      }
      Collections.shuffle(files, random);
    }
    shell.run("find", home, "-name", "*[02468]-*", "-delete");
    return "%d files, %d %% full, overwritten twice, every other one removed"
        .formatted(files.size(), Math.round(100 * FULL));
  }

  private static long bytesToFill(Shell shell, String home) throws IOException {
    String[] said = shell.run("stat", "-f", "-c", "%S %b %a", home).split(" ", -1);
    long blockBytes = Long.parseLong(said[0]);
    long blocks = Long.parseLong(said[1]);
    long free = Long.parseLong(said[2]);
    return blockBytes * (free - Math.round((1 - FULL) * blocks));
  }
}
