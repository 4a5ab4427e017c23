package io.sandstore.checks.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.SourcePositions;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/** Reduces sources to their declarations, which have the same API and compile much faster. */
final class MethodBodies {

  private static final Pattern IMPORT = Pattern.compile("(?m)^import [\\w. ]+\\.(\\w+);$");

  private MethodBodies() {}

  /**
   * Replaces the body of each method, but not of constructors, in the files themselves. Removes the
   * imports that only the bodies needed, so that their libraries may be absent.
   */
  static void remove(List<Path> sources) throws IOException {
    JavaCompiler javac = ToolProvider.getSystemJavaCompiler();
    try (StandardJavaFileManager files = javac.getStandardFileManager(null, null, UTF_8)) {
      JavacTask task =
          (JavacTask)
              javac.getTask(
                  null, files, null, null, null, files.getJavaFileObjectsFromPaths(sources));
      SourcePositions positions = Trees.instance(task).getSourcePositions();
      for (CompilationUnitTree unit : task.parse()) {
        Path file = files.asPath(unit.getSourceFile());
        StringBuilder text = new StringBuilder(Files.readString(file));
        for (Tree body : bodies(unit.getTypeDecls()).toList().reversed()) {
          int start = (int) positions.getStartPosition(unit, body);
          text.replace(start, (int) positions.getEndPosition(unit, body), "{ throw null; }");
        }
        Files.writeString(file, withoutUnusedImports(text.toString()));
      }
    }
  }

  private static String withoutUnusedImports(String source) {
    String rest = IMPORT.matcher(source).replaceAll("");
    return IMPORT.matcher(source).replaceAll(line -> rest.contains(line.group(1)) ? "$0" : "");
  }

  private static Stream<Tree> bodies(List<? extends Tree> members) {
    return members.stream()
        .flatMap(
            member ->
                switch (member) {
                  case ClassTree type -> bodies(type.getMembers());
                  case MethodTree method when method.getReturnType() != null ->
                      Stream.<Tree>ofNullable(method.getBody());
                  default -> Stream.<Tree>empty();
                });
  }
}
