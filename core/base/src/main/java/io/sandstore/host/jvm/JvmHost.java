package io.sandstore.host.jvm;

import io.sandstore.host.Host;
import io.sandstore.host.Logs;
import io.sandstore.host.Telemetry;
import io.sandstore.host.internal.DiskCalls;
import java.security.SecureRandom;
import java.util.Optional;
import org.slf4j.Logger;

/** A real machine. */
public final class JvmHost {

  private static final Logger log = Logs.of(JvmHost.class);

  /** Exit code of a process that halted itself; others are picocli's (1, 2). */
  public static final int HALTED = 70;

  private JvmHost() {}

  /**
   * A machine whose links are as its environment says ({@link Certificates#VARIABLE}).
   *
   * @param buffers block buffers of each kind (own reads, clients' writes, peers' writes, answers)
   */
  public static Host create(int buffers) {
    return create(buffers, Telemetry.NONE, Certificates.ofEnvironment());
  }

  /**
   * The same, with somebody who keeps the figures.
   *
   * @param certificates with which all links are by TLS; empty: none is
   */
  public static Host create(int buffers, Telemetry telemetry, Optional<Certificates> certificates) {
    return create(buffers, telemetry, certificates, TcpNetwork.socketDirectoryOfEnvironment());
  }

  /**
   * Creates a host whose use of Unix sockets does not depend on the environment.
   *
   * @param socketDirectory a value of {@link TcpNetwork#SOCKET_DIR}
   */
  public static Host create(
      int buffers,
      Telemetry telemetry,
      Optional<Certificates> certificates,
      String socketDirectory) {
    return create(HostBuffers.ofClient(buffers), telemetry, certificates, socketDirectory);
  }

  private static Host create(
      HostBuffers buffers,
      Telemetry telemetry,
      Optional<Certificates> certificates,
      String socketDirectory) {
    return new Host(
        new JvmClock(),
        new SecureRandom(),
        new JvmThreads(),
        new TcpNetwork(new JvmThreads(), buffers, telemetry, certificates, socketDirectory),
        buffers.own(),
        JvmMemory.ofProcess(),
        telemetry,
        JvmHost::halt);
  }

  /**
   * Creates the host of a node, and sizes the threads of this process for disk I/O. The launchers
   * give a large heap more buffers with the property {@code sandstore.extraBuffers}.
   */
  public static Host forNode(
      int buffers,
      Telemetry telemetry,
      Optional<Certificates> certificates,
      String socketDirectory) {
    DiskCalls.enable();
    JvmMemory.collectorWarning().ifPresent(log::warn);
    int extra = Math.clamp(Integer.getInteger("sandstore.extraBuffers", 0), 0, 1024);
    return create(HostBuffers.ofNode(buffers, extra), telemetry, certificates, socketDirectory);
  }

  private static void halt(String reason, Throwable cause) {
    log.error("halting: {}", reason, cause);
    if (!log.isErrorEnabled()) { // as in tests; nobody ends without a reason
      cause.printStackTrace();
    }
    Runtime.getRuntime().halt(HALTED);
  }
}
