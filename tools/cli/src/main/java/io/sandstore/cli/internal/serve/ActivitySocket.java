package io.sandstore.cli.internal.serve;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.host.Logs;
import io.sandstore.host.jvm.StateDirectory;
import io.sandstore.mount.MountPoint;
import io.sandstore.mount.internal.activity.Activity;
import io.sandstore.mount.internal.activity.CallMeter;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/**
 * The Unix socket on which a mount's process tells its user what it does. It answers each byte with
 * a line of JSON: the {@link Activity} since the last one. It needs neither the mount nor the
 * cluster, so it also answers during an outage.
 */
public final class ActivitySocket implements Closeable {

  private static final Duration ANSWERS_WITHIN = Duration.ofSeconds(10);

  private final ServerSocketChannel server;
  private final Path path;

  private ActivitySocket(ServerSocketChannel server, Path path) {
    this.server = server;
    this.path = path;
  }

  /** Starts to listen. A mount works without the socket, so a failure is only logged. */
  static Closeable serve(Path mountPoint, CallMeter meter) {
    try {
      ActivitySocket socket = bind(mountPoint);
      Thread.startVirtualThread(() -> socket.accept(meter));
      return socket;
    } catch (IOException e) {
      Logs.of(ActivitySocket.class)
          .info("'sandstore top' cannot show this mount: {}: {}", directory(), e.toString());
      return () -> {};
    }
  }

  private static ActivitySocket bind(Path mountPoint) throws IOException {
    if (directory().startsWith(mountPoint)) {
      throw new IOException("it would be inside the mount");
    }
    Files.createDirectories(
        directory(),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    for (Path old : sockets(mountPoint)) {
      Files.deleteIfExists(old);
    }
    // A predecessor that is still exiting deletes its own name.
    Path path = directory().resolve(prefix(mountPoint) + ProcessHandle.current().pid());
    ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      return new ActivitySocket(server.bind(UnixDomainSocketAddress.of(path)), path);
    } catch (IOException e) {
      server.close();
      throw e;
    }
  }

  /** Deletes the socket that a killed process has left for a mount point. */
  static void deleteStale(Path mountPoint) {
    try {
      for (Path socket : sockets(MountPoint.of(mountPoint).directory())) {
        try {
          SocketChannel.open(UnixDomainSocketAddress.of(socket)).close();
        } catch (ConnectException _) {
          Files.deleteIfExists(socket);
        }
      }
    } catch (IOException _) {
      // It is gone already, or the next mount on that directory deletes it.
    }
  }

  private static Path directory() {
    return StateDirectory.resolve("top");
  }

  /** Short, because a socket's path has at most about 100 bytes. */
  private static String prefix(Path mountPoint) {
    UUID hash = UUID.nameUUIDFromBytes(mountPoint.toString().getBytes(StandardCharsets.UTF_8));
    return hash.toString().substring(0, "12345678-1234-".length());
  }

  private static List<Path> sockets(Path mountPoint) throws IOException {
    if (!Files.isDirectory(directory())) {
      return List.of();
    }
    try (Stream<Path> all = Files.list(directory())) {
      String prefix = prefix(mountPoint);
      return all.filter(path -> path.getFileName().toString().startsWith(prefix)).toList();
    }
  }

  private void accept(CallMeter meter) {
    try {
      while (true) {
        SocketChannel viewer = server.accept();
        Thread.startVirtualThread(() -> answer(viewer, meter));
      }
    } catch (IOException _) {
      // The socket is closed.
    }
  }

  private static void answer(SocketChannel viewer, CallMeter meter) {
    try (viewer;
        CallMeter.Watch watch = meter.watch()) {
      ObjectMapper json = new ObjectMapper();
      OutputStream out = Channels.newOutputStream(viewer);
      while (viewer.read(ByteBuffer.allocate(1)) > 0) {
        out.write(json.writeValueAsBytes(watch.read()));
        out.write('\n');
      }
    } catch (IOException _) {
      // The viewer has gone.
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
    Files.deleteIfExists(path);
  }

  /** The end that reads. The mount adds up its calls while this is open. */
  public static final class Viewer implements Closeable {
    private final ObjectMapper json = new ObjectMapper();
    private final SocketChannel channel;
    private final BufferedReader lines;

    /**
     * @throws IOException if no process of this user serves a mount there
     */
    public Viewer(Path mountPoint) throws IOException {
      channel = connect(mountPoint);
      lines = new BufferedReader(Channels.newReader(channel, StandardCharsets.UTF_8));
    }

    private static SocketChannel connect(Path mountPoint) throws IOException {
      for (Path socket : sockets(mountPoint)) {
        try {
          return SocketChannel.open(UnixDomainSocketAddress.of(socket));
        } catch (IOException _) {
          // Its process was killed.
        }
      }
      throw new IOException(
          mountPoint
              + " is not a mount of this user: give the directory that 'sandstore mount' was"
              + " given, as the user who ran it");
    }

    public Activity read() throws IOException, InterruptedException {
      FutureTask<Activity> answer = new FutureTask<>(this::ask);
      Thread.startVirtualThread(answer);
      try {
        return answer.get(ANSWERS_WITHIN.toSeconds(), TimeUnit.SECONDS);
      } catch (TimeoutException e) {
        throw new IOException("the mount's process does not respond", e);
      } catch (ExecutionException e) {
        throw new IOException("the mount's process has ended", e);
      }
    }

    private Activity ask() throws IOException {
      channel.write(ByteBuffer.allocate(1));
      return json.readValue(lines.readLine(), Activity.class);
    }

    @Override
    public void close() throws IOException {
      channel.close();
    }
  }
}
