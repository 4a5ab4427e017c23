package io.sandstore.bench;

import io.sandstore.host.internal.IoTask;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.FileChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * What the machine a measurement ran on can do by itself, measured before it: the ceilings that the
 * store's figures are compared with.
 *
 * @param forces durable 4 KiB writes a second, one after the other, to a file that has its size
 * @param forceMillis median of one such write
 * @param diskMegabytes sequential write of 512 MiB with one force at the end, MB/s
 * @param loopbackMegabytes TCP copy of 2 GiB in chunks of 1 MiB, MB/s
 * @param cachedMegabytes the same of a cached file, by sendfile: nothing that reads files over TCP
 *     can be faster
 * @param roundTrips 64 bytes there and back over TCP on loopback, a second, one after the other
 * @param roundTripMillis median of one such round trip
 */
public record MachineCeilings(
    String cpu,
    int cores,
    String kernel,
    String fileSystem,
    String java,
    double forces,
    double forceMillis,
    double diskMegabytes,
    double loopbackMegabytes,
    double cachedMegabytes,
    double roundTrips,
    double roundTripMillis) {

  private static final int FORCED_BYTES = 4096;
  private static final int CHUNK = 1 << 20;
  private static final int DISK_CHUNKS = 512;
  private static final int LOOPBACK_CHUNKS = 2048;
  private static final int CACHED_CHUNKS = 64;
  private static final int MESSAGE = 64;
  private static final Duration SAMPLE = Duration.ofSeconds(2);

  private record Pace(double perSecond, double medianMillis) {}

  private interface Probe<C, T> {
    T measure(C channel) throws IOException;
  }

  /** Measures for some seconds; needs 512 MiB free in the directory. */
  public static MachineCeilings measure(Path directory) throws IOException {
    Files.createDirectories(directory);
    Pace force = onFile(directory, MachineCeilings::force);
    Pace trip = onLoopback(MachineCeilings::echo, MachineCeilings::roundTrip);
    return new MachineCeilings(
        processor(),
        Runtime.getRuntime().availableProcessors(),
        System.getProperty("os.name") + " " + System.getProperty("os.version"),
        Files.getFileStore(directory).type(),
        System.getProperty("java.vm.name") + " " + Runtime.version(),
        force.perSecond,
        force.medianMillis,
        onFile(directory, MachineCeilings::disk),
        onLoopback(MachineCeilings::send, MachineCeilings::receive),
        onFile(directory, MachineCeilings::cached),
        trip.perSecond,
        trip.medianMillis);
  }

  private static String processor() throws IOException {
    Path info = Path.of("/proc/cpuinfo");
    if (!Files.isReadable(info)) {
      return System.getProperty("os.arch");
    }
    return Files.readAllLines(info).stream()
        .filter(line -> line.startsWith("model name"))
        .map(line -> line.substring(line.indexOf(':') + 1).strip())
        .findFirst()
        .orElse(System.getProperty("os.arch"));
  }

  private static <T> T onFile(Path directory, Probe<FileChannel, T> probe) throws IOException {
    Path file = Files.createTempFile(directory, "machine", "");
    try (var channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      return probe.measure(channel);
    } finally {
      Files.delete(file);
    }
  }

  private static Pace force(FileChannel channel) throws IOException {
    ByteBuffer page = random(FORCED_BYTES);
    int pages = 4096;
    for (int i = 0; i < pages; i++) {
      channel.write(page.clear(), (long) i * FORCED_BYTES);
    }
    channel.force(true);
    long[] at = {0};
    return pace(
        () -> {
          channel.write(page.clear(), at[0]++ % pages * FORCED_BYTES);
          channel.force(false);
        });
  }

  private static Pace pace(IoTask step) throws IOException {
    long[] nanos = new long[1 << 20];
    int count = 0;
    long begin = System.nanoTime();
    for (long before = begin, after; count < nanos.length; before = after) {
      step.run();
      after = System.nanoTime();
      nanos[count++] = after - before;
      if (after - begin > SAMPLE.toNanos()) {
        break;
      }
    }
    double seconds = (System.nanoTime() - begin) / 1e9;
    Arrays.sort(nanos, 0, count);
    return new Pace(count / seconds, nanos[count / 2] / 1e6);
  }

  private static double disk(FileChannel channel) throws IOException {
    ByteBuffer chunk = random(CHUNK);
    long begin = System.nanoTime();
    for (int i = 0; i < DISK_CHUNKS; i++) {
      channel.write(chunk.clear());
    }
    channel.force(true);
    return megabytes((long) CHUNK * DISK_CHUNKS, begin);
  }

  private interface Sender {
    void send(SocketChannel channel) throws IOException;
  }

  private static double cached(FileChannel file) throws IOException {
    ByteBuffer chunk = random(CHUNK);
    for (int i = 0; i < CACHED_CHUNKS; i++) {
      file.write(chunk.clear());
    }
    return onLoopback(channel -> send(file, channel), MachineCeilings::receive);
  }

  /** Connects a probe to a peer that runs on a thread of its own. */
  private static <T> T onLoopback(Sender peer, Probe<SocketChannel, T> probe) throws IOException {
    try (ExecutorService thread = Executors.newSingleThreadExecutor();
        ServerSocketChannel server = ServerSocketChannel.open()) {
      server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      thread.execute(() -> serve(server, peer));
      try (SocketChannel channel = SocketChannel.open(server.getLocalAddress())) {
        return probe.measure(channel);
      }
    }
  }

  private static void serve(ServerSocketChannel server, Sender peer) {
    try (SocketChannel channel = server.accept()) {
      peer.send(channel);
    } catch (EOFException | AsynchronousCloseException expected) {
      // The probe closes its end when it has finished.
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  private static double receive(SocketChannel channel) throws IOException {
    ByteBuffer chunk = ByteBuffer.allocateDirect(CHUNK);
    read(channel, chunk); // connected, and both sides warm
    long begin = System.nanoTime();
    for (int i = 1; i < LOOPBACK_CHUNKS; i++) {
      read(channel, chunk);
    }
    return megabytes((long) CHUNK * (LOOPBACK_CHUNKS - 1), begin);
  }

  private static void send(SocketChannel channel) throws IOException {
    ByteBuffer chunk = random(CHUNK);
    for (int i = 0; i < LOOPBACK_CHUNKS; i++) {
      chunk.clear();
      while (chunk.hasRemaining()) {
        channel.write(chunk);
      }
    }
  }

  private static void send(FileChannel file, SocketChannel channel) throws IOException {
    for (int i = 0; i < LOOPBACK_CHUNKS; i++) {
      long begin = (long) CHUNK * (i % CACHED_CHUNKS);
      for (long at = begin; at < begin + CHUNK; ) {
        at += file.transferTo(at, begin + CHUNK - at, channel);
      }
    }
  }

  private static Pace roundTrip(SocketChannel channel) throws IOException {
    channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
    ByteBuffer message = ByteBuffer.allocateDirect(MESSAGE);
    return pace(
        () -> {
          channel.write(message.clear());
          read(channel, message);
        });
  }

  private static void echo(SocketChannel channel) throws IOException {
    channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
    ByteBuffer message = ByteBuffer.allocateDirect(MESSAGE);
    while (true) {
      read(channel, message);
      channel.write(message.flip());
    }
  }

  private static void read(SocketChannel channel, ByteBuffer whole) throws IOException {
    whole.clear();
    while (whole.hasRemaining()) {
      if (channel.read(whole) < 0) {
        throw new EOFException();
      }
    }
  }

  private static ByteBuffer random(int bytes) {
    byte[] content = new byte[bytes];
    new Random(1).nextBytes(content);
    return ByteBuffer.allocateDirect(bytes).put(content);
  }

  private static double megabytes(long bytes, long sinceNanos) {
    return bytes / 1e6 / ((System.nanoTime() - sinceNanos) / 1e9);
  }

  /** Time the machine's processors worked for somebody else, in the unit of /proc/stat. */
  record Stolen(long stolen, long all) {

    /** Empty where the system does not say. */
    static Optional<Stolen> now() throws IOException {
      Path stat = Path.of("/proc/stat");
      if (!Files.isReadable(stat)) {
        return Optional.empty();
      }
      long[] ticks =
          Arrays.stream(Files.readAllLines(stat).getFirst().strip().split("\\s+"))
              .skip(1)
              .limit(8)
              .mapToLong(Long::parseLong)
              .toArray();
      return Optional.of(new Stolen(ticks[7], Arrays.stream(ticks).sum()));
    }

    double percentSince(Stolen before) {
      return all == before.all ? 0 : 100.0 * (stolen - before.stolen) / (all - before.all);
    }
  }
}
