package io.sandstore.chaos;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalEtcd;
import io.sandstore.experiment.LoopDevice;
import io.sandstore.host.Host;
import io.sandstore.host.Subject;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.replication.Profile;
import io.sandstore.testkit.faults.MovableClock;
import io.sandstore.testkit.faults.Shell;
import io.sandstore.testkit.faults.SlowDisks;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Three machines on one: each node is a process in a network namespace of its own, behind a bridge,
 * with an ext4 of its own on a loop device, and a wall clock that can be moved. The last one has a
 * second disk if the profile uses disks. Needs root.
 */
final class Lab implements AutoCloseable {

  static final int NODES = 3;
  private static final String BRIDGE = "sandchaos";
  private static final String ACROSS = "-i " + BRIDGE + " -o " + BRIDGE + " -j ACCEPT";
  private static final String NET = "10.83.0.";
  private static final String CLIENT = "client";
  private static final int PORT = 9070;
  private static final long DISK_BYTES = 3L << 30;

  /** Few enough to use them up in seconds. */
  static final int DISK_INODES = 64 << 10;

  /** Much happens in little time, and on little room, where the profile lets that be set. */
  private static final Map<String, String> SMALL =
      Map.of(
          "SANDSTORE_RESERVE_MB", "16",
          "SANDSTORE_SNAPSHOT_MB", "1",
          "SANDSTORE_SEGMENT_MB", "4",
          "SANDSTORE_ORPHAN_GRACE_S", "30",
          "SANDSTORE_BLOCK_GRACE_S", "120",
          "SANDSTORE_COLLECT_S", "5",
          "SANDSTORE_SCRUB_PERIOD_S", "10");

  /** One of the machines. */
  final class LabNode {
    final int number;
    final String name;
    final String namespace;
    final String address;
    final Path directory;
    final Path mount;
    final Optional<SecondDisk> second;
    private final LoopDevice loop;
    private Optional<Process> process = Optional.empty();
    private String device = "";

    LabNode(int number) {
      this.number = number;
      this.name = "sandstore-" + number;
      this.namespace = "sandchaos" + number;
      this.address = NET + (number + 1);
      this.directory = root.resolve(name);
      this.mount = directory.resolve("disk");
      this.second =
          number == NODES - 1 && usesDisks
              ? Optional.of(new SecondDisk(name, directory))
              : Optional.empty();
      this.loop =
          new LoopDevice(
              io.sandstore.bench.internal.load.Shell.HERE, directory.resolve("disk.img"));
    }

    Path data() {
      return mount.resolve("data");
    }

    Path log() {
      return directory.resolve("log");
    }

    Path clock() {
      return directory.resolve("clock");
    }

    /** Holds before which change of the log's files the process is to end, if it is. */
    Path haltOrder() {
      return directory.resolve("halt");
    }

    boolean runs() {
      return process.map(Process::isAlive).orElse(false);
    }

    long pid() throws IOException {
      return process.orElseThrow(() -> new IOException(name + " is not running")).pid();
    }

    void start() throws IOException {
      if (runs()) {
        return;
      }
      Files.createDirectories(data());
      List<String> command = new ArrayList<>(inside());
      // Most nodes live for some seconds here: the thorough compiler would only take their cores.
      command.addAll(
          LocalCluster.command("-XX:TieredStopAtLevel=1", "-Dsandstore.test.halt=" + haltOrder()));
      command.set(command.indexOf("io.sandstore.cli.Main"), "io.sandstore.cli.HaltingNode");
      ProcessBuilder builder = new ProcessBuilder(command);
      var environment = builder.environment();
      environment.keySet().removeIf(key -> key.startsWith("SANDSTORE_"));
      environment.put("SANDSTORE_NAME", name);
      environment.put("SANDSTORE_LISTEN", endpoint());
      environment.put("SANDSTORE_DATA_DIR", data().toString());
      second.ifPresent(disk -> environment.put("SANDSTORE_DISKS", "data," + disk.mount));
      environment.put("SANDSTORE_MEMBERS", members());
      if (number >= NODES) {
        environment.put("SANDSTORE_ADDRESS", endpoint());
      }
      if (client.isPresent()) {
        environment.put(Certificates.VARIABLE, certificates().resolve(name).toString());
      } else {
        builder.command().add("--insecure");
      }
      environment.putAll(settings);
      environment.putAll(MovableClock.environment(clockLibrary, clock()));
      disks.addTo(environment);
      builder.redirectErrorStream(true);
      builder.redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()));
      process = Optional.of(builder.start());
    }

    String endpoint() {
      return address + ":" + PORT;
    }

    void signal(String signal) throws IOException {
      Shell.run("kill -" + signal + " " + pid());
    }

    /** Ends the process at once, and waits until it is gone. */
    void kill() {
      process.filter(Process::isAlive).ifPresent(p -> p.destroyForcibly().onExit().join());
    }

    /** Ends the process as an operator would; kills it when that takes too long. */
    void stop() {
      process
          .filter(Process::isAlive)
          .ifPresent(
              p -> {
                p.destroy();
                p.onExit().completeOnTimeout(p, 15, java.util.concurrent.TimeUnit.SECONDS).join();
              });
      kill();
    }

    /** Kills the process and takes the disk away without a flush: what was not forced is gone. */
    void losePower() throws IOException {
      kill();
      shutDown(mount);
      if (second.isPresent()) {
        shutDown(second.get().mount);
        second.get().remount();
      }
      Shell.run("umount " + mount);
      mount();
    }

    /** Makes a file system drop what is not durable, and fail all further calls. */
    void shutDown(Path fileSystem) throws IOException {
      // EXT4_IOC_SHUTDOWN, _IOR('X', 125, __u32), with EXT4_GOING_FLAGS_NOLOGFLUSH.
      Shell.run(
          List.of(
              "perl",
              "-e",
              "open(F, '<', $ARGV[0]) or die $!; my $f = pack('L', 2); ioctl(F, 0x8004587d, $f) or die $!",
              fileSystem.toString()));
    }

    void wipe() throws IOException {
      kill();
      Shell.run("umount " + mount);
      format();
      mount();
      if (second.isPresent()) {
        second.get().wipe();
      }
    }

    /** A rule for what comes to or goes from the machine. */
    void rule(String rule) throws IOException {
      inside("iptables -w -A " + rule);
    }

    void heal() throws IOException {
      inside("iptables -w -F");
      Files.writeString(clock(), "0");
      Files.deleteIfExists(haltOrder());
    }

    /** Creates a spare machine at its first use. Later it keeps the disk of a removed member. */
    void provide() throws IOException {
      if (device.isEmpty()) {
        create();
        if (client.isPresent()) {
          Authority.in(certificates()).issue(Subject.Role.NODE, name, "-1d", 365);
        }
      }
    }

    private void create() throws IOException {
      Files.createDirectories(mount);
      Files.writeString(clock(), "0");
      Shell.run("ip netns add " + namespace);
      Shell.run(
          "ip link add %s-%d type veth peer name eth0 netns %s"
              .formatted(BRIDGE, number, namespace));
      Shell.run("ip link set %s-%d master %s up".formatted(BRIDGE, number, BRIDGE));
      inside("ip address add " + address + "/24 dev eth0");
      inside("ip link set eth0 up");
      inside("ip link set lo up");
      device = loop.attach(DISK_BYTES, LoopDevice.Mode.BUFFERED);
      format();
      mount();
      if (second.isPresent()) {
        second.get().create(DISK_BYTES);
      }
    }

    private void inside(String command) throws IOException {
      Shell.run(String.join(" ", inside()) + " " + command);
    }

    /** Only the network: 'ip netns exec' would also keep a copy of every mount. */
    private List<String> inside() {
      return List.of("nsenter", "--net=/run/netns/" + namespace);
    }

    private void format() throws IOException {
      Shell.run("mkfs.ext4 -q -F -m 0 -N " + DISK_INODES + " " + device);
    }

    private void mount() throws IOException {
      Shell.run("mount " + device + " " + mount);
    }

    private void remove() {
      kill();
      Shell.attempt("umount -l " + mount);
      try {
        loop.detach();
        if (second.isPresent()) {
          second.get().remove();
        }
      } catch (IOException e) {
        System.err.println("cannot detach " + loop.image() + ": " + e.getMessage());
      }
      Shell.attempt("ip netns del " + namespace);
    }
  }

  private final Path root;
  private final boolean usesDisks;
  private final Path clockLibrary;
  private final Map<String, String> settings;

  /** On the bridge, for profiles that cannot do without. */
  private final LocalEtcd etcd;

  /** Namespaces have fixed names: a second lab would kill this one's nodes. */
  private final FileChannel only;

  /** Of all clients; empty: links are open. */
  private final Optional<Certificates> client;

  final SlowDisks disks;

  final List<LabNode> machines;

  /** Machines that are members only during a {@link Resize}. */
  final List<LabNode> spares;

  /**
   * @param root where disks and logs go; needs room for three times what is written
   * @param profile of the nodes, or its file
   * @throws IllegalArgumentException if there is no such profile, or it is refused
   * @throws IOException if another lab runs on this machine
   */
  Lab(Path root, String profile, boolean insecure) throws IOException {
    this.root = root;
    this.usesDisks = Profile.named(profile).survivesRestart();
    this.settings = new TreeMap<>(Profile.environment(profile, SMALL));
    this.etcd = new LocalEtcd(root.resolve("etcd"), NET + "254");
    this.machines = IntStream.range(0, NODES).mapToObj(LabNode::new).toList();
    this.spares = List.of(new LabNode(NODES), new LabNode(NODES + 1));
    Path lock = Path.of(System.getProperty("java.io.tmpdir"), BRIDGE + ".lock");
    this.only = FileChannel.open(lock, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    if (only.tryLock() == null) {
      throw new IOException(
          "another chaos run is using this machine's network namespaces; wait until it finishes");
    }
    clean();
    Files.createDirectories(root);
    this.client = insecure ? Optional.empty() : Optional.of(certify());
    this.clockLibrary = MovableClock.compile(root);
    this.disks =
        new SlowDisks(root.resolve("slow-disks"), all().stream().map(m -> m.name).toList());
    Shell.run("ip link add " + BRIDGE + " type bridge");
    Shell.run("ip address add " + NET + "254/24 dev " + BRIDGE);
    Shell.run("ip link set " + BRIDGE + " up");
    // Where Docker runs, what crosses a bridge is dropped unless somebody says otherwise.
    Shell.run("iptables -w -I FORWARD " + ACROSS);
    if (Profile.named(profile).needsViews()) {
      etcd.start();
      settings.put("SANDSTORE_ETCD", etcd.endpoint());
      settings.put("SANDSTORE_ETCD_CERTS", "insecure"); // the bridge ends in this machine
    }
    for (LabNode machine : machines) {
      machine.create();
    }
  }

  private Path certificates() {
    return LocalCluster.certificates(root);
  }

  /** Since yesterday: clocks are put back by hours here. */
  private Certificates certify() throws IOException {
    LocalCluster.wipe(certificates());
    Authority authority = Authority.create(certificates(), "chaos");
    for (LabNode machine : machines) {
      authority.issue(Subject.Role.NODE, machine.name, "-1d", 365);
    }
    authority.issue(Subject.Role.ADMIN, CLIENT, "-1d", 365);
    return new Certificates(certificates().resolve(CLIENT));
  }

  /** The machine of one more client, which is an admin. */
  Host host() {
    return JvmHost.create(8, Telemetry.NONE, client);
  }

  String seeds() {
    return String.join(",", machines.stream().map(LabNode::endpoint).toList());
  }

  private String members() {
    return String.join(",", machines.stream().map(m -> m.name + "=" + m.endpoint()).toList());
  }

  SandstoreClient client(Duration timeout) {
    return new SandstoreClient(host(), ClientConfig.of(seeds()).withTimeout(timeout));
  }

  List<LabNode> all() {
    return Stream.concat(machines.stream(), spares.stream()).toList();
  }

  LabNode named(String name) {
    return all().stream().filter(m -> m.name.equals(name)).findFirst().orElseThrow();
  }

  /** What those nodes say of themselves that answer. */
  static List<NodeStatus> status(SandstoreClient client) throws IOException {
    return client.status().getNodesList().stream()
        .filter(ClusterStatus.Entry::hasStatus)
        .map(ClusterStatus.Entry::getStatus)
        .toList();
  }

  static Optional<String> primary(List<NodeStatus> status) {
    return status.stream()
        .filter(s -> s.getPrimary().equals(s.getName()))
        .max(java.util.Comparator.comparingLong(NodeStatus::getTerm))
        .map(NodeStatus::getName);
  }

  /**
   * Waits until all nodes are ready; starts what ended itself, as Kubernetes would.
   *
   * @return the primary
   */
  LabNode awaitReady(SandstoreClient client, Duration limit)
      throws IOException, InterruptedException {
    return await(client, limit, NodeStatus::getReady);
  }

  /** The same, and until every block is where it should be. */
  LabNode awaitHealthy(SandstoreClient client, Duration limit)
      throws IOException, InterruptedException {
    return await(
        client,
        limit,
        s ->
            s.getReady()
                && s.getUnderReplicatedBlocks() == 0
                && named(s.getName()).second.map(disk -> disk.isInUse(client, s)).orElse(true)
                && !s.getRestoring());
  }

  private LabNode await(SandstoreClient client, Duration limit, Predicate<NodeStatus> well)
      throws IOException, InterruptedException {
    long end = System.nanoTime() + limit.toNanos();
    while (true) {
      for (LabNode machine : machines) {
        machine.start();
      }
      List<NodeStatus> status = status(client);
      Optional<String> primary = primary(status);
      if (primary.isPresent() && status.size() == NODES && status.stream().allMatch(well)) {
        return named(primary.get());
      }
      if (System.nanoTime() > end) {
        throw new IOException("cluster not healthy after " + limit.toSeconds() + " s:\n" + status);
      }
      Thread.sleep(250); // each look is a handshake
    }
  }

  /** Removes what a run left that was killed itself. */
  private void clean() throws IOException {
    etcd.stop();
    LocalCluster.wipe(root.resolve("etcd"));
    for (LabNode machine : all()) {
      killThoseIn(machine.namespace);
      Shell.attempt("ip link del " + BRIDGE + "-" + machine.number);
      machine.remove();
    }
    removeBridge();
  }

  private static void killThoseIn(String namespace) {
    try {
      for (String pid : Shell.run("ip netns pids " + namespace).split("\\s+")) {
        Shell.attempt("kill -9 " + pid);
      }
    } catch (IOException expected) {
      // There is no such namespace.
    }
  }

  private static void removeBridge() {
    Shell.attempt("iptables -w -D FORWARD " + ACROSS);
    Shell.attempt("ip link del " + BRIDGE);
  }

  @Override
  public void close() {
    all().forEach(LabNode::remove);
    try (only) {
      etcd.stop();
    } catch (IOException e) {
      System.err.println("cannot stop etcd: " + e.getMessage());
    }
    removeBridge();
  }
}
