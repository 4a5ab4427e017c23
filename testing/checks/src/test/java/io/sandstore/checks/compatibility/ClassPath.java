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

  /** Modules on the class path that no release has offered as a library. */
  private static final Pattern NOT_SHIPPED =
      Pattern.compile(
          "[/-](checks|generators|sim|chaos|experiment|integration)"
              + "(/target/(test-)?classes|-[^/]+\\.jar)$");

  private ClassPath() {}

  /** Returns the jars of third parties. */
  static List<Path> libraries() {
    return entries().filter(OURS.asPredicate().negate()).map(Path::of).toList();
  }

  /** Returns the jars or class directories of the modules that releases offer. */
  static List<Path> shipped() {
    return entries()
        .filter(OURS.asPredicate().and(NOT_SHIPPED.asPredicate().negate()))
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
