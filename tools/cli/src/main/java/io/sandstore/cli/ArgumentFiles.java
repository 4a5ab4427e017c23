package io.sandstore.cli;

import io.sandstore.text.Escapes;
import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/**
 * Decides whether {@code @FILE} stands for the arguments in a local file, or is a name such as
 * {@code @types}. Only a file that starts with an option holds arguments. Taking that one for a
 * name would drop its options, and could run a command on the wrong cluster.
 */
final class ArgumentFiles {

  private static final int INSPECTED_BYTES = 16 << 10;

  private ArgumentFiles() {}

  /** Returns true if the arguments refer to local files, and all of those hold arguments. */
  static boolean areUsed(String[] args) {
    List<String> all = Arrays.asList(args);
    boolean used = false;
    for (int i = 0; i < args.length; i++) {
      if (!args[i].startsWith("@")) {
        continue;
      }
      File file = new File(args[i].substring(1));
      if (!file.canRead() || file.isDirectory()) {
        continue;
      }
      if (all.subList(0, i).contains("--")) {
        return false;
      }
      if (file.isFile() && !startsWithOption(file)) { // a pipe can be read only once
        System.err.println(
            "sandstore: warning: %s is taken as a name: a file of arguments must start with an option"
                .formatted(Escapes.value(args[i])));
        return false;
      }
      used = true;
    }
    return used;
  }

  private static boolean startsWithOption(File file) {
    try (InputStream in = new FileInputStream(file)) {
      return new String(in.readNBytes(INSPECTED_BYTES), StandardCharsets.ISO_8859_1)
          .lines()
          .map(String::strip)
          .filter(line -> !line.isEmpty() && !line.startsWith("#"))
          .limit(1)
          .anyMatch(line -> line.matches("[\"']?--?[a-zA-Z].*"));
    } catch (IOException e) {
      return false;
    }
  }
}
