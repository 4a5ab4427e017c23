package io.sandstore.testkit.faults;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Times are only lower bounds here, which a busy machine cannot break. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LaptopTest {

  @TempDir Path directory;

  @BeforeAll
  static void requireRootAndTools() throws Exception {
    assumeTrue(Files.isWritable(Path.of("/dev/net/tun")), "needs /dev/net/tun");
    String probe = "unshare --net true && type gcc && type ip && type python3";
    assumeTrue(
        new ProcessBuilder("sh", "-c", probe).start().waitFor() == 0,
        "needs root, gcc, ip and python3");
  }

  @Test
  void linkDelaysLimitsAndInterruptsAConnection() throws Exception {
    Duration roundTrip = Duration.ofMillis(100);
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
        Laptop laptop =
            new Laptop(
                directory,
                List.of("127.0.0.1:" + server.getLocalPort()),
                new SlowLink.Speed(roundTrip, 1000))) {
      String echo = "exec cat <>/dev/tcp/127.0.0.1/" + server.getLocalPort() + " >&0";
      laptop.host(new ProcessBuilder("bash", "-c", echo)).start();
      try (Socket socket = server.accept()) {
        assertThat(echoTime(socket, 1)).isGreaterThanOrEqualTo(roundTrip);

        laptop.link().setSpeed(new SlowLink.Speed(Duration.ZERO, 1));
        assertThat(echoTime(socket, 25_000)).isGreaterThanOrEqualTo(Duration.ofMillis(200));

        laptop.link().disconnect();
        socket.setSoTimeout(300);
        assertThatThrownBy(() -> echoTime(socket, 1)).isInstanceOf(SocketTimeoutException.class);
        laptop.link().reconnect();
        socket.setSoTimeout(0);
        assertThat(socket.getInputStream().read()).isZero();
      }
    }
  }

  @Test
  void suspendStopsProcessesAndTheirMonotonicClockAndCloseKillsThem() throws Exception {
    String script =
        """
        import time
        def kernel(): return time.clock_gettime(time.CLOCK_MONOTONIC_RAW)
        start, ticks = time.monotonic(), [kernel()]
        print("ready")
        while kernel() - ticks[0] - (time.monotonic() - start) < 0.5:
            ticks.append(kernel())
            time.sleep(0.01)
        ticks.append(kernel())
        print(max(b - a for a, b in zip(ticks, ticks[1:])))
        input()
        """;
    Process process;
    try (Laptop laptop = new Laptop(directory, List.of(), SlowLink.Speed.WIFI)) {
      process = laptop.host(new ProcessBuilder("python3", "-uc", script)).start();
      assertThat(process.inputReader(UTF_8).readLine()).isEqualTo("ready");
      laptop.suspend(Duration.ofSeconds(1));
      double longestGapSeconds = Double.parseDouble(process.inputReader(UTF_8).readLine());
      assertThat(longestGapSeconds).isGreaterThan(0.9);
    }
    assertThat(process.waitFor()).isEqualTo(128 + 9);
  }

  private static Duration echoTime(Socket socket, int bytes) throws IOException {
    long start = System.nanoTime();
    socket.getOutputStream().write(new byte[bytes]);
    assertThat(socket.getInputStream().readNBytes(bytes)).hasSize(bytes);
    return Duration.ofNanos(System.nanoTime() - start);
  }
}
