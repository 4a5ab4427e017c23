package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.csi.CsiDriver;
import io.sandstore.mount.MountPoint;
import io.sandstore.mount.internal.handover.MountHolder;
import io.sandstore.node.Node;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.text.Units;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    description =
        "Serve the Container Storage Interface on a Unix socket. The Helm chart runs this "
            + "command if csi.enabled is set. Requires Linux and an admin's certificate. See "
            + "docs/guides/volumes.md.")
public final class CsiCommand implements Callable<Integer> {

  @Mixin final Seeds seeds = new Seeds();

  @Parameters(
      paramLabel = "SOCKET",
      description = "socket to create; the node service stores its state in the same directory")
  String socket = "";

  @Option(names = "--name", description = "driver name (default: ${DEFAULT-VALUE})")
  String name = "csi.sandstore.io";

  @Option(
      names = "--root",
      paramLabel = "DIR",
      description = "directory in the cluster for all volumes (default: ${DEFAULT-VALUE})")
  String root = "/.csi";

  @Option(
      names = "--node",
      paramLabel = "NAME",
      description = "also serve the node service, for this Kubernetes node; requires --mount")
  String node = "";

  @Option(
      names = "--mount",
      paramLabel = "DIR",
      description = "mount point of 'sandstore mount --allow-other' on this machine")
  String mount = "";

  @Option(
      names = "--handover",
      paramLabel = "LOCAL_DIR",
      description =
          "the directory of 'sandstore mount --handover', to keep that mount alive while its "
              + "process is replaced; requires --node")
  Optional<Path> handover = Optional.empty();

  @Option(
      names = "--register",
      paramLabel = "SOCKET",
      description = "socket to create in the kubelet's plugins_registry; requires --node")
  String register = "";

  @Option(
      names = "--inline-max-bytes",
      paramLabel = "SIZE",
      description = "largest inline volume (default: ${DEFAULT-VALUE})")
  String inlineBytes = "10Gi";

  @Option(
      names = "--inline-max-files",
      paramLabel = "N",
      description = "most files in an inline volume (default: ${DEFAULT-VALUE})")
  long inlineFiles = 100_000;

  @Option(
      names = "--inline-max-volumes",
      paramLabel = "N",
      description = "most inline volumes on this machine (default: ${DEFAULT-VALUE})")
  int inlineVolumes = 128;

  @Option(
      names = "--timeout",
      paramLabel = "SECONDS",
      converter = Quantity.Seconds.class,
      description = "deadline of each request to the cluster (default: ${DEFAULT-VALUE})")
  int timeoutSeconds = 20;

  @Override
  public Integer call() throws IOException, InterruptedException {
    boolean needsNode = !register.isEmpty() || handover.isPresent();
    if (node.isEmpty() != mount.isEmpty() || (node.isEmpty() && needsNode)) {
      throw new IllegalArgumentException("the node service needs both --node and --mount");
    }
    long bytes = Units.BYTES.parse("--inline-max-bytes", inlineBytes, 1, Long.MAX_VALUE);
    var limits = new CsiDriver.InlineLimits(bytes, inlineFiles, inlineVolumes);
    Path path = Location.local(socket).toAbsolutePath();
    ClientConfig config =
        ClientConfig.of(seeds.text()).withTimeout(Duration.ofSeconds(timeoutSeconds));
    Optional<MountHolder> holder =
        handover.isPresent()
            ? Optional.of(MountHolder.follow(handover.get(), MountPoint.of(Path.of(mount))))
            : Optional.empty();

    try (SandstoreClient client = new SandstoreClient(seeds.host(16), config);
        CsiDriver driver =
            new CsiDriver(client, Location.withoutUrl(root), name, Node.VERSION, path)) {
      OnSignal.orExit(() -> stop(holder, driver));
      if (node.isEmpty()) {
        driver.start();
      } else {
        Path mountPoint = Path.of(mount).toAbsolutePath().normalize();
        driver.start(
            new CsiDriver.Machine(node, mountPoint, path.resolveSibling("inline"), limits));
      }
      if (!register.isEmpty()) {
        driver.register(Path.of(register));
      }
      throw new IOException("the kubelet rejected the driver: " + driver.awaitRejection());
    }
  }

  /** The driver keeps serving while this process alone holds the mount. */
  private static void stop(Optional<MountHolder> holder, CsiDriver driver) {
    try (driver) {
      if (holder.isPresent()) {
        holder.get().awaitSuccessor();
      }
    } catch (IOException e) {
      Output.error(ErrorText.of(e));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
