package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.NodeSetting;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Prints the effective settings of running nodes. */
@Command(
    name = "settings",
    description =
        "Print the settings that running nodes were started with, including defaults. For admins "
            + "and operators. Exits with 69 if a node does not respond.")
final class SettingsCommand extends FileCommand {

  @Parameters(arity = "0..*", paramLabel = "NAME", description = "nodes to show (default: all)")
  List<String> names = List.of();

  @Option(names = "--changed", description = "omit the settings that have their default")
  boolean changed;

  @Option(names = "--json", description = "print one JSON object per line")
  boolean json;

  @Override
  protected void run(SandstoreClient client) throws IOException {
    List<ClusterStatus.Entry> nodes = client.members().settings().getNodesList();
    if (nodes.stream().noneMatch(ClusterStatus.Entry::hasStatus)) {
      throw new PosixException(Errno.ETIMEDOUT, "no node responds: check --target and --certs");
    }
    List<String> known = nodes.stream().map(ClusterStatus.Entry::getName).toList();
    for (String name : names) {
      if (!known.contains(name)) {
        throw new PosixException(
            Errno.ENOENT,
            "no such node: %s; expected one of %s".formatted(name, String.join(", ", known)));
      }
    }
    for (ClusterStatus.Entry node : nodes) {
      if (names.isEmpty() || names.contains(node.getName())) {
        print(node);
      }
    }
  }

  private void print(ClusterStatus.Entry node) throws IOException {
    String name = Escapes.value(node.getName());
    if (!node.hasStatus()) {
      Output.error(name + " does not respond");
      exitCode = ExitCode.UNAVAILABLE;
      return;
    }
    if (node.getStatus().getSettingsCount() == 0) {
      Output.error(name + " reports no settings: all nodes must run release 0.4.0 or later");
      exitCode = exitCode == ExitCode.DONE ? ExitCode.REFUSED : exitCode;
      return;
    }
    if (!json) {
      System.out.println("# " + name);
    }
    for (NodeSetting setting : node.getStatus().getSettingsList()) {
      if (changed && setting.getValue().equals(setting.getDefaultValue())) {
        continue;
      }
      if (json) {
        Output.json(fields(node.getName(), setting));
      } else {
        System.out.println(EffectiveSettings.line(setting));
      }
    }
  }

  private static Map<String, String> fields(String node, NodeSetting setting) {
    Map<String, String> fields = new LinkedHashMap<>();
    fields.put("node", node);
    fields.put("name", setting.getName());
    fields.put("value", setting.getValue());
    fields.put("default", setting.getDefaultValue());
    return fields;
  }
}
