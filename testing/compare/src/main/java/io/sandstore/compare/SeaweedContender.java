package io.sandstore.compare;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;

/**
 * SeaweedFS with one master, three volume servers, one filer and its mount or S3 server, on
 * loopback.
 */
final class SeaweedContender extends DirectoryContender {

  /** The subdirectory of the rig that holds all of the servers' data. */
  static final String STORAGE = "seaweedfs";

  private static final String HOST = "127.0.0.1";
  private static final int MASTER_PORT = 9360;
  private static final int FILER_PORT = MASTER_PORT + COPIES + 1;
  private static final int S3_PORT = FILER_PORT + 1;
  private static final int GRPC_OFFSET = 10_000;
  private static final String MASTER = HOST + ":" + MASTER_PORT;
  private static final int CONNECT_MILLIS = 1000;
  private static final String WEED = "weed -logtostderr=true -config_dir=%s ";

  private final boolean loopDevices;

  /**
   * Creates a contender that is not yet started.
   *
   * @param loopDevices true to give each volume server its own ext4, as GlusterFS's bricks have
   */
  SeaweedContender(boolean loopDevices) {
    this.loopDevices = loopDevices;
  }

  @Override
  public String guarantees() {
    return "FUSE, three copies of data and one of metadata"
        + (loopDevices ? ", volumes on ext4 on loop devices" : "")
        + "; servers do not fsync; the mount caches metadata for 60 s; no TLS";
  }

  @Override
  public void requireMachine() throws IOException {
    Rig.requireRoot();
    requireProgram();
  }

  static void requireProgram() throws IOException {
    Rig.requireOnPath("weed", "add SeaweedFS to PATH; see docs/internals/benchmarking.md");
  }

  /** Starts the master, the volume servers and the filer, and returns their directory. */
  private Path startServers(Rig rig) throws IOException, InterruptedException {
    Path home = Files.createDirectories(rig.path(STORAGE));
    writeConfiguration(home);
    rig.daemon(
        "weed-master",
        WEED
            + "master -ip=%s -port=%s -peers=none -telemetry=false -defaultReplication=002"
            + " -mdir=%s",
        home,
        HOST,
        MASTER_PORT,
        Files.createDirectory(home.resolve("master")));
    for (int i = 1; i <= COPIES; i++) {
      String name = STORAGE + "/volume-" + i;
      rig.daemon(
          "weed-volume-" + i,
          WEED + "volume -ip=%s -port=%s -master=%s -preStopSeconds=0 -dir=%s",
          home,
          HOST,
          MASTER_PORT + i,
          MASTER,
          loopDevices ? rig.ext4(name) : Files.createDirectory(rig.path(name)));
    }
    rig.daemon(
        "weed-filer",
        WEED + "filer -ip=%s -port=%s -master=%s -localSocket=%s",
        home,
        HOST,
        FILER_PORT,
        MASTER,
        home.resolve("filer.sock"));
    rig.await(SeaweedContender::connectToFiler);
    return home;
  }

  /** Starts the servers and an S3 server in front of them. Does not wait for that one. */
  S3Endpoint startS3(Rig rig) throws IOException, InterruptedException {
    Path home = startServers(rig);
    S3Endpoint endpoint = S3Endpoint.withRandomKey(S3_PORT);
    String identities =
        """
        {"identities": [{"name": "compare", "actions": ["Admin"],
          "credentials": [{"accessKey": "%s", "secretKey": "%s"}]}]}
        """
            .formatted(endpoint.accessKey(), endpoint.secret());
    rig.daemon(
        "weed-s3",
        WEED + "s3 -filer=%s:%s -ip.bind=%s -port=%s -port.iceberg=0 -localSocket=%s -config=%s",
        home,
        HOST,
        FILER_PORT,
        HOST,
        S3_PORT,
        home.resolve("s3.sock"),
        Files.writeString(home.resolve("s3.json"), identities));
    return endpoint;
  }

  @Override
  Path mount(Rig rig) throws IOException, InterruptedException {
    return mount(rig, rig.path(STORAGE));
  }

  /** Starts the servers, and a mount whose cache is below a directory. */
  Path mount(Rig rig, Path caches) throws IOException, InterruptedException {
    startServers(rig);
    Path mounted = addMount(rig, "mounted", caches);
    // Writes fail until all three volume servers have registered with the master.
    Path probe = mounted.resolve("probe");
    rig.await(() -> rig.run("dd if=/dev/urandom of=%s bs=64k count=1 conv=fsync", probe));
    Files.delete(probe);
    return mounted;
  }

  /** Mounts the running servers, with a cache of its own. */
  static Path addMount(Rig rig, String name, Path caches) throws IOException, InterruptedException {
    Path home = rig.path(STORAGE);
    return rig.fuseAt(
        name,
        WEED + "mount -filer=%s:%s -cacheDir=%s -localSocket=%s -dir",
        home,
        HOST,
        FILER_PORT,
        Files.createDirectory(caches.resolve(name + "-cache")),
        home.resolve(name + ".sock"));
  }

  /** Returns the HTTP and gRPC addresses that a mount uses. */
  static List<String> endpoints() {
    return IntStream.rangeClosed(MASTER_PORT, FILER_PORT)
        .flatMap(port -> IntStream.of(port, port + GRPC_OFFSET))
        .mapToObj(port -> HOST + ":" + port)
        .toList();
  }

  /** Writes the defaults, which hide any configuration of a real installation on this machine. */
  private static void writeConfiguration(Path home) throws IOException {
    Files.writeString(
        home.resolve("filer.toml"),
        "[leveldb2]\nenabled = true\ndir = '''%s'''\n".formatted(home.resolve("filer")));
    for (String name : new String[] {"master", "notification", "security"}) {
      Files.createFile(home.resolve(name + ".toml"));
    }
  }

  private static void connectToFiler() throws IOException {
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress(HOST, FILER_PORT), CONNECT_MILLIS);
    }
  }
}
