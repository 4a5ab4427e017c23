package io.sandstore.s3.internal.object;

import io.sandstore.client.FileDraft;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.BufferPool;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.Body;
import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.Documents;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Pace;
import io.sandstore.s3.internal.protocol.Range;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.protocol.Tags;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Conditions;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.PartChecksums;
import io.sandstore.s3.internal.store.PartSizes;
import io.sandstore.s3.internal.store.SnapshotKeys;
import io.sandstore.s3.internal.store.Staging;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.eclipse.jetty.http.HttpField;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.io.Content;

/**
 * Handles GetObject, HeadObject, PutObject and DeleteObject.
 *
 * @param expiration adds {@code x-amz-expiration} to a response
 */
public record Objects(
    ObjectStore store, ObjectBuffers buffers, BiConsumer<Exchange, StoredObject> expiration) {

  private static final int META_BYTES_MAX = 8 << 10;
  private static final long DRAINED_BYTES_MAX = 1L << 30;

  /** How often a GET starts again because the file was overwritten before its first byte. */
  private static final int GET_ATTEMPTS_MAX = 3;

  /** At a time: each request has this much, however slowly its client sends. */
  private static final int RECEIVED_BYTES = 64 << 10;

  private static final Set<String> DESCRIBING =
      Set.of(
          "etag",
          "last-modified",
          "content-range",
          "x-amz-expiration",
          "x-amz-tagging-count",
          "x-amz-mp-parts-count");

  /** Those of another view of the store, within the same bound of memory. */
  public Objects of(ObjectStore view) {
    return new Objects(view, buffers, expiration);
  }

  // --- Headers ---

  /** What a request says of the object that it makes. */
  public static Attributes attributes(Exchange exchange) throws S3Exception {
    Map<String, String> headers = new TreeMap<>();
    int bytes = 0;
    for (String name : exchange.message().headers().keySet()) {
      if (Attributes.isKept(name)) {
        String value = String.join(",", exchange.message().values(name));
        if (name.equals("content-encoding")) { // how it was sent is not what it is
          value =
              Arrays.stream(value.split(",", -1))
                  .map(String::strip)
                  .filter(encoding -> !encoding.isEmpty() && !encoding.equals("aws-chunked"))
                  .collect(Collectors.joining(", "));
        }
        if (!value.isEmpty() || name.startsWith(Attributes.META)) {
          headers.put(name, value);
          bytes += name.length() + value.length();
        }
      }
    }
    if (bytes > META_BYTES_MAX) {
      throw S3Error.METADATA_TOO_LARGE.with(
          "the metadata headers exceed the limit of " + META_BYTES_MAX + " bytes");
    }
    boolean isPublic = Attributes.PUBLIC_READ.equals(headers.get(Attributes.ACL));
    return new Attributes(
        new Attributes(headers, Map.of(), Map.of())
            .headersWithAcl(isPublic, exchange.bucket(), exchange.key()),
        Map.of(),
        Tags.OF_OBJECT.parse(exchange.header("x-amz-tagging")));
  }

  private static void describe(Exchange exchange, StoredObject object) {
    MediaTypes.set(exchange, object.attributes());
    object.attributes().headersWithoutAcl().forEach(exchange::set);
    exchange
        .parameters()
        .forEach(
            (name, value) -> {
              if (name.startsWith("response-") && Attributes.KEPT.contains(name.substring(9))) {
                exchange.set(name.substring(9), Uris.asHeader(value));
              }
            });
    explainEtag(exchange, object);
    exchange.set("Accept-Ranges", "bytes");
    if (!object.attributes().tags().isEmpty()) {
      exchange.set("x-amz-tagging-count", Integer.toString(object.attributes().tags().size()));
    }
  }

  /** Sets the headers that keep clients from taking an origin's opaque ETag for an MD5. */
  private static void explainEtag(Exchange exchange, StoredObject object) {
    Optional<String> encryption = object.fromOrigin(StoredObject.ORIGIN_ENCRYPTION);
    if (encryption.isPresent()) {
      encryption
          .filter(value -> !value.isEmpty())
          .ifPresent(value -> exchange.set("x-amz-server-side-encryption", value));
      Optional.ofNullable(object.attributes().sums().get(Sum.MD5.header()))
          .ifPresent(md5 -> exchange.set(Attributes.META + "md5chksum", md5)); // for rclone
    }
  }

  /** Removes the headers that describe an object which will not be sent after all. */
  public static void undescribe(Exchange exchange) {
    HttpFields.Mutable headers = exchange.response().getHeaders();
    for (HttpField field : headers.asImmutable()) {
      String name = field.getLowerCaseName();
      if (Attributes.isKept(name) || name.startsWith(Sum.PREFIX) || DESCRIBING.contains(name)) {
        headers.remove(name);
      }
    }
  }

  /** Sets the checksums of the bytes that are sent; those of a range are not known. */
  private static void setChecksums(Exchange exchange, StoredObject object, boolean ranged)
      throws S3Exception {
    Checksums whole = object.attributes().checksums();
    boolean numbered = exchange.has("partNumber");
    if (numbered && PartSizes.of(object).known()) {
      Checksums part =
          PartChecksums.of(object.attributes())
              .get(exchange.number("partNumber", 0, PartSizes.PARTS_MAX));
      if (!part.values().isEmpty()) {
        part.set(exchange);
        exchange.set(Checksums.TYPE, whole.type());
      }
    } else if (numbered || !ranged) {
      whole.setWithType(exchange);
    }
  }

  // --- Reading ---

  public interface Filter {
    boolean test(StoredObject object) throws IOException;
  }

  /**
   * Answers a GET, or a HEAD with the same headers.
   *
   * @param allowed decides on the version of the object that would be sent
   */
  public void get(Exchange exchange, Filter allowed) throws IOException {
    boolean head = exchange.message().method().equals("HEAD");
    if (head || exchange.key().endsWith("/")) {
      StoredObject object = store.require(exchange.bucket(), exchange.key());
      if (head || object.file().isDirectory()) {
        answer(exchange, object, Optional.empty(), allowed);
        return;
      }
    }
    for (int attempt = 0; attempt < GET_ATTEMPTS_MAX; attempt++) {
      try (ObjectStore.OpenObject open = store.open(exchange.bucket(), exchange.key())) {
        open.file().failReadsAfterOverwrite(open.object().attributes().overwrites());
        answer(exchange, open.object(), Optional.of(open.file()), allowed);
        return;
      } catch (PosixException e) {
        if (exchange.response().isCommitted()) {
          throw e; // The connection is closed before the declared length.
        }
        undescribe(exchange);
        if (e.errno() != Errno.ESTALE) {
          throw e;
        }
      }
    }
    throw S3Error.SLOW_DOWN.with("the object is being overwritten in place: retry later");
  }

  private void answer(
      Exchange exchange, StoredObject object, Optional<SandFile> file, Filter allowed)
      throws IOException {
    if (!allowed.test(object)) {
      throw S3Error.ACCESS_DENIED.with("the object is not public");
    }
    Range range = setHeaders(exchange, object);
    if (!SnapshotKeys.contains(store.client(), object.path(), object.file())) {
      expiration.accept(exchange, object);
    }
    sendBody(exchange, file, range);
  }

  /** Sends the range that {@link #setHeaders} has returned, or without a file only the headers. */
  public void sendBody(Exchange exchange, Optional<SandFile> file, Range range) throws IOException {
    if (file.isEmpty() || range.start() == range.end()) {
      Content.Sink.write(exchange.response(), true, ByteBuffer.allocate(0));
    } else {
      send(exchange, file.get(), range);
    }
  }

  /** Checks a read's conditions, sets its status and headers, and returns the range to send. */
  public static Range setHeaders(Exchange exchange, StoredObject object) throws IOException {
    // Also of an answer that says that nothing has changed.
    exchange.set("ETag", '"' + object.etag() + '"');
    exchange.set("Last-Modified", Exchange.date(object.modified()));
    Conditions.of(exchange::header, "").requireToRead(object);
    long size = object.file().size();
    Optional<Range> part = asked(exchange, object);
    Range range = part.orElse(new Range(0, size));
    describe(exchange, object);
    if (exchange.header("x-amz-checksum-mode").equalsIgnoreCase("ENABLED")) {
      setChecksums(exchange, object, part.isPresent());
    }
    part.ifPresent(
        r ->
            exchange.set(
                "Content-Range", "bytes %d-%d/%d".formatted(r.start(), r.end() - 1, size)));
    exchange.response().setStatus(part.isPresent() ? 206 : 200);
    exchange.response().getHeaders().put(HttpHeader.CONTENT_LENGTH, range.end() - range.start());
    return range;
  }

  /** The part of an object that a request names, by its bytes or by its number; empty: all. */
  private static Optional<Range> asked(Exchange exchange, StoredObject object) throws S3Exception {
    long size = object.file().size();
    String range = exchange.header("range");
    if (exchange.has("partNumber")) {
      if (!range.isEmpty()) {
        throw S3Error.INVALID_REQUEST.with("specify either Range or partNumber, not both");
      }
      PartSizes parts = PartSizes.of(object);
      if (parts.known()) {
        exchange.set("x-amz-mp-parts-count", Integer.toString(parts.sizes().size()));
      }
      Range part = parts.range(exchange.number("partNumber", 0, PartSizes.PARTS_MAX + 1));
      return part.start() == part.end() ? Optional.empty() : Optional.of(part);
    }
    String ifRange = exchange.header("if-range").replace("\"", "");
    boolean ranged = ifRange.isEmpty() || ifRange.equals(object.etag());
    try {
      return ranged ? Range.of(range, size) : Optional.empty();
    } catch (S3Exception unsatisfiable) {
      exchange.set("Content-Range", "bytes */" + size);
      throw unsatisfiable;
    }
  }

  private void send(Exchange exchange, SandFile file, Range range) throws IOException {
    Pace pace = new Pace();
    long left = range.end() - range.start();
    try (BufferPool.Lease lease = buffers.forResponse(left)) {
      ByteBuffer piece = lease.buffer();
      if (left > piece.capacity()) {
        file.willRead(range.start(), range.end());
      }
      while (left > 0) { // The client library reads ahead while a piece is being sent.
        long offset = range.end() - left;
        Optional<BufferPool.Lease> borrowed = file.borrow(offset);
        try {
          ByteBuffer bytes =
              borrowed.isPresent() ? borrowed.get().buffer() : read(file, offset, left, piece);
          left -= bytes.remaining();
          pace.write(exchange.response(), left == 0, bytes);
        } finally {
          borrowed.ifPresent(BufferPool.Lease::close);
        }
      }
    }
  }

  private static ByteBuffer read(SandFile file, long offset, long left, ByteBuffer piece)
      throws IOException {
    piece.clear().limit((int) Math.min(piece.capacity(), left));
    if (file.read(piece, offset) <= 0) {
      throw new IOException("the file was truncated during the read");
    }
    return piece.flip();
  }

  // --- Writing ---

  public void put(Exchange exchange) throws IOException {
    write(exchange);
    exchange.answer(200);
  }

  /** Stores the object and sets the response headers, but does not send them. */
  public StoredObject write(Exchange exchange) throws IOException {
    Attributes attributes = attributes(exchange);
    Conditions conditions = Conditions.of(exchange::header, "");
    if (!conditions.isEmptyForWrites()) { // before the bytes are sent for nothing
      conditions.requireToWrite(store.find(exchange.bucket(), exchange.key()));
    }
    exchange.body().compute(Sum.MD5);
    StoredObject made = store(exchange, attributes, conditions);
    exchange.set("ETag", '"' + made.etag() + '"');
    made.attributes().checksums().setWithType(exchange);
    expiration.accept(exchange, made);
    return made;
  }

  /** Takes one commit for a body that fits in memory, and streams any other to an unnamed file. */
  private StoredObject store(Exchange exchange, Attributes attributes, Conditions conditions)
      throws IOException {
    String bucket = exchange.bucket();
    String key = exchange.key();
    Body body = exchange.body();
    long length = body.length().orElse(Long.MAX_VALUE);
    try (Documents.Room room = buffers.forBody(length).orElse(null)) {
      if (room != null) {
        byte[] bytes = body.readAll(WholeFiles.SHARED_BYTES_MAX);
        return store.put(bucket, key, bytes, attributes.withSums(body.verified()), conditions);
      }
    }
    Staging staging = new Staging(store, bucket, key);
    try (BufferPool.Lease memory = buffers.forDraft(length).orElse(null);
        FileDraft draft =
            memory == null ? null : store.files().draft(memory.buffer()).orElse(null)) {
      if (draft != null) {
        staging.requireAccess();
        return store.put(bucket, key, draft, attributes.withSums(receive(body, draft)), conditions);
      }
    }
    try (SandFile file = staging.file()) {
      return store.put(bucket, key, file, attributes.withSums(receive(body, file)), conditions);
    }
  }

  private static Map<Sum, byte[]> receive(Body body, FileDraft draft) throws IOException {
    byte[] buffer = new byte[RECEIVED_BYTES];
    for (int count; (count = body.readFully(buffer)) > 0; ) {
      draft.write(ByteBuffer.wrap(buffer, 0, count));
    }
    return body.verified();
  }

  /** Writes a body to a file; its sums, which are right. */
  public static Map<Sum, byte[]> receive(Body body, SandFile file) throws IOException {
    if (body.length().orElse(0) > Body.BYTES_MAX) {
      throw S3Error.ENTITY_TOO_LARGE.with("the object exceeds the limit of 5 TiB");
    }
    byte[] buffer = new byte[RECEIVED_BYTES];
    try {
      for (int count; (count = body.readFully(buffer)) > 0; ) {
        file.write(ByteBuffer.wrap(buffer, 0, count));
      }
    } catch (PosixException e) {
      if (e.errno() == Errno.EDQUOT) {
        try {
          file.close(); // Frees the quota first.
        } finally {
          drain(body, buffer);
        }
      }
      throw e;
    }
    return body.verified();
  }

  /**
   * Most clients read no response until they have sent the body, and retry if the connection
   * closes.
   */
  private static void drain(Body body, byte[] buffer) throws IOException {
    long left = DRAINED_BYTES_MAX;
    while (left > 0 && body.readFully(buffer) > 0) {
      left -= buffer.length;
    }
  }

  public void delete(Exchange exchange) throws IOException {
    store.delete(exchange.bucket(), exchange.key(), Conditions.of(exchange::header, ""));
    exchange.answer(204);
  }
}
