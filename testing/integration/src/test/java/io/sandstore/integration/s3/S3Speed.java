package io.sandstore.integration.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.integration.TestCluster;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Map;
import java.util.TreeMap;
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
  private static final int ROUNDS = 4;

  @TempDir private Path directory;
  private final byte[] piece = TestCluster.content(1, PIECE);
  private final Map<String, Double> best = new TreeMap<>();

  @Test
  void measure() throws Exception {
    try (S3Door door = new S3Door(directory);
        Socket socket = new Socket("127.0.0.1", door.gateway.port())) {
      socket.setTcpNoDelay(true);
      door.s3.createBucket(b -> b.bucket("speed"));
      for (int round = 0; round < ROUNDS; round++) {
        rate("write 64 MiB, library", LARGE, () -> write(door, LARGE));
        rate("write 64 MiB, S3", LARGE, () -> send(door, socket, "PUT", LARGE));
        rate("read 64 MiB, library", LARGE, () -> read(door, LARGE));
        rate("read 64 MiB, S3", LARGE, () -> send(door, socket, "GET", LARGE));
        rate("write 4 KiB, library", 0, () -> write(door, SMALL));
        rate("write 4 KiB, S3", 0, () -> send(door, socket, "PUT", SMALL));
        rate("read 4 KiB, library", 0, () -> door.client.readAll("/speed/library" + SMALL).length);
        rate("read 4 KiB, S3", 0, () -> send(door, socket, "GET", SMALL));
      }
    }
    best.forEach((what, rate) -> System.out.printf("%-24s %,10.0f%n", what, rate));
  }

  /** The best of all rounds: MB/s, or calls a second. */
  private void rate(String what, int bytes, Callable<Integer> call) throws Exception {
    long begin = System.nanoTime();
    int calls = 0;
    while (System.nanoTime() - begin < PHASE_NANOS) {
      call.call();
      calls++;
    }
    double seconds = (System.nanoTime() - begin) / 1e9;
    best.merge(what, calls * (bytes == 0 ? 1 : bytes / 1e6) / seconds, Math::max);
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
