package io.sandstore.s3.internal.object;

import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.Documents;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.UnsupportedFeatures;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Conditions;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles DeleteObjects. Each key succeeds or fails alone. */
public record BulkDelete(ObjectStore store, Documents documents) {

  private static final Logger log = LoggerFactory.getLogger(BulkDelete.class);

  private static final int KEYS_MAX = 1000;

  /** One key with its conditions, as the client sent them. An empty text is no condition. */
  record Item(String key, String version, String etag, String size, String modified) {

    static Item of(Xml.Element object) {
      return new Item(
          object.child("Key"),
          object.child("VersionId"),
          object.child("ETag"),
          object.child("Size").strip(),
          object.child("LastModifiedTime").strip());
    }
  }

  public void handle(Exchange exchange) throws IOException {
    List<Item> items = new ArrayList<>();
    AtomicBoolean quiet = new AtomicBoolean();
    Xml.Reader reader =
        child -> {
          switch (child.name()) {
            case "Quiet" -> quiet.set(child.text().toString().strip().equals("true"));
            case "Object" -> {
              if (items.size() == KEYS_MAX) {
                throw wrongNumber();
              }
              items.add(Item.of(child));
            }
            default -> {}
          }
        };
    try (Documents.Room _ = documents.read(exchange.body(), "Delete", reader)) {
      if (items.isEmpty()) {
        throw wrongNumber();
      }
      exchange.answer(200, delete(exchange.bucket(), items, quiet.get()));
    }
  }

  private static S3Exception wrongNumber() {
    return S3Error.MALFORMED_XML.with(
        "a delete request must list 1 to %d objects".formatted(KEYS_MAX));
  }

  /** After a timeout the remaining keys fail untried, because each would wait as long. */
  Xml delete(String bucket, List<Item> items, boolean quiet) throws IOException {
    store.requireBucket(bucket);
    Xml xml = Xml.document("DeleteResult");
    Optional<S3Exception> timeout = Optional.empty();
    for (Item item : items) {
      Optional<S3Exception> failure = timeout.or(() -> attempt(bucket, item));
      timeout = failure.filter(e -> e.error() == S3Error.SLOW_DOWN);
      if (failure.isPresent() || !quiet) {
        xml.open(failure.isPresent() ? "Error" : "Deleted").element("Key", item.key);
        xml.optional("VersionId", item.version);
        failure.ifPresent(e -> xml.element("Code", e.error().code).element("Message", e.message()));
        xml.close();
      }
    }
    return xml;
  }

  private Optional<S3Exception> attempt(String bucket, Item item) {
    try {
      if (item.key.isEmpty()) {
        throw S3Error.INVALID_ARGUMENT.with("the key must not be empty");
      }
      UnsupportedFeatures.rejectVersion(item.version);
      store.deleteIf(bucket, item.key, object -> check(item, object));
      return Optional.empty();
    } catch (S3Exception e) {
      return Optional.of(e);
    } catch (IOException e) {
      S3Exception failure =
          e instanceof PosixException posix
              ? S3Exception.of(posix)
              : S3Error.SLOW_DOWN.with("the cluster is unavailable: retry later");
      if (failure.error().status >= 500) {
        log.warn("cannot delete an object from bucket {}: {}", bucket, e.toString());
      }
      return Optional.of(failure);
    }
  }

  private static void check(Item item, Optional<StoredObject> found) throws S3Exception {
    new Conditions(item.etag, "", "", "").requireToWrite(found);
    if (found.isEmpty()) {
      return;
    }
    if (!item.size.isEmpty() && !item.size.equals(Long.toString(found.get().file().size()))) {
      throw S3Error.PRECONDITION_FAILED.with("Size");
    }
    if (!item.modified.isEmpty() && !time(item.modified).equals(found.get().modified())) {
      throw S3Error.PRECONDITION_FAILED.with("LastModifiedTime");
    }
  }

  private static Instant time(String text) throws S3Exception {
    DateTimeFormatter format =
        text.contains(" ") ? DateTimeFormatter.RFC_1123_DATE_TIME : DateTimeFormatter.ISO_DATE_TIME;
    try {
      return ZonedDateTime.parse(text, format).toInstant().truncatedTo(ChronoUnit.SECONDS);
    } catch (DateTimeException e) {
      throw S3Error.INVALID_ARGUMENT.with("LastModifiedTime must be an HTTP date or in ISO 8601");
    }
  }
}
