package io.sandstore.devcluster.internal;

import static java.util.Objects.requireNonNull;

import io.sandstore.host.internal.Platform;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Builds command lines from {@code jvm-options.env}, which the scripts and the image also use. */
public final class JvmOptions {

  public static final String MAIN_CLASS = "io.sandstore.cli.Main";

  /** The options with which a JVM that is given an AOT cache does not start. */
  private static final Pattern CLASS_SHARING =
      Pattern.compile("-Xshare|-XX:(SharedArchive|SharedClassList|DumpLoadedClassList)");

  private static final Pattern COLLECTOR =
      Pattern.compile("-XX:\\+Use(Serial|Parallel|G1|Z|Shenandoah)GC");

  private static final Properties SETS = new Properties();

  static {
    try (InputStream in = JvmOptions.class.getResourceAsStream("/jvm-options.env")) {
      SETS.load(requireNonNull(in, "jvm-options.env is not on the class path"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private JvmOptions() {}

  /** Returns the options of these sets, such as {@code jvm_node}, in a modifiable list. */
  public static List<String> of(String... names) {
    List<String> options = new ArrayList<>();
    for (String name : names) {
      for (String word : requireNonNull(SETS.getProperty(name), name).split("[\" ]")) {
        if (!word.isEmpty()) {
          options.addAll(word.startsWith("$") ? of(word.substring(1)) : List.of(word));
        }
      }
    }
    return options;
  }

  /** Returns the options that speed up a long-lived process on this operating system. */
  public static List<String> longLived() {
    return Platform.usesLinuxInterfaces()
        ? of("jvm_long_lived", "jvm_long_lived_linux")
        : of("jvm_long_lived");
  }

  /** Returns the launcher of this Java runtime. */
  public static String java() {
    return Path.of(System.getProperty("java.home"), "bin", "java").toString();
  }

  /** Returns a modifiable command line for a long-lived {@code sandstore} process on this JDK. */
  public static List<String> command(List<String> overrides, String classPath) {
    List<String> command = of("jvm_common");
    command.addFirst(java());
    command.addAll(longLived());
    command.addAll(overrides);
    deferToNamedCollector(command, System.getenv());
    List<String> entries = new ArrayList<>(List.of(classPath.split(File.pathSeparator, -1)));
    Optional<String> jar =
        entries.stream().filter(entry -> entry.matches(".*sandstore-cli-[^/]*\\.jar")).findFirst();
    if (jar.isPresent()) {
      command.add("-Xlog:disable");
      serverCache(Path.of(jar.get()), System.getenv())
          .ifPresent(cache -> command.add("-XX:AOTCache=" + cache));
      // The JVM uses the cache only if the class path starts as it did in the training run.
      entries.remove(jar.get());
      entries.addFirst(jar.get());
    }
    command.addAll(List.of("-cp", String.join(File.pathSeparator, entries), MAIN_CLASS));
    return command;
  }

  /** Removes our collector if the environment names one: the JVM does not start with two. */
  static void deferToNamedCollector(List<String> command, Map<String, String> environment) {
    if (hasOption(environment, COLLECTOR)) {
      command.removeIf(option -> option.matches("-XX:[+-]Use\\w+GC"));
    }
  }

  private static boolean hasOption(Map<String, String> environment, Pattern option) {
    return Stream.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
        .anyMatch(name -> option.matcher(environment.getOrDefault(name, "")).find());
  }

  /** Returns the AOT cache of long-lived processes, under the conditions of bin/sandstore. */
  static Optional<Path> serverCache(Path jar, Map<String, String> environment) {
    File inImage = jar.resolveSibling("servers.aot").toFile();
    File cache = inImage.isFile() ? inImage : jar.resolveSibling("../servers.aot").toFile();
    File[] jars = jar.resolveSibling(".").toFile().listFiles((_, name) -> name.endsWith(".jar"));
    boolean conflicts = hasOption(environment, CLASS_SHARING);
    boolean current =
        cache.isFile()
            && jars != null
            && Stream.of(jars).noneMatch(each -> each.lastModified() > cache.lastModified());
    return current && !conflicts ? Optional.of(cache.toPath()) : Optional.empty();
  }
}
