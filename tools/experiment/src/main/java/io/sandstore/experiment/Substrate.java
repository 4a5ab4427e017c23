package io.sandstore.experiment;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.text.TextFile;
import io.sandstore.text.internal.ShellSyntax;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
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
 * @param disks of each node, and {@code emulate} their speeds; see {@link Layout}
 */
record Substrate(
    String name,
    String description,
    String type,
    String mkfs,
    String options,
    String debianPackage,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) String disks,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) String emulate) {

  Substrate {
    disks = Objects.requireNonNullElse(disks, "");
    emulate = Objects.requireNonNullElse(emulate, "");
  }

  private static final String SUFFIX = ".conf";
  private static final Set<String> KEYS =
      Set.of("description", "type", "mkfs", "options", "package", "disks", "emulate");
  private static final int MOST_BYTES = 16 << 10;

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
    String fileName = String.valueOf(file.getFileName());
    return parse(
        fileName.substring(0, fileName.length() - SUFFIX.length()),
        file.toString(),
        TextFile.read(file, MOST_BYTES));
  }

  static Substrate parse(String name, List<String> lines) {
    return parse(name, name, lines);
  }

  private static Substrate parse(String name, String origin, List<String> lines) {
    if (!name.matches("[a-z0-9][a-z0-9-]{0,31}")) {
      throw new IllegalArgumentException(
          "substrate name must be 1 to 32 characters of a-z, 0-9 and '-', not " + name);
    }
    Map<String, String> said = new TreeMap<>();
    for (TextFile.Line line : TextFile.lines(origin, lines)) {
      if (!KEYS.contains(line.text().replaceFirst("\\s*=.*", "")) || !line.text().contains("=")) {
        throw line.error(
            "invalid line '%s'; expected KEY = VALUE, with each of %s at most once"
                .formatted(line.text(), KEYS.stream().sorted().toList()));
      }
    }
    TextFile.assignments(origin, lines).forEach((key, value) -> said.put(key, checked(key, value)));
    Substrate substrate =
        new Substrate(
            name,
            said.getOrDefault("description", name),
            said.getOrDefault("type", ""),
            said.getOrDefault("mkfs", ""),
            said.getOrDefault("options", ""),
            said.getOrDefault("package", ""),
            said.getOrDefault("disks", ""),
            said.getOrDefault("emulate", ""));
    if (substrate.isPlain() != substrate.mkfs.isEmpty()) {
      throw new IllegalArgumentException(origin + ": set both type and mkfs, or neither");
    }
    try {
      if (!substrate.layout().isEmpty() && substrate.isPlain()) {
        throw new IllegalArgumentException("disks needs type and mkfs");
      }
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(origin + ": " + e.getMessage(), e);
    }
    return substrate;
  }

  Layout layout() {
    return Layout.parse(disks, emulate);
  }

  private static String checked(String key, TextFile.Line value) {
    if (key.equals("description")) {
      return value.text();
    }
    String text = key.equals("options") ? value.text().replaceAll("\\s*,\\s*", ",") : value.text();
    int words = new TextFile.Line(value.origin(), value.number(), text).words().size();
    if (words > 1 && (key.equals("type") || key.equals("options"))) {
      throw value.error("%s must not contain spaces: '%s'".formatted(key, text));
    }
    // A command may quote its words, so only the parts outside single quotes are checked.
    Optional<String> syntax = ShellSyntax.inUnquoted(text.replaceAll("'[^']*'|[\"'“”‘’]", ""));
    if (syntax.isPresent()) {
      throw value.error(
          "%s contains %s, but no shell reads this file: write the final value"
              .formatted(key, syntax.get()));
    }
    return text;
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
    List<String> command = new ArrayList<>(new TextFile.Line(name, 1, mkfs).words());
    command.add(device);
    return command;
  }

  /** Returns the name or path of its mkfs. */
  String program() {
    return mkfsOn("").getFirst();
  }

  /** Returns why a machine cannot mount it, with the remedy; empty if it can. */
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
    if (layout().isEmulated() && !shell.has("cc")) {
      return "emulated disks need a C compiler: apt install gcc libc6-dev";
    }
    shell.ask("modprobe", type);
    boolean known =
        shell.run("cat", "/proc/filesystems").lines().anyMatch(line -> line.strip().equals(type));
    return known ? "" : "this kernel has no driver for " + type;
  }
}
