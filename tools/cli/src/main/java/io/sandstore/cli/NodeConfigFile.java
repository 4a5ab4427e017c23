package io.sandstore.cli;

import io.sandstore.replication.Profile;
import io.sandstore.text.TextFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/** Combines a node's environment with the file of {@code node --config}. */
final class NodeConfigFile {

  static final String OPTION = "--config";

  private static final int BYTES_MAX = 64 << 10;
  private static final Set<String> PATHS =
      Set.of(
          "SANDSTORE_DATA_DIR",
          "SANDSTORE_CERTS",
          "SANDSTORE_KEY_FILE",
          "SANDSTORE_HTTP_CERT",
          "SANDSTORE_HTTP_KEY",
          "SANDSTORE_ETCD_CERTS");

  private NodeConfigFile() {}

  /**
   * Returns the environment with the file's settings on top. Relative paths start at the file's
   * directory.
   *
   * @param file empty for none
   */
  static Map<String, String> settings(Map<String, String> environment, String file)
      throws IOException {
    Map<String, String> settings = new HashMap<>(environment);
    for (String name : PATHS) {
      // The environment files of Docker and systemd pass these on unexpanded.
      if (environment.getOrDefault(name, "").matches("[~$\"'].*|.*\\$[{(].*")) {
        throw new IllegalArgumentException(
            "%s=%s contains shell syntax that was not expanded: give the final path"
                .formatted(name, environment.get(name)));
      }
    }
    if (file.isEmpty()) {
      return settings;
    }
    Path path = Path.of(file).toAbsolutePath();
    TextFile.settings(file, TextFile.read(path, BYTES_MAX))
        .forEach(
            (name, line) -> {
              if (!name.matches("SANDSTORE_[A-Z0-9_]+")) {
                throw line.error(
                    "'%s' is not a setting: see 'sandstore node --variables'".formatted(name));
              }
              String value = line.text();
              settings.put(
                  name, isPath(name, value) ? path.resolveSibling(value).toString() : value);
            });
    return settings;
  }

  private static boolean isPath(String name, String value) {
    if (name.equals("SANDSTORE_PROFILE")) {
      return Profile.isFile(value);
    }
    boolean plainEtcd = name.equals("SANDSTORE_ETCD_CERTS") && value.equals("insecure");
    return PATHS.contains(name) && !value.isEmpty() && !plainEtcd;
  }
}
