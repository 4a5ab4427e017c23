package io.sandstore.s3.internal.multipart;

import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.KeyNames;
import io.sandstore.s3.internal.store.Listing;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.function.UnaryOperator;

/** Handles ListMultipartUploads. Uploads are sorted by key, then by ID. */
public record UploadListing(Uploads uploads) {

  private static final int LISTED_MAX = 1000;

  /** An upload, or a common prefix if the ID is empty. */
  record Entry(String key, String id) {
    /** A marker without an ID stands for all uploads of its key. */
    boolean isAfter(Entry marker) {
      return ORDER.compare(this, marker) > 0 && !(key.equals(marker.key) && marker.id.isEmpty());
    }
  }

  private static final Comparator<Entry> ORDER =
      Comparator.comparing(Entry::key, KeyNames.ORDER).thenComparing(Entry::id);

  /** Scans all uploads, and holds only a page and one more entry. */
  private TreeSet<Entry> first(String bucket, Listing.Query query, Entry marker)
      throws IOException {
    TreeSet<Entry> first = new TreeSet<>(ORDER);
    uploads.forEach(
        bucket,
        (key, id) -> {
          Entry entry = query.common(key).map(p -> new Entry(p, "")).orElse(new Entry(key, id));
          boolean listed = key.startsWith(query.prefix()) && entry.isAfter(marker);
          if (listed && first.add(entry) && first.size() > query.most() + 1) {
            first.removeLast();
          }
        });
    return first;
  }

  public void list(Exchange exchange) throws IOException {
    String prefix = exchange.parameter("prefix");
    String delimiter = exchange.parameter("delimiter");
    int most = exchange.number("max-uploads", LISTED_MAX, LISTED_MAX);
    var marker =
        new Entry(exchange.parameter("key-marker"), exchange.parameter("upload-id-marker"));
    Listing.Query query = new Listing.Query(prefix, "", delimiter, most);
    TreeSet<Entry> found = first(exchange.bucket(), query, marker);
    List<Entry> page = found.stream().limit(most).toList();
    boolean truncated = most > 0 && found.size() > most;
    boolean encodes = exchange.parameter("encoding-type").equals("url");
    UnaryOperator<String> text = encodes ? key -> Uris.encode(key, true) : key -> key;
    Xml xml = Xml.document("ListMultipartUploadsResult").element("Bucket", exchange.bucket());
    xml.element("KeyMarker", text.apply(marker.key)).element("UploadIdMarker", marker.id);
    if (!page.isEmpty()) {
      xml.element("NextKeyMarker", text.apply(page.getLast().key));
      xml.element("NextUploadIdMarker", page.getLast().id);
    }
    xml.element("Prefix", text.apply(prefix));
    xml.optional("Delimiter", text.apply(delimiter));
    xml.optional("EncodingType", encodes ? "url" : "");
    xml.element("MaxUploads", most).element("IsTruncated", Boolean.toString(truncated));
    for (Entry entry : page) {
      if (!entry.id.isEmpty()) {
        uploads.find(exchange.bucket(), entry.id).ifPresent(upload -> add(xml, upload, text));
      }
    }
    for (Entry entry : page) {
      if (entry.id.isEmpty()) {
        xml.open("CommonPrefixes").element("Prefix", text.apply(entry.key)).close();
      }
    }
    exchange.answer(200, xml);
  }

  private static void add(Xml xml, Uploads.Upload upload, UnaryOperator<String> text) {
    xml.open("Upload").element("Key", text.apply(upload.key())).element("UploadId", upload.id());
    describe(xml, upload);
    xml.element("Initiated", Xml.time(upload.stat().mtime())).close();
  }

  /** Adds the elements that ListParts has too. */
  static void describe(Xml xml, Uploads.Upload upload) {
    xml.owner("Initiator").owner("Owner").element("StorageClass", "STANDARD");
    UploadChecksums.of(upload).add(xml);
  }
}
