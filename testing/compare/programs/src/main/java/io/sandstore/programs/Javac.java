package io.sandstore.programs;

import java.io.IOException;
import java.io.OutputStream;
import java.io.StringWriter;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.StandardLocation;
import javax.tools.ToolProvider;

/** The JDK's compiler with sources, class path, a jar in it, and classes in the directory. */
final class Javac implements Program {

  private final int classes;

  Javac(int classes) {
    this.classes = classes;
  }

  @Override
  public String name() {
    return "javac";
  }

  @Override
  public void run(Path directory, Findings findings) throws Exception {
    Path library = Files.createDirectories(directory.resolve("library"));
    Path jar = directory.resolve("library.jar");
    Path out = Files.createDirectories(directory.resolve("classes"));
    Path sources = Files.createDirectories(directory.resolve("sources"));
    for (int i = 0; i < classes; i++) {
      Files.writeString(
          sources.resolve("Part" + i + ".java"),
          "package parts; public class Part%1$d { public static int value() { return %1$d; } }"
              .formatted(i));
    }
    findings.part(
        "compile %,d classes, make a jar".formatted(classes),
        () -> {
          String said = compile(list(sources), List.of(), library);
          pack(library, jar);
          return said;
        });
    StringBuilder sum = new StringBuilder("0");
    for (int i = 0; i < classes; i++) {
      sum.append(" + parts.Part").append(i).append(".value()");
    }
    Path main =
        Files.writeString(
            directory.resolve("Sum.java"),
            "public class Sum implements java.util.function.IntSupplier {"
                + " public int getAsInt() { return "
                + sum
                + "; } }");
    findings.part(
        "compile against the jar",
        () -> {
          // Of a jar itself javac wants a java.io.File, to read its manifest.
          try (FileSystem opened = FileSystems.newFileSystem(jar)) {
            return compile(List.of(main), List.of(opened.getPath("/")), out);
          }
        });
    findings.part(
        "load and run",
        () -> {
          URL[] path = {out.toUri().toURL(), jar.toUri().toURL()};
          try (URLClassLoader loader = new URLClassLoader(path)) {
            Object made = loader.loadClass("Sum").getDeclaredConstructor().newInstance();
            return ((java.util.function.IntSupplier) made).getAsInt();
          }
        });
  }

  private static List<Path> list(Path directory) throws IOException {
    try (Stream<Path> all = Files.list(directory)) {
      return all.sorted().toList();
    }
  }

  private static String compile(Collection<Path> sources, Collection<Path> classPath, Path out)
      throws IOException {
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    StringWriter said = new StringWriter();
    try (StandardJavaFileManager files =
        compiler.getStandardFileManager(null, Locale.ROOT, StandardCharsets.UTF_8)) {
      files.setLocationFromPaths(StandardLocation.CLASS_PATH, classPath);
      // Else it would look for plugins in the class path, by java.io.File.
      files.setLocationFromPaths(StandardLocation.ANNOTATION_PROCESSOR_PATH, List.of());
      files.setLocationFromPaths(StandardLocation.CLASS_OUTPUT, List.of(out));
      boolean done =
          compiler
              .getTask(
                  said,
                  files,
                  null,
                  List.of("-proc:none"),
                  null,
                  files.getJavaFileObjectsFromPaths(sources))
              .call();
      return done + " " + said;
    }
  }

  private static void pack(Path directory, Path jar) throws IOException {
    try (OutputStream file = Files.newOutputStream(jar);
        JarOutputStream out = new JarOutputStream(file);
        Stream<Path> walk = Files.walk(directory)) {
      for (Path path : walk.filter(Files::isRegularFile).sorted().toList()) {
        out.putNextEntry(new JarEntry(directory.relativize(path).toString()));
        Files.copy(path, out);
      }
    }
  }
}
