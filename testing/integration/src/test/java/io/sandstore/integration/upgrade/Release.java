package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.devcluster.internal.JvmOptions;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** The jars of one release, from which tests start nodes, commands and client programs. */
record Release(String version, String classPath) {

  static final Release CURRENT = new Release("current", System.getProperty("java.class.path"));

  private static final String HEAP = "-Xmx364m";

  static final Path CHECKOUT = Path.of("../..").toAbsolutePath().normalize();

  /** Filled by {@code build_releases} in {@code testing/suites/lib.sh}. */
  private static final Path CACHE = CHECKOUT.resolve("target/releases");

  /** Returns the one release from which a cluster can roll to this build, and back. */
  static Release previous() {
    return of("0.5.0");
  }

  /** Returns an earlier release, which must be built. */
  static Release of(String version) {
    Path lib = CACHE.resolve(version).resolve("lib");
    assertThat(lib).as("release %s: run build_releases", version).isDirectory();
    // JvmOptions finds the release's AOT cache by the name of this jar.
    File[] cli = lib.toFile().listFiles((_, name) -> name.matches("sandstore-cli-.*\\.jar"));
    return new Release(version, cli[0] + File.pathSeparator + lib + File.separator + "*");
  }

  /** Returns the source of the example profile as this release had it. */
  Path extensionSource() {
    return CACHE.resolve(version).resolve("ToyProfile.java");
  }

  /** Returns this release with one more jar or directory at the end of its class path. */
  Release with(Path entry) {
    return new Release(version, classPath + File.pathSeparator + entry);
  }

  /** Release 0.1.0 has no TLS, and so no {@code --insecure} either. */
  boolean supportsTls() {
    return !version.equals("0.1.0");
  }

  /** Prepares {@code sandstore ARGUMENTS}, with the release's AOT cache if it has one. */
  ProcessBuilder command(Map<String, String> environment, String... arguments) {
    List<String> options = JvmOptions.of("jvm_short_lived");
    options.add(HEAP);
    return process(JvmOptions.command(options, classPath), environment, arguments);
  }

  /** Prepares a program that uses the release's jars. */
  ProcessBuilder program(String mainClass, Map<String, String> environment, String... arguments) {
    List<String> command = JvmOptions.of("jvm_common", "jvm_short_lived");
    command.addFirst(JvmOptions.java());
    command.addAll(List.of(HEAP, "-cp", classPath, mainClass));
    return process(command, environment, arguments);
  }

  /** Prepares a JVM that inherits no setting of Sand Store. */
  private static ProcessBuilder process(
      List<String> command, Map<String, String> environment, String... arguments) {
    command.addAll(List.of(arguments));
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(name -> name.startsWith("SANDSTORE_"));
    builder.environment().putAll(environment);
    return builder;
  }
}
