package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.config.NodeConfig;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Prints the options with which {@code bin/sandstore node} must start the node's JVM. */
public final class NodeJvmOptions {

  private NodeJvmOptions() {}

  public static void main(String[] args) {
    try {
      Map<String, String> settings =
          new HashMap<>(NodeConfigFile.settings(System.getenv(), configFile(args)));
      settings.put("_JAVA_OPTIONS", System.getProperty("sandstore.javaOptions", ""));
      System.out.println(String.join(" ", of(settings)) + logProperties(settings));
    } catch (IllegalArgumentException | IOException e) {
      System.err.println("sandstore: " + ErrorText.of(e));
      System.exit(ExitCode.USAGE.number());
    }
  }

  private static String configFile(String[] args) {
    String file = "";
    for (int i = 0; i < args.length; i++) {
      if (args[i].equals(NodeConfigFile.OPTION) && i + 1 < args.length) {
        file = args[i + 1];
      } else if (args[i].startsWith(NodeConfigFile.OPTION + "=")) {
        file = args[i].substring(NodeConfigFile.OPTION.length() + 1);
      }
    }
    return file;
  }

  /** Logback starts before the node reads its file. The node itself rejects invalid values. */
  private static String logProperties(Map<String, String> settings) {
    return Stream.of("SANDSTORE_NAME", "SANDSTORE_LOG_LEVEL", "SANDSTORE_LOG_FORMAT")
        .filter(name -> settings.getOrDefault(name, "").matches("[\\w.-]+"))
        .map(name -> " -D" + name + "=" + settings.get(name))
        .collect(Collectors.joining());
  }

  public static List<String> of(Map<String, String> environment) {
    Map<String, String> settings = new HashMap<>(environment);
    settings.values().removeIf(String::isBlank);
    NodeConfig.keys(NodeConfig.profile(environment))
        .forEach(key -> settings.putIfAbsent(key.name(), key.standard()));
    return NodeMemory.options(settings);
  }
}
