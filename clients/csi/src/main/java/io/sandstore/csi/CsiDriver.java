package io.sandstore.csi;

import io.grpc.ServerServiceDefinition;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.wire.csi.Empty;
import io.sandstore.wire.csi.GetPluginInfoResponse;
import io.sandstore.wire.csi.PluginInfo;
import io.sandstore.wire.csi.RegistrationStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the CSI services and the kubelet's plugin registration. Closing it unmounts nothing. */
public final class CsiDriver implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CsiDriver.class);

  /** Limits the bytes and files of each inline volume, and the number of them on a machine. */
  public record InlineLimits(long bytes, long files, int volumes) {
    public InlineLimits {
      if (bytes < 1 || files < 1 || volumes < 0) {
        throw new IllegalArgumentException(
            "invalid inline limits: %d bytes (minimum 1), %d files (minimum 1), %d volumes (minimum 0)"
                .formatted(bytes, files, volumes));
      }
    }
  }

  /**
   * Configures the node service.
   *
   * @param name the name of the Kubernetes node
   * @param mount the absolute path at which the whole cluster is mounted
   * @param state a local directory that outlives the process
   */
  public record Machine(String name, Path mount, Path state, InlineLimits inline) {}

  private final String name;
  private final String version;
  private final Path socket;
  private final Layout layout;
  private final ClusterTracker<VolumeStore> store;
  private final Deque<Runnable> closers = new ArrayDeque<>();
  private final BlockingQueue<String> rejection = new ArrayBlockingQueue<>(1);

  /**
   * Creates a driver that does not listen yet.
   *
   * @param client an administrator's client, which the caller closes
   * @param root the directory in the cluster that contains all volumes
   */
  public CsiDriver(SandstoreClient client, String root, String name, String version, Path socket) {
    if (!name.matches("[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?")) {
      throw new IllegalArgumentException(
          "invalid driver name %s: expected a domain name of at most 63 characters"
              .formatted(Errors.quote(name)));
    }
    this.name = name;
    this.version = version;
    this.socket = socket.toAbsolutePath();
    this.layout = new Layout(root);
    this.store =
        new ClusterTracker<>(
            client, new VolumeStore(client, layout), next -> new VolumeStore(next, layout));
  }

  /** Serves the identity and controller services. */
  public synchronized void start() throws IOException {
    listen(socket, identity(), new ControllerService(store, layout).definition());
  }

  /** Serves the identity, controller and node services. */
  public synchronized void start(Machine machine) throws IOException {
    InlineVolumes inline = new InlineVolumes(store, layout, machine);
    closers.push(inline::close);
    Targets targets = new Targets(machine.mount(), name);
    closers.push(targets::close);
    listen(
        socket,
        identity(),
        new ControllerService(store, layout).definition(),
        new NodeService(store, layout, machine, inline, targets).definition());
    inline.start();
    targets.start();
  }

  /** The probe ignores the cluster: the plugin must run to unpublish during an outage. */
  private ServerServiceDefinition identity() {
    return new GrpcService("csi.v1.Identity")
        .constant(
            "GetPluginInfo",
            GetPluginInfoResponse.newBuilder().setName(name).setVendorVersion(version).build())
        .constant("GetPluginCapabilities", Advertised.PLUGIN)
        .constant("Probe", Empty.getDefaultInstance())
        .build();
  }

  /** Announces the driver to the kubelet, for which the driver's socket must have the same path. */
  public synchronized void register(Path registrationSocket) throws IOException {
    PluginInfo info =
        PluginInfo.newBuilder()
            .setType("CSIPlugin")
            .setName(name)
            .setEndpoint(socket.toString())
            .addSupportedVersions("1.0.0")
            .build();
    listen(
        registrationSocket,
        new GrpcService("pluginregistration.Registration")
            .constant("GetInfo", info)
            .method(
                "NotifyRegistrationStatus",
                RegistrationStatus.getDefaultInstance(),
                this::onRegistration)
            .build());
  }

  private Empty onRegistration(RegistrationStatus status) {
    if (status.getPluginRegistered()) {
      LOG.info("registered with the kubelet as {}", name);
    } else {
      rejection.offer(status.getError());
    }
    return Empty.getDefaultInstance();
  }

  /** Blocks until the kubelet rejects the registration, and returns its reason. */
  public String awaitRejection() throws InterruptedException {
    return rejection.take();
  }

  private void listen(Path path, ServerServiceDefinition... services) throws IOException {
    SocketServer server = new SocketServer(path, List.of(services));
    closers.push(server::close);
    LOG.info("listening on {}", path);
  }

  @Override
  public synchronized void close() {
    while (!closers.isEmpty()) {
      closers.pop().run();
    }
    try {
      store.close();
    } catch (IOException e) {
      LOG.warn("cannot close the client: {}", e.getMessage());
    }
  }
}
