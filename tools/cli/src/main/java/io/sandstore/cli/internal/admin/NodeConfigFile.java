package io.sandstore.cli.internal.admin;

import io.sandstore.config.DiskSetting;
import io.sandstore.host.jvm.TcpNetwork;
import io.sandstore.replication.Profile;
import io.sandstore.text.TextFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Combines a node's environment with the file of {@code node --config}. */
final class NodeConfigFile {

  static final String OPTION = "--config";

  static final int BYTES_MAX = 64 << 10;
  private static final Set<String> PATHS =
      Set.of(
          "SANDSTORE_DATA_DIR",
          "SANDSTORE_CERTS",
          "SANDSTORE_KEY_FILE",
          TcpNetwork.SOCKET_DIR,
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
    // Docker and systemd do not expand their environment files, and a node creates this directory.
    String data = environment.getOrDefault("SANDSTORE_DATA_DIR", "");
    if (data.matches("[~$\"'].*|.*\\$[{(].*")) {
      throw new IllegalArgumentException(
          "SANDSTORE_DATA_DIR=%s contains shell syntax that was not expanded: give the final path"
              .formatted(data));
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
              if (name.equals(DiskSetting.VARIABLE)) {
                value =
                    DiskSetting.parse(value).stream()
                        .map(
                            disk ->
                                disk.path().equals(DiskSetting.DATA)
                                    ? disk
                                    : disk.at(path.resolveSibling(disk.path()).toString()))
                        .map(DiskSetting::toString)
                        .collect(Collectors.joining(","));
              }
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
    boolean noSocket = name.equals(TcpNetwork.SOCKET_DIR) && value.equals(TcpNetwork.SOCKETS_OFF);
    return PATHS.contains(name) && !value.isEmpty() && !plainEtcd && !noSocket;
  }
}
