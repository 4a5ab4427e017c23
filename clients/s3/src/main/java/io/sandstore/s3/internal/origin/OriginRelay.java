package io.sandstore.s3.internal.origin;

import io.sandstore.client.BatchItem;
import io.sandstore.client.ShardIndex;
import io.sandstore.client.ShardIndexStore;
import io.sandstore.client.TarReader;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.object.Objects;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Pace;
import io.sandstore.s3.internal.protocol.Range;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import org.eclipse.jetty.io.Content;

/** Answers reads of an attached bucket from its origin, and stores nothing. Thread-safe. */
public record OriginRelay(OriginBucket origin, ObjectStore store, String bucket) {

  /** Fetches the size and the ETag of a shard, whose index may be cached. */
  private static final String FIRST_BYTE = "bytes=0-0";

  /** Answers a HEAD, or returns false if the origin does not declare the object's size. */
  boolean head(Exchange exchange) throws IOException {
    OriginVersion version = origin.head(exchange.key());
    if (version.length() < 0) {
      return false;
    }
    Objects.setHeaders(exchange, version.uncached(store.path(bucket), version.length()));
    Content.Sink.write(exchange.response(), true, ByteBuffer.allocate(0));
    return true;
  }

  void get(Exchange exchange) throws IOException {
    String asked = exchange.header("range").strip();
    String first = asked.matches("bytes=([0-9]{1,18}-[0-9]{0,18}|-[0-9]{1,18})") ? asked : "";
    try (OriginReader reader = new OriginReader(origin, exchange.key(), first)) {
      StoredObject object = reader.version().uncached(store.path(bucket), reader.size());
      send(exchange, reader, Objects.setHeaders(exchange, object));
    }
  }

  private static void send(Exchange exchange, OriginReader reader, Range range) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(OriginReader.BUFFER_BYTES);
    Pace pace = new Pace();
    long at = range.start();
    try {
      do {
        reader.read(buffer.clear(), at, range.end());
        at += buffer.position();
        pace.write(exchange.response(), at == range.end(), buffer.flip());
      } while (at < range.end());
    } catch (S3Exception e) {
      if (!exchange.response().isCommitted()) {
        Objects.undescribe(exchange);
      }
      throw e;
    }
  }

  /** The bytes of one item of a batch. */
  public record OpenItem(OriginReader reader, long offset, long size) implements AutoCloseable {
    public String etag() {
      return reader.version().etag();
    }

    public void read(ByteBuffer into, long position) throws IOException {
      reader.read(into, offset + position, offset + size);
    }

    @Override
    public void close() {
      reader.close();
    }
  }

  /**
   * @param item with the key as its path
   * @throws PosixException as {@link ShardIndex#locate} does
   */
  public OpenItem open(BatchItem item) throws IOException {
    OriginReader reader = new OriginReader(origin, item.path(), firstRange(item));
    try {
      BatchItem exact =
          item.member().isEmpty()
              ? item.within(0, reader.size())
              : index(item.path(), reader).locate(item);
      return new OpenItem(reader, exact.offset(), exact.length());
    } catch (IOException | RuntimeException e) {
      reader.close();
      throw e;
    }
  }

  private static String firstRange(BatchItem item) {
    if (item.member().isEmpty() && item.length() == BatchItem.TO_END) {
      return item.offset() == 0 ? "" : "bytes=" + item.offset() + "-";
    }
    long last = item.offset() + item.length() - 1;
    return item.member().isEmpty() && last >= item.offset()
        ? "bytes=" + item.offset() + "-" + last
        : FIRST_BYTE;
  }

  /**
   * @param id identifies the object and its contents
   */
  public record Current(String id, String etag) {}

  /** Returns the version that the origin has, or empty if it has no ETag. */
  public Optional<Current> current(String key) throws IOException {
    OriginVersion version = origin.head(key);
    String id = id(key, version.length(), version.etag());
    return Optional.of(new Current(id, version.etag())).filter(found -> !found.etag.isEmpty());
  }

  private String id(String key, long size, String etag) {
    return origin.url() + key + "\n" + size + "\n" + etag;
  }

  /** The table of lines for a part of an object, and the ETag of that version. */
  public record Lines(ByteBuffer table, String etag) {}

  /** Returns {@link ShardIndexStore#lineTable} for the version that the origin has. */
  public Lines lines(String key, long start, ShardIndexStore indexes) throws IOException {
    try (OriginReader reader = new OriginReader(origin, key, FIRST_BYTE)) {
      String etag = reader.version().etag();
      if (etag.isEmpty()) {
        throw S3Error.ORIGIN_REJECTED.with("cannot index " + key + ": it has no ETag");
      }
      long size = reader.size();
      TarReader.Source source = (into, at) -> reader.read(into, at, size);
      return new Lines(indexes.lineTable(id(key, size, etag), source, size, start), etag);
    }
  }

  /** The index of a shard, and the ETag of that version or an empty string. */
  public record Indexed(ShardIndex index, String etag) {}

  public Indexed index(String key) throws IOException {
    try (OriginReader reader = new OriginReader(origin, key, FIRST_BYTE)) {
      return new Indexed(index(key, reader), reader.version().etag());
    }
  }

  private ShardIndex index(String key, OriginReader reader) throws IOException {
    String etag = reader.version().etag();
    String version = bucket + "/" + key + "\n" + (etag.isEmpty() ? UUID.randomUUID() : etag);
    long size = reader.size();
    return ShardIndex.of(store.client(), version, (into, at) -> reader.read(into, at, size), size);
  }
}
