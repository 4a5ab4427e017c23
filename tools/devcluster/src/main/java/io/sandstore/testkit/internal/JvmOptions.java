package io.sandstore.testkit.internal;

import static java.util.Objects.requireNonNull;

import io.sandstore.host.internal.Platform;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;

/** Builds command lines from {@code jvm-options.env}, which the scripts and the image also use. */
public final class JvmOptions {

  public static final String MAIN_CLASS = "io.sandstore.cli.Main";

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

  /** Returns a modifiable command line for a long-lived {@code sandstore} process on this JDK. */
  public static List<String> command(List<String> overrides, String classPath) {
    List<String> command = of("jvm_common");
    command.addFirst(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(longLived());
    command.addAll(overrides);
    command.addAll(List.of("-cp", classPath, MAIN_CLASS));
    return command;
  }
}
