package io.sandstore.sim.mutation;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.util.JavacTask;
import io.sandstore.sim.Planted.Edit;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import javax.tools.Diagnostic;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileObject;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that the mutations of the Java sources still apply and compile, without running them. */
class MutationsMatchTest {

  record Mutation(String name, List<Edit> edits) {

    List<Path> fileNames() {
      return edits.stream().map(edit -> edit.source().getFileName()).toList();
    }

    void apply(Path copies) throws IOException {
      for (Edit edit : edits) {
        edit.apply(copies);
      }
    }

    @Override
    public String toString() {
      return name;
    }
  }

  @TempDir Path directory;

  private static List<Mutation> mutations() {
    List<Mutation> all = new ArrayList<>();
    for (PlantedBugsTest.Bug bug : PlantedBugsTest.Bug.values()) {
      all.add(new Mutation(bug.name(), bug.edits));
    }
    for (PlantedInTestsTest.Bug bug : PlantedInTestsTest.Bug.values()) {
      all.add(new Mutation(bug.name(), bug.edits));
    }
    for (ChainPlantedBugsTest.Bug bug : ChainPlantedBugsTest.Bug.values()) {
      all.add(new Mutation(bug.name(), List.of(bug.edit)));
    }
    return all;
  }

  @ParameterizedTest
  @MethodSource("mutations")
  void everyEditMatchesItsSourceExactlyOnce(Mutation mutation) throws IOException {
    assertThat(mutation.edits).isNotEmpty();
    mutation.apply(directory);
  }

  @ParameterizedTest
  @EnumSource
  void namedTestExists(PlantedInTestsTest.Bug bug) throws Exception {
    List<URL> path = new ArrayList<>();
    for (Path classes : PlantedInTestsTest.testClasses()) {
      path.add(classes.toUri().toURL());
    }
    String[] name = bug.test.split("#", 2);
    try (URLClassLoader loader =
        new URLClassLoader(path.toArray(URL[]::new), getClass().getClassLoader())) {
      Class<?> test = Class.forName(name[0], false, loader);
      if (name.length > 1) {
        assertThat(test.getDeclaredMethods()).extracting(Method::getName).contains(name[1]);
      }
    }
  }

  @Test
  @Tag("long")
  @Tag("mutation")
  void mutatedSourcesCompile() throws IOException {
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    List<String> options =
        List.of("-nowarn", "-proc:none", "-cp", System.getProperty("java.class.path"));
    try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, null)) {
      for (List<Mutation> batch : batches()) {
        Path copies = Files.createTempDirectory(directory, "batch");
        for (Mutation mutation : batch) {
          mutation.apply(copies);
        }
        DiagnosticCollector<JavaFileObject> found = new DiagnosticCollector<>();
        try (Stream<Path> sources = Files.list(copies)) {
          var units = files.getJavaFileObjectsFromPaths(sources.toList());
          ((JavacTask) compiler.getTask(null, files, found, options, null, units)).analyze();
        }
        assertThat(found.getDiagnostics())
            .as("compiler errors with %s", batch)
            .noneMatch(diagnostic -> diagnostic.getKind() == Diagnostic.Kind.ERROR);
      }
    }
  }

  /** Groups mutations that edit different files, so that one compiler run checks a whole group. */
  private static List<List<Mutation>> batches() {
    List<List<Mutation>> batches = new ArrayList<>();
    List<Mutation> remaining = mutations();
    while (!remaining.isEmpty()) {
      List<Mutation> batch = new ArrayList<>();
      List<Path> edited = new ArrayList<>();
      for (Mutation mutation : remaining) {
        if (Collections.disjoint(edited, mutation.fileNames())) {
          batch.add(mutation);
          edited.addAll(mutation.fileNames());
        }
      }
      remaining.removeAll(batch);
      batches.add(batch);
    }
    return batches;
  }
}
