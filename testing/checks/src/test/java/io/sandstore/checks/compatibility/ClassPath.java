package io.sandstore.checks.compatibility;

import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The parts of this test run's class path. */
final class ClassPath {

  /** A module's classes or jar, in the checkout or in Maven's repository. */
  private static final Pattern OURS =
      Pattern.compile("/target/(test-)?classes$|/sandstore-[^/]+\\.jar$");

  /** The modules that have documented types, or types that those extend. */
  private static final Pattern LIBRARY_MODULE =
      Pattern.compile(
          "[/-](wire|base|replication|client|backup|sim)(/target/classes|-[^/]+\\.jar)$");

  private ClassPath() {}

  /** Returns the jars of third parties. */
  static List<Path> libraries() {
    return entries().filter(OURS.asPredicate().negate()).map(Path::of).toList();
  }

  /** Returns the jars or class directories of the modules that programs use as libraries. */
  static List<Path> shipped() {
    return entries()
        .filter(OURS.asPredicate().and(LIBRARY_MODULE.asPredicate()))
        .map(Path::of)
        .toList();
  }

  static String join(List<Path> entries) {
    return String.join(File.pathSeparator, entries.stream().map(Path::toString).toList());
  }

  private static Stream<String> entries() {
    return Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
        .filter(entry -> !entry.isEmpty());
  }
}
