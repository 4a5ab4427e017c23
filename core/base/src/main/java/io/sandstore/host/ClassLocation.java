package io.sandstore.host;

import java.io.IOException;
import java.net.JarURLConnection;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.file.Path;
import java.util.Objects;

/**
 * Finds where a class was loaded from. Its code source is null if a class archive has been moved.
 */
public final class ClassLocation {

  private ClassLocation() {}

  /** Returns the jar or the directory on the class path that contains a top-level class. */
  public static Path of(Class<?> type) throws IOException, URISyntaxException {
    URL file = Objects.requireNonNull(type.getResource(type.getSimpleName() + ".class"));
    if (file.openConnection() instanceof JarURLConnection jar) {
      return Path.of(jar.getJarFileURL().toURI());
    }
    return Path.of(file.toURI().resolve("../".repeat(type.getPackageName().split("\\.").length)));
  }
}
