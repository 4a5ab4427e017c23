package io.sandstore.experiment;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A file system to put under the store, as a file in {@code substrates/} describes it: lines of
 * {@code key = value}.
 *
 * @param name the file's, without {@code .conf}
 * @param type what {@code mount -t} is told; empty: the directory as it is, nothing is made
 * @param mkfs program and options; the device's name is added
 * @param options of {@code mount}; empty: none
 * @param debianPackage that has the program
 */
record Substrate(
    String name,
    String description,
    String type,
    String mkfs,
    String options,
    String debianPackage) {

  private static final String SUFFIX = ".conf";
  private static final Set<String> KEYS =
      Set.of("description", "type", "mkfs", "options", "package");
  private static final long MOST_BYTES = 16 << 10;

  /** One that needs neither root nor Linux. */
  @JsonIgnore
  boolean isPlain() {
    return type.isEmpty();
  }

  /**
   * Reads one.
   *
   * @param wanted a name in {@code substrates/}, or the path of a file
   * @throws IllegalArgumentException if there is none, or a line is not understood
   */
  static Substrate read(Path directory, String wanted) throws IOException {
    boolean path = wanted.endsWith(SUFFIX);
    Path file = path ? Path.of(wanted) : directory.resolve(wanted + SUFFIX);
    if (!Files.isRegularFile(file)) {
      throw new IllegalArgumentException(
          "unknown substrate '%s'; use one of %s, or a file name ending in %s"
              .formatted(wanted, String.join(", ", names(directory)), SUFFIX));
    }
    if (Files.size(file) > MOST_BYTES) {
      throw new IllegalArgumentException(file + " is longer than " + MOST_BYTES + " bytes");
    }
    String fileName = String.valueOf(file.getFileName());
    return parse(
        fileName.substring(0, fileName.length() - SUFFIX.length()), Files.readAllLines(file));
  }

  static Substrate parse(String name, List<String> lines) {
    if (!name.matches("[a-z0-9][a-z0-9-]{0,31}")) {
      throw new IllegalArgumentException(
          "substrate name must be 1 to 32 characters of a-z, 0-9 and '-', not " + name);
    }
    Map<String, String> said = new TreeMap<>();
    for (int i = 0; i < lines.size(); i++) {
      String line = lines.get(i).strip();
      if (line.isEmpty() || line.startsWith("#")) {
        continue;
      }
      int equals = line.indexOf('=');
      String key = equals < 0 ? line : line.substring(0, equals).strip();
      if (equals < 0 || !KEYS.contains(key) || said.containsKey(key)) {
        throw new IllegalArgumentException(
            "%s, line %d: invalid line '%s'; expected KEY = VALUE, with each of %s at most once"
                .formatted(name, i + 1, line, KEYS.stream().sorted().toList()));
      }
      said.put(key, line.substring(equals + 1).strip());
    }
    Substrate substrate =
        new Substrate(
            name,
            said.getOrDefault("description", name),
            said.getOrDefault("type", ""),
            said.getOrDefault("mkfs", ""),
            said.getOrDefault("options", ""),
            said.getOrDefault("package", ""));
    if (substrate.isPlain() != substrate.mkfs.isEmpty()) {
      throw new IllegalArgumentException(name + ": set both type and mkfs, or neither");
    }
    return substrate;
  }

  static List<String> names(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files
          .map(file -> String.valueOf(file.getFileName()))
          .filter(name -> name.endsWith(SUFFIX))
          .map(name -> name.substring(0, name.length() - SUFFIX.length()))
          .sorted()
          .toList();
    }
  }

  /** The command that makes it on a device. */
  List<String> mkfsOn(String device) {
    List<String> command = new ArrayList<>(Arrays.asList(mkfs.split("\\s+")));
    command.add(device);
    return command;
  }

  /** Why it cannot be had on a machine, and what to do about it; empty: it can. */
  String lacks(Shell shell) throws IOException {
    if (isPlain()) {
      return "";
    }
    if (!shell.run("uname").equals("Linux")) {
      return "loop devices need Linux";
    }
    if (!shell.ask("id", "-u").equals("0")) {
      return "needs root, for a loop device: sudo make experiment ...";
    }
    String program = mkfs.split("\\s+")[0];
    if (!shell.has(program)) {
      return program
          + " is missing"
          + (debianPackage.isEmpty() ? "" : ": apt install " + debianPackage);
    }
    shell.ask("modprobe", type);
    boolean known =
        shell.run("cat", "/proc/filesystems").lines().anyMatch(line -> line.strip().equals(type));
    return known ? "" : "this kernel has no driver for " + type;
  }
}
