package io.sandstore.s3.internal.extension;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.BatchEntry;
import io.sandstore.client.TarReader;
import io.sandstore.host.BufferPool;
import io.sandstore.s3.internal.protocol.Pace;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Response;

/** Streams a tar archive as the body of a response. */
final class TarResponse {

  private static final int BLOCK_BYTES = 512;
  private static final byte[] ZEROS = new byte[2 * BLOCK_BYTES];

  private final Response response;
  private final ByteBuffer buffer;
  private final Pace pace = new Pace();

  TarResponse(Response response, ByteBuffer buffer) {
    this.response = response;
    this.buffer = buffer;
  }

  /**
   * @param data is read in order, and must not deliver more than the size
   */
  void add(String name, long size, TarReader.Source data) throws IOException {
    putHeader(entry(name, size, Map.of()));
    for (long at = 0; at < size; ) {
      int before = buffer.position();
      data.read(buffer, at);
      at += buffer.position() - before;
      sendIfFull();
    }
    pad(size);
  }

  /** Adds an item of a batch. A large one is sent from the buffers in which it arrived. */
  void add(String name, BatchEntry item) throws IOException {
    putHeader(entry(name, item.size(), Map.of()));
    for (long at = 0; at < item.size(); ) {
      Optional<BufferPool.Lease> borrowed = item.borrow();
      if (borrowed.isEmpty()) {
        at += item.read(buffer);
        sendIfFull();
      } else {
        try (BufferPool.Lease bytes = borrowed.get()) {
          at += bytes.buffer().remaining();
          flush();
          pace.write(response, false, bytes.buffer());
        }
      }
    }
    pad(item.size());
  }

  /** Adds a member with a buffer's remaining bytes. */
  void add(String name, ByteBuffer data) throws IOException {
    ByteBuffer bytes = data.slice();
    add(
        name,
        bytes.limit(),
        (into, at) ->
            into.put(bytes.slice((int) at, Math.min(into.remaining(), bytes.limit() - (int) at))));
  }

  /** Adds an empty member with a pax comment, which tar programs ignore. */
  void addEmpty(String name, String comment) throws IOException {
    putHeader(entry(name, 0, Map.of("comment", comment)));
  }

  void finish() throws IOException {
    put(ZEROS, ZEROS.length);
    Content.Sink.write(response, true, buffer.flip());
  }

  /** Puts a long name into a pax header here, because the library shortens it in quadratic time. */
  private static TarArchiveEntry entry(String name, long size, Map<String, String> extra) {
    Map<String, String> pax = new HashMap<>(extra);
    boolean fits = name.getBytes(UTF_8).length < TarConstants.NAMELEN;
    if (!fits) {
      pax.put("path", name);
    }
    TarArchiveEntry entry =
        new TarArchiveEntry(fits ? name : "long-name", TarConstants.LF_NORMAL, true) {
          @Override
          public Map<String, String> getExtraPaxHeaders() {
            return pax;
          }
        };
    entry.setSize(size);
    entry.setModTime(0);
    return entry;
  }

  /** The library writes only the headers, because it would copy data in pieces of 512 bytes. */
  private void putHeader(TarArchiveEntry entry) throws IOException {
    ByteArrayOutputStream header = new ByteArrayOutputStream(BLOCK_BYTES);
    TarArchiveOutputStream tar = new TarArchiveOutputStream(header, BLOCK_BYTES, UTF_8.name());

    tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_POSIX);
    tar.putArchiveEntry(entry);
    put(header.toByteArray(), header.size());
  }

  private void pad(long size) throws IOException {
    put(ZEROS, Math.floorMod(-size, BLOCK_BYTES));
  }

  private void put(byte[] bytes, int length) throws IOException {
    for (int at = 0; at < length; ) {
      int count = Math.min(buffer.remaining(), length - at);
      buffer.put(bytes, at, count);
      at += count;
      sendIfFull();
    }
  }

  private void sendIfFull() throws IOException {
    if (!buffer.hasRemaining()) {
      flush();
    }
  }

  void flush() throws IOException {
    if (buffer.position() > 0) {
      pace.write(response, false, buffer.flip());
      buffer.clear();
    }
  }
}
