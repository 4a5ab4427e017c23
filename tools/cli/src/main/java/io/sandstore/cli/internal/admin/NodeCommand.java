package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.config.DiskSetting;
import io.sandstore.config.NodeConfig;
import io.sandstore.config.TlsFiles;
import io.sandstore.control.Metrics;
import io.sandstore.control.NodeServices;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.devcluster.Smoke;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.host.jvm.TcpNetwork;
import io.sandstore.kubernetes.ApiServer;
import io.sandstore.kubernetes.MachineZone;
import io.sandstore.node.Build;
import io.sandstore.node.DiskSource;
import io.sandstore.node.Node;
import io.sandstore.replication.LeftOutException;
import io.sandstore.replication.Views;
import io.sandstore.replication.ViewsInMemory;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;

/** Runs a node until it is told to stop. */
@Command(
    subcommands = {
      MemberCommands.Add.class,
      MemberCommands.Drain.class,
      MemberCommands.Remove.class,
      MemberCommands.Replace.class,
      MemberCommands.Voters.class,
      MemberCommands.Wait.class,
      MemberCommands.Scale.class,
      SettingsCommand.class
    },
    description =
        "Without a command, run a node, configured by a file or environment variables. The commands change a running cluster and can be repeated after an interruption. See docs/operations/scaling.md.",
    footer = {
      "",
      "Environment:",
      "  SANDSTORE_NAME            this node's name",
      "  SANDSTORE_MEMBERS         all nodes, as comma-separated name=host:port",
      "  SANDSTORE_DATA_DIR        this node's data directory",
      "  SANDSTORE_DISKS           its directories for blocks, as [CLASS=]DIR,...",
      "  SANDSTORE_CERTS           its certificate directory; see 'sandstore certs'",
      "  SANDSTORE_HEAP            its Java heap, such as 2GiB (default: 364MiB)",
      "  'sandstore node --variables' lists all settings and their defaults."
    })
public final class NodeCommand implements Callable<Integer> {

  private static final Logger log = LoggerFactory.getLogger(NodeCommand.class);
  private static final String CHECK_ADDRESS = "127.0.0.1:9070";

  /** Per step of the check, which may run under emulation. */
  private static final Duration CHECK_LIMIT = Duration.ofMinutes(2);

  @picocli.CommandLine.Option(
      names = "--variables",
      description = "print all settings with their defaults, and exit")
  boolean variables;

  @picocli.CommandLine.Option(
      names = "--settings",
      description = "validate and print the settings that the node would start with, and exit")
  boolean printSettings;

  @picocli.CommandLine.Option(
      names = "--check-profile",
      paramLabel = "PROFILE",
      description =
          "start a temporary single node with this profile, run the smoke test on it, and exit")
  String checked = "";

  @picocli.CommandLine.Option(
      names = "--insecure",
      description = "allow starting without certificates: anyone who can connect has full access")
  boolean insecure;

  @picocli.CommandLine.Option(
      names = NodeConfigFile.OPTION,
      paramLabel = "FILE",
      description = "read settings from NAME=VALUE lines, which override the environment")
  String configFile = "";

  @picocli.CommandLine.Option(
      names = "--new-log",
      description =
          "accept an empty data directory although the disks have blocks, and rejoin with those")
  boolean newLog;

  /** Wraps the data directory. The chaos harness injects faults here. */
  public UnaryOperator<Disk> diskWrapper = UnaryOperator.identity();

  @Override
  public Integer call() throws Exception {
    if (!checked.isEmpty()) {
      checkProfile(checked);
      return 0;
    }
    Map<String, String> settings = NodeConfigFile.settings(System.getenv(), configFile);
    if (Boolean.getBoolean("sandstore.heapApplied")) {
      settings.remove(NodeMemory.HEAP);
    }
    if (variables) {
      Table table = new Table().left("", 26).left("", 14).left("");
      NodeConfig.keys(NodeConfig.profile(settings))
          .forEach(key -> table.row(key.name(), key.standard(), key.meaning()));
      table.print();
      return 0;
    }
    addZoneOfMachine(settings);
    NodeConfig config = NodeConfig.of(settings);
    if (printSettings) {
      EffectiveSettings.of(config, settings).stream()
          .map(EffectiveSettings::line)
          .forEach(System.out::println);
      return 0;
    }
    if (config.operations().certificates().isBlank() && !insecure) {
      throw new IllegalArgumentException(
          "cannot start without certificates: set SANDSTORE_CERTS to this node's directory "
              + "from 'sandstore certs create', or pass --insecure to give full access to anyone "
              + "who can connect");
    }
    Path data = Path.of(config.dataDir());
    LocalDisks disks = new LocalDisks(data, DiskSetting.of(settings));
    // A pod does not start without its mounts.
    disks.requireDataDirectory(config.name(), newLog || ApiServer.isThere());
    DataDirectory.prepare(data);
    try (RandomAccessFile file = DataDirectory.lockFile(data)) {
      if (!DataDirectory.tryLock(file)) {
        throw new IOException(
            data + " is in use by another node; stop it or set another SANDSTORE_DATA_DIR");
      }
      run(config, settings, diskWrapper.apply(new FileDisk(data)), disks);
    }
    return 0;
  }

  /** Not every Kubernetes copies a machine's zone to its pods. */
  private static void addZoneOfMachine(Map<String, String> settings) throws InterruptedException {
    String machine = settings.getOrDefault("SANDSTORE_HOST", "");
    if (ApiServer.isThere()
        && !machine.isEmpty()
        && settings.getOrDefault("SANDSTORE_ZONE", "").isEmpty()) {
      settings.put("SANDSTORE_ZONE", MachineZone.of(machine));
    }
  }

  /** Shows that an image has what its profile needs, before it is pushed anywhere. */
  private static void checkProfile(String profile) throws Exception {
    String parent =
        System.getProperty("sandstore.checkDirectory", System.getProperty("java.io.tmpdir"));
    Path data = Files.createTempDirectory(Path.of(parent), "sandstore-check");
    Map<String, String> environment =
        Map.of(
            "SANDSTORE_NAME",
            "check-0",
            "SANDSTORE_MEMBERS",
            "check-0=" + CHECK_ADDRESS,
            "SANDSTORE_LISTEN",
            CHECK_ADDRESS,
            "SANDSTORE_HTTP",
            "127.0.0.1:9080",
            "SANDSTORE_DATA_DIR",
            data.toString(),
            "SANDSTORE_PROFILE",
            profile,
            // The image's Dockerfile says it of a profile that is not among those here.
            "SANDSTORE_PROFILE_PARTS",
            Objects.requireNonNullElse(System.getenv("SANDSTORE_PROFILE_PARTS"), ""));
    NodeConfig config = NodeConfig.of(environment);
    Metrics metrics = new Metrics(config.operations().slow());
    Host host = JvmHost.create(config.buffers(), metrics, Optional.empty());
    try (NodeServices services = new NodeServices(config, metrics);
        Node node =
            new Node(host, new FileDisk(data), config, services.discovery(), views(config))) {
      services.attach(node);
      node.start();
      Deadline limit = host.clock().deadline(CHECK_LIMIT);
      while (!node.status().ofThis().getReady()) {
        if (limit.passed()) {
          throw new IOException(
              "profile "
                  + profile
                  + ": the node did not become ready: "
                  + node.status().ofThis().getNotReadyList());
        }
        host.clock().sleep(Duration.ofMillis(20));
      }
      tryFiles(config.profile().name());
    }
    LocalCluster.wipe(data);
    System.out.println("profile " + config.profile().name() + " works");
  }

  /** The first file is too large to travel in the log, and compressible so that a codec is used. */
  private static void tryFiles(String profile) throws IOException {
    byte[] written = "a line of text\n".repeat(20_000).getBytes(StandardCharsets.UTF_8);
    Host host = JvmHost.create(2, Telemetry.NONE, Optional.empty());
    try (SandstoreClient client =
        new SandstoreClient(host, ClientConfig.of(CHECK_ADDRESS).withTimeout(CHECK_LIMIT))) {
      try (SandFile file =
          client.open("/check", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0600)) {
        file.write(ByteBuffer.wrap(written));
        file.fsync();
      }
      if (!Arrays.equals(client.readAll("/check"), written)) {
        throw new IOException("profile " + profile + ": a file was read back with other bytes");
      }
      Optional<Smoke.Step> failed = new Smoke(client, "/smoke", _ -> {}).firstFailure();
      if (failed.isPresent()) {
        throw new IOException(
            "profile %s: the step '%s' failed: %s"
                .formatted(profile, failed.get().name(), failed.get().failure()));
      }
    }
  }

  /** A node is whom its certificate names, and nobody else. */
  private static Optional<Certificates> certificates(NodeConfig config, String keyFile) {
    String directory = config.operations().certificates();
    Optional<Certificates> certificates =
        keyFile.isEmpty() || directory.isBlank()
            ? Certificates.in(directory)
            : Optional.of(new Certificates(Path.of(directory), Path.of(keyFile)));
    certificates.ifPresentOrElse(
        own -> {
          if (!own.subject().isNode(config.name())) {
            throw new IllegalArgumentException(
                ("%s holds the certificate of %s, but SANDSTORE_NAME is %s; set "
                        + "SANDSTORE_CERTS to this node's own directory")
                    .formatted(config.operations().certificates(), own.subject(), config.name()));
          }
          log.info(
              "TLS is enabled on all connections, as {}; the certificate expires {}",
              own.subject(),
              own.until());
        },
        () -> log.warn(Certificates.NONE));
    return certificates;
  }

  /** A node that is alone for a moment needs no etcd to agree with itself. */
  private static Views views(NodeConfig config) {
    return config.profile().needsViews() ? new ViewsInMemory() : Views.none();
  }

  /** Until it is told to stop: one that the others left out begins again, as a new member. */
  private static void run(
      NodeConfig config, Map<String, String> settings, Disk disk, DiskSource disks)
      throws Exception {
    AtomicReference<@Nullable Running> running = new AtomicReference<>();
    OnSignal.orExit(() -> Optional.ofNullable(running.get()).ifPresent(Running::stop));
    while (true) {
      Running now = Running.begin(config, settings, disk, disks, running::set);
      now.leftOut.await();
      log.warn("{} is restarting as a new member with empty state", config.name());
      now.close();
    }
  }

  /** A node with what is around it. */
  private record Running(Node node, NodeServices services, CountDownLatch leftOut) {

    static Running begin(
        NodeConfig config,
        Map<String, String> settings,
        Disk disk,
        DiskSource disks,
        Consumer<Running> begun)
        throws Exception {
      Metrics metrics = new Metrics(config.operations().slow());
      Telemetry telemetry = config.operations().metrics() ? metrics : Telemetry.NONE;
      CountDownLatch leftOut = new CountDownLatch(1);
      Host machine =
          JvmHost.forNode(
              config.buffers(),
              telemetry,
              certificates(config, TlsFiles.of(settings).keyFile()),
              settings.getOrDefault(TcpNetwork.SOCKET_DIR, ""));
      Host host =
          machine.with(
              (reason, cause) -> {
                if (cause instanceof LeftOutException) {
                  log.warn("{}", reason);
                  leftOut.countDown();
                } else {
                  machine.halt().halt(reason, cause);
                }
              });
      NodeServices services = new NodeServices(config, settings, metrics);
      Node node =
          new Node(host, disk, disks, config, services.discovery(), services.views(), Build.THIS);
      node.status().reportSettings(() -> EffectiveSettings.of(config, settings));
      Running running = new Running(node, services, leftOut);
      begun.accept(running);
      services.attach(node);
      node.start();
      return running;
    }

    void stop() {
      try {
        node.shutDown();
        services.close();
      } catch (IOException e) {
        log.warn("shutdown failed: {}", e.getMessage());
      }
    }

    void close() throws IOException {
      node.close();
      services.close();
    }
  }
}
