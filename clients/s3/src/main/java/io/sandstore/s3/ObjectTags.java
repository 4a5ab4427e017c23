package io.sandstore.s3;

import java.io.IOException;
import java.util.Map;
import java.util.TreeMap;

/** Handles the tagging requests of objects. */
final class ObjectTags {

  private static final int TAGS_MAX = 10;
  private static final int DOCUMENT_BYTES_MAX = 64 << 10;

  private final ObjectStore store;

  ObjectTags(ObjectStore store) {
    this.store = store;
  }

  /** Parses the value of x-amz-tagging. */
  static Map<String, String> parse(String header) throws S3Exception {
    Map<String, String> tags = new TreeMap<>();
    for (Uris.Parameter tag : Uris.parameters(header)) {
      add(tags, tag.name(), tag.value());
    }
    return tags;
  }

  private static void add(Map<String, String> tags, String key, String value) throws S3Exception {
    boolean fits = !key.isEmpty() && key.length() <= 128 && value.length() <= 256;
    boolean plain = (key + value).chars().noneMatch(c -> c < ' ') && !key.contains(": ");
    if (!fits || !plain || tags.size() == TAGS_MAX || tags.put(key, value) != null) {
      throw S3Error.INVALID_TAG.with(
          "invalid tags: use at most 10, with unique keys of 1 to 128 characters"
              + " and values of at most 256, without control characters");
    }
  }

  void get(Exchange exchange) throws IOException {
    StoredObject object = store.require(exchange.bucket(), exchange.key());
    Xml xml = Xml.document("Tagging").open("TagSet");
    object
        .attributes()
        .tags()
        .forEach(
            (key, value) -> xml.open("Tag").element("Key", key).element("Value", value).close());
    exchange.answer(200, xml);
  }

  void put(Exchange exchange) throws IOException {
    Map<String, String> tags = new TreeMap<>();
    Xml.parse(
        exchange.body().readAll(DOCUMENT_BYTES_MAX),
        "Tagging",
        child -> {
          if (child.name().equals("TagSet")) {
            for (Xml.Element tag : child.all("Tag")) {
              add(tags, tag.child("Key"), tag.child("Value"));
            }
          }
        });
    set(exchange, tags);
    exchange.answer(200);
  }

  void delete(Exchange exchange) throws IOException {
    set(exchange, Map.of());
    exchange.answer(204);
  }

  private void set(Exchange exchange, Map<String, String> tags) throws IOException {
    StoredObject object = store.require(exchange.bucket(), exchange.key());
    store
        .client()
        .inode(object.file().inode())
        .xattrs()
        .set(Attributes.TAGS, Attributes.value(tags));
  }
}
