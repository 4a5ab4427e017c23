package io.sandstore.checks;

import com.tngtech.archunit.ArchConfiguration;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.nio.file.Path;
import java.util.List;

/** Imports compiled classes for ArchUnit. */
final class OwnClasses {

  private OwnClasses() {}

  /**
   * Imports directories without the JDK, library and wire classes that they refer to. A rule can
   * match those by name and signature, but cannot see their supertypes or annotations.
   */
  static JavaClasses in(List<Path> directories) {
    return ArchConfiguration.withThreadLocalScope(
        configuration -> {
          configuration.setResolveMissingDependenciesFromClassPath(false);
          return new ClassFileImporter().importPaths(directories);
        });
  }
}
