package io.sandstore.s3.internal.protocol;

import java.util.Map;
import java.util.TreeMap;

/** Parses and writes the tags of objects and buckets. */
public enum Tags {
  OF_OBJECT(10),
  OF_BUCKET(50);

  private final int limit;

  Tags(int limit) {
    this.limit = limit;
  }

  /** Parses the value of x-amz-tagging. */
  public Map<String, String> parse(String header) throws S3Exception {
    Map<String, String> tags = new TreeMap<>();
    for (Uris.Parameter tag : Uris.parameters(header)) {
      add(tags, tag.name(), tag.value());
    }
    return tags;
  }

  public Map<String, String> parse(byte[] document, String root) throws S3Exception {
    Map<String, String> tags = new TreeMap<>();
    Xml.Reader reader =
        child -> {
          if (this == OF_BUCKET || child.name().equals("TagSet")) {
            for (Xml.Element tag : child.all("Tag")) {
              add(tags, tag.child("Key"), tag.child("Value"));
            }
          }
        };
    Xml.parse(document, root, Math.max(Xml.ELEMENTS_MAX, 4 * limit), reader);
    return tags;
  }

  /** Adds a tag if it is valid. */
  public void add(Map<String, String> tags, String key, String value) throws S3Exception {
    boolean fits = !key.isEmpty() && key.length() <= 128 && value.length() <= 256;
    boolean plain = (key + value).chars().noneMatch(c -> c < ' ');
    boolean storable = this == OF_BUCKET || !key.contains(": "); // stored as "key: value"
    if (!fits || !plain || !storable || tags.size() == limit || tags.put(key, value) != null) {
      throw S3Error.INVALID_TAG.with(
          "invalid tags: use at most %d, with unique keys of 1 to 128 characters".formatted(limit)
              + " and values of at most 256, without control characters");
    }
  }

  public static Xml xml(Map<String, String> tags) {
    Xml xml = Xml.document("Tagging").open("TagSet");
    tags.forEach((key, text) -> xml.open("Tag").element("Key", key).element("Value", text).close());
    return xml;
  }
}
