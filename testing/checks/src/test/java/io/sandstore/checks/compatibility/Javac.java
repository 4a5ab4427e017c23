package io.sandstore.checks.compatibility;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.spi.ToolProvider;

/** Compiles and packs Java sources with the tools of the running JDK. */
final class Javac {

  private Javac() {}

  /**
   * Compiles sources, and those on the class path that they need, into a new jar in {@code work}.
   */
  static Path compile(List<Path> sources, List<Path> classPath, Path work) throws IOException {
    Path classes = Files.createTempDirectory(work, "classes");
    List<String> arguments = new ArrayList<>(List.of("-proc:none", "-nowarn", "-g:none"));
    arguments.addAll(List.of("-encoding", "UTF-8", "-d", classes.toString()));
    arguments.addAll(List.of("-cp", ClassPath.join(classPath)));
    sources.forEach(source -> arguments.add(source.toString()));
    run("javac", arguments);
    return jar(classes, work);
  }

  /** Packs a directory of classes into a new jar in {@code work} and returns the jar. */
  static Path jar(Path classes, Path work) throws IOException {
    Path jar = Files.createTempDirectory(work, "jar").resolve("classes.jar");
    run("jar", List.of("-c0Mf", jar.toString(), "-C", classes.toString(), "."));
    return jar;
  }

  private static void run(String tool, List<String> arguments) throws IOException {
    StringWriter output = new StringWriter();
    PrintWriter out = new PrintWriter(output);
    if (ToolProvider.findFirst(tool).orElseThrow().run(out, out, arguments.toArray(String[]::new))
        != 0) {
      throw new IOException(tool + " failed:\n" + output);
    }
  }
}
