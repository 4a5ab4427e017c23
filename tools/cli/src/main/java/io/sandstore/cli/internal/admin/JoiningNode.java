package io.sandstore.cli.internal.admin;

import io.sandstore.config.NodeConfig;
import io.sandstore.control.MemberView;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.host.Subject;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.text.TextFile;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Adds a node to a directory from {@code prepare}. It inherits the settings of an existing one. */
record JoiningNode(Path directory, PrepareCommand.Machine machine, String zone) {

  private static final String FILE = "node.env";
  private static final String ZONE = "SANDSTORE_ZONE";
  private static final String ADDRESS = "SANDSTORE_ADDRESS";
  private static final Set<String> NOT_INHERITED =
      Set.of(
          "SANDSTORE_CLIENT_ADDRESS",
          "SANDSTORE_KEY_FILE",
          "SANDSTORE_HTTP_CERT",
          "SANDSTORE_HTTP_KEY",
          "SANDSTORE_HOST",
          "SANDSTORE_WEIGHT_MB");

  /**
   * Writes the node's directory, unless an earlier call did, and returns it.
   *
   * @param admin the certificate that the cluster accepted
   */
  Path write(MemberView view, Optional<Path> admin) throws IOException {
    Path home = directory.resolve(PrepareCommand.AUTHORITY);
    if (!Authority.isIn(home)) {
      throw new IllegalArgumentException(
          directory
              + " was not written by 'sandstore prepare'; a local cluster grows with 'sandstore cluster up --nodes N'");
    }
    Authority authority = Authority.in(home);
    if (admin.isEmpty()
        || !new Certificates(admin.get()).subject().cluster().equals(authority.cluster())) {
      throw new IllegalArgumentException(
          directory + " belongs to another cluster: check --target and --certs");
    }
    Path own = directory.resolve(machine.name());
    if (Files.exists(own.resolve(FILE))) {
      Map<String, String> written = read(own.resolve(FILE));
      if (!machine.address().equals(written.get(ADDRESS))
          || !(zone.isEmpty() || zone.equals(written.get(ZONE)))) {
        throw new FileAlreadyExistsException(
            own.toString(), null, "exists with other settings: choose another name");
      }
      return own;
    }
    Map<String, String> settings = settings(view);
    Path issued = home.resolve(machine.name());
    authority.issueIfMissing(Subject.Role.NODE, machine.name());
    if (!new Certificates(issued).subject().isNode(machine.name())) {
      throw new FileAlreadyExistsException(
          issued.toString(), null, "is a client's certificate: choose another name");
    }
    Path staged = Files.createTempDirectory(directory, ".adding");
    try {
      PrepareCommand.copy(issued, staged.resolve("certs"));
      Files.writeString(staged.resolve(FILE), PrepareCommand.text(settings));
      return Files.move(staged, own);
    } finally {
      LocalCluster.wipe(staged);
    }
  }

  private Map<String, String> settings(MemberView view) throws IOException {
    if (view.members().size() >= ScalePlan.NODES_MAX) {
      throw new IllegalArgumentException(
          "a cluster has at most %d nodes".formatted(ScalePlan.NODES_MAX));
    }
    List<String> seeds = new ArrayList<>();
    for (Map.Entry<String, String> member : view.addresses().entrySet()) {
      if (member.getKey().equals(machine.name()) || member.getValue().equals(machine.address())) {
        throw new IllegalArgumentException(
            "the cluster already has the member %s at %s"
                .formatted(member.getKey(), member.getValue()));
      }
      seeds.add(member.getKey() + "=" + member.getValue());
    }
    Path template =
        view.names(member -> true).stream()
            .map(name -> directory.resolve(name).resolve(FILE))
            .filter(Files::exists)
            .findFirst()
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "%s has no member's NAME/%s to copy the settings from"
                            .formatted(directory, FILE)));
    Map<String, String> settings = read(template);
    settings.keySet().removeAll(NOT_INHERITED);
    settings.putAll(machine.settings());
    settings.put("SANDSTORE_MEMBERS", String.join(",", seeds));
    settings.put(ADDRESS, machine.address());
    settings.put(ZONE, zone);
    Map<String, String> checked = new HashMap<>(settings);
    checked.remove(NodeMemory.HEAP);
    NodeConfig.of(checked);
    return settings;
  }

  private static Map<String, String> read(Path file) throws IOException {
    Map<String, String> settings = new LinkedHashMap<>();
    TextFile.settings(file.toString(), TextFile.read(file, NodeConfigFile.BYTES_MAX))
        .forEach((name, line) -> settings.put(name, line.text()));
    return settings;
  }
}
