package io.sandstore.integration.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.experiment.internal.runner.ResultFile;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import io.sandstore.integration.TestCluster;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * How fast the gateway is beside the client library, in turns, one caller each: {@code make test
 * MODULE=integration TEST=S3Speed}. No test by its name: it judges nothing.
 */
class S3Speed {

  private static final int LARGE = 64 << 20;
  private static final int SMALL = 4096;
  private static final int PIECE = 1 << 20;
  private static final long PHASE_NANOS = 2_000_000_000L;
  private static final Rounds ROUNDS = new Rounds(1, 3);

  @TempDir private Path directory;
  private final byte[] piece = TestCluster.content(1, PIECE);

  @Test
  void measure() throws Exception {
    try (S3Door door = new S3Door(directory)) {
      door.s3.createBucket(b -> b.bucket("speed"));
      Runner runner =
          new Runner(ResultFile.inCheckout(Path.of("../..")), "s3-speed", directory, "library");
      runner.compare(
          ROUNDS,
          List.of("library", "S3"),
          peer -> peer,
          (peer, run) -> {
            if (peer.equals("S3")) {
              try (Socket socket = new Socket("127.0.0.1", door.gateway.port())) {
                socket.setTcpNoDelay(true);
                rate(run, "write 64 MiB", LARGE, () -> send(door, socket, "PUT", LARGE));
                rate(run, "read 64 MiB", LARGE, () -> send(door, socket, "GET", LARGE));
                rate(run, "write 4 KiB", 0, () -> send(door, socket, "PUT", SMALL));
                rate(run, "read 4 KiB", 0, () -> send(door, socket, "GET", SMALL));
              }
            } else {
              rate(run, "write 64 MiB", LARGE, () -> write(door, LARGE));
              rate(run, "read 64 MiB", LARGE, () -> read(door, LARGE));
              rate(run, "write 4 KiB", 0, () -> write(door, SMALL));
              rate(
                  run, "read 4 KiB", 0, () -> door.client.readAll("/speed/library" + SMALL).length);
            }
          });
      System.out.print(runner.tables());
    }
  }

  /** Records MB/s, or calls per second if {@code bytes} is 0. */
  private static void rate(Run run, String what, int bytes, Callable<Integer> call)
      throws Exception {
    long begin = System.nanoTime();
    int calls = 0;
    while (System.nanoTime() - begin < PHASE_NANOS) {
      call.call();
      calls++;
    }
    double seconds = (System.nanoTime() - begin) / 1e9;
    run.record(what, bytes == 0 ? "/s" : "MB/s", calls * (bytes == 0 ? 1 : bytes / 1e6) / seconds);
  }

  private int write(S3Door door, int size) throws IOException {
    try (SandFile file = door.client.open("/speed/library" + size, TestCluster.CREATE, 0644)) {
      for (int at = 0; at < size; at += PIECE) {
        file.write(ByteBuffer.wrap(piece, 0, Math.min(PIECE, size)));
      }
    }
    return size;
  }

  private int read(S3Door door, int size) throws IOException {
    try (SandFile file =
        door.client.open("/speed/library" + size, EnumSet.of(OpenFlag.O_RDONLY), 0)) {
      ByteBuffer into = ByteBuffer.allocate(PIECE);
      while (file.read(into) > 0) {
        into.clear();
      }
    }
    return size;
  }

  private int send(S3Door door, Socket socket, String method, int size) throws Exception {
    S3Raw request = new S3Raw(door.gateway.port(), method, "/speed/s3-" + size);
    boolean put = method.equals("PUT");
    request.headers.put("content-length", Integer.toString(put ? size : 0));
    socket.getOutputStream().write(request.head().getBytes(ISO_8859_1));
    for (int at = 0; put && at < size; at += PIECE) {
      socket.getOutputStream().write(piece, 0, Math.min(PIECE, size));
    }
    InputStream in = socket.getInputStream();
    byte[] buffer = new byte[256 << 10];
    int got = 0;
    int end = -1;
    while (end < 0 || got < end) {
      int count = in.read(buffer, end < 0 ? got : 0, buffer.length - (end < 0 ? got : 0));
      if (count < 0) {
        throw new EOFException();
      }
      got += count;
      String head = end < 0 ? new String(buffer, 0, Math.min(got, 2000), ISO_8859_1) : "";
      int empty = head.indexOf("\r\n\r\n");
      if (empty > 0) {
        if (!head.startsWith("HTTP/1.1 200")) {
          throw new IOException(head);
        }
        end = empty + 4 + (put ? 0 : size);
      }
    }
    return size;
  }
}
