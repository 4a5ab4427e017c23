package io.sandstore.s3;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.function.UnaryOperator;

/** Handles ListMultipartUploads. Uploads are sorted by key, then by ID. */
final class UploadListing {

  private static final int LISTED_MAX = 1000;

  /** An upload, or a common prefix if the ID is empty. */
  record Entry(String key, String id) {}

  /**
   * @param idMarker continues within the uploads of the key marker; empty: after all of them
   * @param most uploads and common prefixes together
   */
  record Query(String prefix, String delimiter, String keyMarker, String idMarker, int most) {}

  record Page(List<Entry> entries, boolean truncated) {}

  private static final Comparator<Entry> ORDER =
      Comparator.comparing(Entry::key, KeyNames.ORDER).thenComparing(Entry::id);

  private final Uploads uploads;

  UploadListing(Uploads uploads) {
    this.uploads = uploads;
  }

  /** Scans all uploads of the bucket, but holds only one page in memory. */
  Page page(String bucket, Query query) throws IOException {
    TreeSet<Entry> first = new TreeSet<>(ORDER);
    uploads.forEach(
        bucket,
        (key, id) -> {
          if (key.startsWith(query.prefix)) {
            Entry entry = grouped(query, key, id);
            if (isAfterMarker(query, entry) && first.add(entry) && first.size() > query.most + 1) {
              first.removeLast();
            }
          }
        });
    List<Entry> entries = new ArrayList<>(first);
    boolean truncated = entries.size() > query.most;
    return new Page(
        truncated ? entries.subList(0, query.most) : entries, truncated && query.most > 0);
  }

  private static Entry grouped(Query query, String key, String id) {
    int at = query.delimiter.isEmpty() ? -1 : key.indexOf(query.delimiter, query.prefix.length());
    return at < 0
        ? new Entry(key, id)
        : new Entry(key.substring(0, at + query.delimiter.length()), "");
  }

  private static boolean isAfterMarker(Query query, Entry entry) {
    int order = KeyNames.ORDER.compare(entry.key, query.keyMarker);
    return order > 0
        || (order == 0 && !query.idMarker.isEmpty() && entry.id.compareTo(query.idMarker) > 0);
  }

  void list(Exchange exchange) throws IOException {
    Query query =
        new Query(
            exchange.parameter("prefix"),
            exchange.parameter("delimiter"),
            exchange.parameter("key-marker"),
            exchange.parameter("upload-id-marker"),
            exchange.number("max-uploads", LISTED_MAX, LISTED_MAX));
    Page page = page(exchange.bucket(), query);
    boolean encodes = exchange.parameter("encoding-type").equals("url");
    UnaryOperator<String> text = encodes ? key -> Uris.encode(key, true) : key -> key;
    Xml xml = Xml.document("ListMultipartUploadsResult").element("Bucket", exchange.bucket());
    xml.element("KeyMarker", text.apply(query.keyMarker)).element("UploadIdMarker", query.idMarker);
    if (!page.entries.isEmpty()) {
      xml.element("NextKeyMarker", text.apply(page.entries.getLast().key));
      xml.element("NextUploadIdMarker", page.entries.getLast().id);
    }
    xml.element("Prefix", text.apply(query.prefix));
    if (!query.delimiter.isEmpty()) {
      xml.element("Delimiter", text.apply(query.delimiter));
    }
    if (encodes) {
      xml.element("EncodingType", "url");
    }
    xml.element("MaxUploads", query.most).element("IsTruncated", Boolean.toString(page.truncated));
    for (Entry entry : page.entries) {
      if (!entry.id.isEmpty()) {
        uploads.find(exchange.bucket(), entry.id).ifPresent(upload -> add(xml, upload, text));
      }
    }
    for (Entry entry : page.entries) {
      if (entry.id.isEmpty()) {
        xml.open("CommonPrefixes").element("Prefix", text.apply(entry.key)).close();
      }
    }
    exchange.answer(200, xml);
  }

  private static void add(Xml xml, Uploads.Upload upload, UnaryOperator<String> text) {
    xml.open("Upload").element("Key", text.apply(upload.key())).element("UploadId", upload.id());
    describe(xml, upload);
    xml.element("Initiated", Buckets.iso(upload.stat().mtime())).close();
  }

  /** Adds the elements that ListParts has too. */
  static void describe(Xml xml, Uploads.Upload upload) {
    Buckets.owner(xml, "Initiator");
    Buckets.owner(xml, "Owner");
    xml.element("StorageClass", "STANDARD");
    UploadChecksums.of(upload).add(xml);
  }
}
