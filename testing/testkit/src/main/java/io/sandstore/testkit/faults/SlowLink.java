package io.sandstore.testkit.faults;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The network of a {@link Laptop}. It delays and drops IP packets, so TCP retransmits and backs off
 * as on a real link. Thread-safe.
 */
public final class SlowLink {

  /** The delay of a link, and its rate in each direction. */
  public record Speed(Duration roundTrip, int megabitsPerSecond) {

    public static final Speed WIFI = new Speed(Duration.ofMillis(5), 400);

    public Speed {
      if (roundTrip.isNegative() || megabitsPerSecond <= 0) {
        throw new IllegalArgumentException(
            "a link needs a round trip of at least 0 and a positive rate, not %s and %d Mbit/s"
                .formatted(roundTrip, megabitsPerSecond));
      }
    }
  }

  private static final String LOOPBACK = "127.0.0.1:";

  final Process process;
  private final Path log;
  private Speed speed;
  private boolean connected = true;

  SlowLink(Path directory, List<String> endpoints, Speed speed) throws IOException {
    this.speed = speed;
    ProcessBuilder builder = new ProcessBuilder(NativeCode.program("link", directory).toString());
    for (String endpoint : endpoints) {
      if (!endpoint.startsWith(LOOPBACK)) {
        throw new IllegalArgumentException(
            "cannot link to " + endpoint + ": use " + LOOPBACK + "PORT");
      }
      builder.command().add(endpoint.substring(LOOPBACK.length()));
    }
    log = directory.resolve("link.log");
    process = builder.redirectError(log.toFile()).start();
    apply();
  }

  public synchronized void setSpeed(Speed next) throws IOException {
    speed = next;
    apply();
  }

  /** Drops all packets, without notifying either side. */
  public synchronized void disconnect() throws IOException {
    connected = false;
    apply();
  }

  public synchronized void reconnect() throws IOException {
    connected = true;
    apply();
  }

  private void apply() throws IOException {
    Writer input = process.outputWriter(UTF_8);
    input.write(
        speed.roundTrip().toNanos() / 1000
            + " "
            + (connected ? speed.megabitsPerSecond() : 0)
            + "\n");
    input.flush();
    if (process.inputReader(UTF_8).readLine() == null) {
      throw new IOException("the link has exited: " + Files.readString(log).strip());
    }
  }
}
