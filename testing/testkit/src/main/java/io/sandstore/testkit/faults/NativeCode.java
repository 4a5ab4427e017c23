package io.sandstore.testkit.faults;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Compiles the C resources of this package with gcc. */
final class NativeCode {

  private NativeCode() {}

  static Path library(String name, Path directory) throws IOException {
    extract("control.h", directory);
    return compile(extract(name + ".c", directory), name + ".so", "-shared", "-fPIC", "-ldl");
  }

  static Path program(String name, Path directory) throws IOException {
    return compile(extract(name + ".c", directory), name, "-pthread");
  }

  private static Path compile(Path source, String outputName, String... options)
      throws IOException {
    Path output = source.resolveSibling(outputName).toAbsolutePath();
    List<String> command =
        new ArrayList<>(List.of("gcc", "-O1", "-o", output.toString(), source.toString()));
    command.addAll(List.of(options));
    Shell.run(command);
    return output;
  }

  private static Path extract(String name, Path directory) throws IOException {
    try (InputStream in =
        Objects.requireNonNull(NativeCode.class.getResourceAsStream(name), name)) {
      return Files.write(Files.createDirectories(directory).resolve(name), in.readAllBytes());
    }
  }
}
