package io.sandstore.mount.internal.nfs;

import io.sandstore.mount.internal.rpc.RpcListener;
import io.sandstore.mount.internal.rpc.RpcService;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The server's address on Linux. Both ends of the connection have a port that only root can bind,
 * so no other user can take the place of either, even while no server runs.
 */
final class PrivilegedPort {

  static final Path SETTING = Path.of("/proc/sys/net/ipv4/ip_unprivileged_port_start");

  private static final int END = 1024;

  /** The kernel's NFS client takes its own ports from 665 on. */
  private static final int SERVER_PORTS_END = 665;

  private static final int SERVER_PORTS_START = 600;

  /** IPMI, IPP and LDAPS, whose servers may start later. */
  private static final Set<Integer> WELL_KNOWN = Set.of(623, 631, 636);

  private PrivilegedPort() {}

  /** Fails if the kernel's setting lets every user bind ports below 1024. */
  static void requireReserved(Path setting) throws IOException {
    if (!Files.exists(setting)) {
      return; // Before Linux 4.11 the limit is fixed.
    }
    int start = Integer.parseInt(Files.readAllLines(setting).getFirst().strip());
    if (start < END) {
      throw new IOException(
          "other users could access an NFS mount, because they may bind ports from %d: omit --nfs,"
                  .formatted(start)
              + " or run 'sysctl net.ipv4.ip_unprivileged_port_start=1024'");
    }
  }

  /** Listens on a random free port, so that it is rarely that of another mount that restarts. */
  static RpcListener listenOnAny(RpcService service) throws IOException {
    List<Integer> ports =
        new ArrayList<>(IntStream.range(SERVER_PORTS_START, SERVER_PORTS_END).boxed().toList());
    ports.removeAll(WELL_KNOWN);
    Collections.shuffle(ports);
    String reason = "";
    for (int port : ports) {
      try {
        return listen(port, service);
      } catch (BindException e) {
        reason = String.valueOf(e.getMessage());
      }
    }
    throw new IOException(
        "cannot listen on any port from %d to %d: %s"
            .formatted(SERVER_PORTS_START, SERVER_PORTS_END - 1, reason));
  }

  static RpcListener listen(int port, RpcService service) throws IOException {
    return RpcListener.start(
        RpcListener.loopback(port),
        service,
        PrivilegedPort::isPrivileged,
        NfsService.RECORD_BYTES_MAX);
  }

  static boolean isPrivileged(SocketAddress peer) {
    return peer instanceof InetSocketAddress inet && inet.getPort() < END;
  }
}
