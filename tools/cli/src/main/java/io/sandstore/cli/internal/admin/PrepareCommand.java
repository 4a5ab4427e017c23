package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.cli.internal.connection.ContextFile;
import io.sandstore.cli.internal.connection.DefaultCluster;
import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.config.NodeConfig;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.host.Subject;
import io.sandstore.host.jvm.Authority;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.text.internal.ShellSyntax;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Writes the configuration and certificates of a cluster on separate machines. */
@Command(
    description =
        "Create DIR with one subdirectory per machine, an admin's certificate (admin) and the "
            + "CA (authority). Copy each machine's subdirectory to it, and run 'sandstore node "
            + "--config node.env' there. Also creates a context with the name of DIR. See "
            + "docs/operations/machines.md.")
public final class PrepareCommand implements Callable<Integer> {

  private static final String ADMIN = "admin";
  static final String AUTHORITY = "authority";
  private static final int HTTP_OFFSET = 10;
  private static final Pattern MACHINE =
      Pattern.compile("(?:([^=]+)=)?([\\w.-]+|\\[[\\p{XDigit}:.]+])(?::(\\d{1,5}))?");

  @Parameters(index = "0", paramLabel = "DIR", description = "directory to create")
  Path directory = Path.of("");

  @Parameters(
      index = "1..*",
      arity = "1..*",
      split = ",",
      paramLabel = "MACHINE",
      description =
          "[NAME=]HOST[:PORT] at which the other nodes and clients reach it (default port: 9070)")
  List<String> machines = new ArrayList<>();

  @Option(names = "--profile", description = "profile name or file (default: ${DEFAULT-VALUE})")
  String profile = "raft";

  @Option(
      names = "--heap",
      paramLabel = "SIZE",
      description = "Java heap of each node, such as 2GiB (default: 364MiB)")
  String heap = "";

  @Option(
      names = "--disks",
      split = ",",
      paramLabel = "[CLASS=]DIR[:SIZE]",
      description =
          "each machine's directories for blocks, such as ssd=data,hdd=/mnt/hdd; 'data' is the data "
              + "directory (default: only that)")
  List<String> disks = new ArrayList<>();

  @Option(names = "--no-context", description = "do not create a context for the cluster")
  boolean noContext;

  /** Tests replace it. */
  DefaultCluster defaults = DefaultCluster.ofProcess();

  record Machine(String name, String host, int port) {

    static Machine parse(String text) {
      Matcher parts = MACHINE.matcher(text.strip());
      if (!parts.matches()) {
        throw new IllegalArgumentException(
            "a machine must be [NAME=]HOST[:PORT], not '%s'".formatted(text));
      }
      String name = parts.group(1) == null ? parts.group(2) : parts.group(1);
      if (!Subject.isName(name) || List.of(ADMIN, AUTHORITY).contains(name)) {
        throw new IllegalArgumentException(
            "'%s' cannot be a node's name: give one, as in node1=%s"
                .formatted(name, parts.group(2)));
      }
      int port = parts.group(3) == null ? Location.DEFAULT_PORT : Integer.parseInt(parts.group(3));
      if (port < 1 || port + HTTP_OFFSET > 65535) {
        throw new IllegalArgumentException(
            "the port of %s must be from 1 to 65525, not %d".formatted(name, port));
      }
      return new Machine(name, parts.group(2), port);
    }

    /** Returns the settings that differ between machines. */
    Map<String, String> settings() {
      Map<String, String> settings = new LinkedHashMap<>();
      settings.put("SANDSTORE_NAME", name);
      settings.put("SANDSTORE_LISTEN", (host.startsWith("[") ? "[::]:" : "0.0.0.0:") + port);
      settings.put("SANDSTORE_HTTP", "127.0.0.1:" + (port + HTTP_OFFSET));
      settings.put("SANDSTORE_DATA_DIR", "data");
      settings.put("SANDSTORE_CERTS", "certs");
      return settings;
    }

    String address() {
      return host + ":" + port;
    }
  }

  @Override
  public Integer call() throws IOException {
    List<Machine> all = machines.stream().map(Machine::parse).toList();
    Map<String, String> files = new LinkedHashMap<>();
    all.forEach(machine -> files.put(machine.name(), configuration(machine, all)));
    createDirectory();
    Path home = directory.resolve(AUTHORITY);
    Authority authority = Authority.create(home, "");
    for (Map.Entry<String, String> node : files.entrySet()) {
      authority.issue(Subject.Role.NODE, node.getKey());
      Path own = createPrivately(directory.resolve(node.getKey()));
      copy(home.resolve(node.getKey()), own.resolve("certs"));
      Files.writeString(own.resolve("node.env"), node.getValue());
    }
    authority.issue(Subject.Role.ADMIN, ADMIN);
    copy(home.resolve(ADMIN), directory.resolve(ADMIN));

    System.out.println(
        "Copy each directory to its machine, and run there: sandstore node --config DIR/node.env");
    all.forEach(
        machine ->
            System.out.printf("  %s  to %s%n", directory.resolve(machine.name()), machine.host()));
    String addresses = all.stream().map(Machine::address).collect(Collectors.joining(","));
    System.out.printf(
        "Connect with: SANDSTORE_SEEDS=%s SANDSTORE_CERTS=%s%nKeep %s private: it can issue certificates.%n",
        addresses, directory.resolve(ADMIN), home);
    if (!noContext && ContextFile.of(defaults.environment()).isPresent()) {
      addContext(addresses);
    }
    if (all.size() < 3) {
      Output.warn("a cluster of fewer than three nodes stops when one of them fails");
    }
    return ExitCode.DONE.number();
  }

  /** The cluster works without a context, so a failure is only a warning. */
  private void addContext(String addresses) {
    Path absolute = directory.toAbsolutePath().normalize();
    Context context =
        new Context(
            Context.nameFor(String.valueOf(absolute.getFileName())),
            Map.of(
                Setting.TARGET,
                addresses,
                Setting.CERTS,
                absolute.resolve(ADMIN).toString(),
                Setting.SOURCE,
                "prepare:" + absolute));
    try {
      System.err.println(new ContextEditor(defaults).add(context, Map.of(), false, false));
    } catch (IOException | IllegalArgumentException e) {
      Output.warn("no context was created: " + ErrorText.of(e));
    }
  }

  /** Returns a node's file, after checking that a node would accept it. */
  private String configuration(Machine machine, List<Machine> all) {
    Profile chosen = Profile.named(profile);
    if (chosen.needsViews()) {
      throw new IllegalArgumentException(
          "profile '%s' needs etcd, which this command does not set up: choose raft, flash, read, training or large"
              .formatted(chosen.name()));
    }
    Map<String, String> settings = machine.settings();
    settings.put(
        "SANDSTORE_MEMBERS",
        all.stream()
            .map(each -> each.name() + "=" + each.address())
            .collect(Collectors.joining(",")));
    settings.put("SANDSTORE_DRAIN_MS", "4000");
    settings.putAll(NodeConfig.environment(chosen));
    if (!disks.isEmpty()) {
      settings.put("SANDSTORE_DISKS", String.join(",", disks));
    }
    NodeConfig.of(settings);
    if (!heap.isEmpty()) {
      settings.put(NodeMemory.HEAP, NodeMemory.heapMebibytes("--heap", heap) + "MiB");
    }
    return text(settings);
  }

  /** Returns the contents of a node's file. Empty settings are dropped. */
  static String text(Map<String, String> settings) {
    StringBuilder text =
        new StringBuilder(
            "# See 'sandstore node --variables'. Relative paths start at this file's directory.\n");
    settings.values().removeIf(String::isEmpty);
    settings.forEach(
        (name, value) ->
            text.append(name).append('=').append(ShellSyntax.quote(value)).append('\n'));
    return text.toString();
  }

  private void createDirectory() throws IOException {
    if (!Files.exists(directory)) {
      Files.createDirectories(directory.toAbsolutePath().getParent());
      createPrivately(directory);
      return;
    }
    try (Stream<Path> entries = Files.list(directory)) {
      if (entries.findAny().isPresent()) {
        throw new FileAlreadyExistsException(
            directory.toString(), null, "is not empty: choose a new directory");
      }
    }
  }

  private static Path createPrivately(Path path) throws IOException {
    return Files.createDirectory(
        path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
  }

  static void copy(Path from, Path to) throws IOException {
    createPrivately(to);
    try (Stream<Path> files = Files.list(from)) {
      for (Path file : files.toList()) {
        Files.copy(file, to.resolve(file.getFileName()));
      }
    }
  }
}
