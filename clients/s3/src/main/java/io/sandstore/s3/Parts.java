package io.sandstore.s3;

import io.sandstore.client.SandFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.eclipse.jetty.http.HttpHeader;

/** What is asked of objects that come in parts. */
final class Parts {

  private static final int LISTED_MAX = 1000;
  private static final Set<String> DESCRIBED =
      Set.of("ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize");

  private final ObjectStore store;
  private final Objects objects;
  private final Uploads uploads;
  private final Documents documents;

  Parts(ObjectStore store, Objects objects, Uploads uploads, Documents documents) {
    this.store = store;
    this.objects = objects;
    this.uploads = uploads;
    this.documents = documents;
  }

  void begin(Exchange exchange) throws IOException {
    String algorithm = exchange.header("x-amz-checksum-algorithm");
    String type = exchange.header("x-amz-checksum-type");
    String id =
        uploads.begin(exchange.bucket(), exchange.key(), Objects.attributes(exchange), type);
    if (!algorithm.isEmpty()) {
      exchange.set("x-amz-checksum-algorithm", algorithm);
    }
    exchange.answer(200, upload(exchange, "InitiateMultipartUploadResult", id));
  }

  private static Xml upload(Exchange exchange, String name, String id) {
    return Xml.document(name)
        .element("Bucket", exchange.bucket())
        .element("Key", exchange.key())
        .element("UploadId", id);
  }

  void put(Exchange exchange) throws IOException {
    int number = exchange.number("partNumber", 0, Integer.MAX_VALUE);
    if (number < 1 || number > Uploads.PARTS_MAX) {
      throw S3Error.INVALID_ARGUMENT.with(
          "partNumber is " + number + ": it must be 1 to " + Uploads.PARTS_MAX);
    }
    String id = exchange.parameter("uploadId");
    uploads.require(exchange.bucket(), exchange.key(), id);
    if (!exchange.header("x-amz-copy-source").isEmpty()) {
      copy(exchange, id, number);
      return;
    }
    try (SandFile file = store.unnamed()) {
      Map<Sum, byte[]> sums = objects.receive(exchange.body(), file);
      Uploads.Part part = uploads.put(exchange.bucket(), id, number, file, sums);
      exchange.set("ETag", '"' + part.etag() + '"');
      Objects.setSums(exchange, part.attributes());
    }
    exchange.answer(200);
  }

  private void copy(Exchange exchange, String id, int number) throws IOException {
    StoredObject source = objects.source(exchange);
    long size = source.file().size();
    Objects.Range range = Objects.Range.ofCopy(exchange.header("x-amz-copy-source-range"), size);
    try (SandFile file = store.unnamed()) {
      objects.copy(source.file(), range.start(), range.end() - range.start(), file);
      Uploads.Part part = uploads.put(exchange.bucket(), id, number, file, Map.of());
      exchange.answer(
          200,
          Xml.document("CopyPartResult")
              .element("LastModified", Buckets.iso(part.file().mtime()))
              .element("ETag", '"' + part.etag() + '"'));
    }
  }

  void complete(Exchange exchange) throws IOException {
    List<Uploads.Wanted> wanted = new ArrayList<>();
    Xml.Reader reader =
        child -> {
          if (child.name().equals("Part")) {
            if (wanted.size() == Uploads.PARTS_MAX) {
              throw S3Error.MALFORMED_XML.with(
                  "the request lists more than the limit of %d parts".formatted(Uploads.PARTS_MAX));
            }
            wanted.add(wanted(child));
          }
        };
    try (Documents.Room _ = documents.read(exchange.body(), "CompleteMultipartUpload", reader)) {
      complete(exchange, wanted);
    }
  }

  private static Uploads.Wanted wanted(Xml.Element part) throws S3Exception {
    String number = part.child("PartNumber");
    if (!number.matches("[0-9]{1,5}")) {
      throw S3Error.MALFORMED_XML.with("each Part needs a valid PartNumber");
    }
    Map<Sum, byte[]> sums = new EnumMap<>(Sum.class);
    for (Sum sum : Sum.values()) {
      String value = part.child("Checksum" + sum);
      if (!value.isEmpty()) {
        sums.put(sum, sum.parse(value));
      }
    }
    return new Uploads.Wanted(Integer.parseInt(number), part.child("ETag"), sums);
  }

  private void complete(Exchange exchange, List<Uploads.Wanted> wanted) throws IOException {
    if (wanted.isEmpty()) {
      throw S3Error.MALFORMED_XML.with("the request must list at least one part");
    }
    Map<Sum, String> whole = new EnumMap<>(Sum.class);
    for (Sum sum : Sum.values()) {
      String value = exchange.header(sum.header()).strip();
      if (sum != Sum.MD5 && !value.isEmpty()) {
        whole.put(sum, value);
      }
    }
    StoredObject object =
        uploads.complete(
            exchange.bucket(),
            exchange.key(),
            exchange.parameter("uploadId"),
            wanted,
            whole,
            Conditions.of(exchange::header, ""));
    Xml xml =
        Xml.document("CompleteMultipartUploadResult")
            .element("Location", "/" + exchange.bucket() + "/" + exchange.key())
            .element("Bucket", exchange.bucket())
            .element("Key", exchange.key())
            .element("ETag", '"' + object.etag() + '"');
    sums(xml, object);
    exchange.answer(200, xml);
  }

  void abort(Exchange exchange) throws IOException {
    uploads.abort(exchange.bucket(), exchange.key(), exchange.parameter("uploadId"));
    exchange.answer(204);
  }

  void listParts(Exchange exchange) throws IOException {
    String id = exchange.parameter("uploadId");
    uploads.require(exchange.bucket(), exchange.key(), id);
    int after = exchange.number("part-number-marker", 0, Uploads.PARTS_MAX);
    int most = exchange.number("max-parts", LISTED_MAX, LISTED_MAX);
    List<Uploads.Part> found = uploads.parts(exchange.bucket(), id, after);
    List<Uploads.Part> shown = found.subList(0, Math.min(most, found.size()));
    int last = shown.isEmpty() ? after : shown.getLast().number();
    boolean more = !uploads.parts(exchange.bucket(), id, last).isEmpty();
    Xml xml = upload(exchange, "ListPartsResult", id);
    xml.element("PartNumberMarker", after).element("NextPartNumberMarker", last);
    xml.element("MaxParts", most).element("IsTruncated", Boolean.toString(more));
    for (Uploads.Part part : shown) {
      xml.open("Part")
          .element("PartNumber", part.number())
          .element("LastModified", Buckets.iso(part.file().mtime()))
          .element("ETag", '"' + part.etag() + '"')
          .element("Size", part.file().size())
          .close();
    }
    exchange.answer(200, xml);
  }

  /** What an object is, without its bytes and what users say of it. */
  void describe(Exchange exchange) throws IOException {
    StoredObject object = store.require(exchange.bucket(), exchange.key());
    Set<String> wanted =
        exchange.message().headers().values("x-amz-object-attributes").stream()
            .flatMap(value -> Arrays.stream(value.split(",", -1)))
            .map(String::strip)
            .collect(Collectors.toSet());
    if (wanted.isEmpty() || !DESCRIBED.containsAll(wanted)) {
      throw S3Error.INVALID_ARGUMENT.with("x-amz-object-attributes must contain only " + DESCRIBED);
    }
    Xml xml = Xml.document("GetObjectAttributesResponse");
    if (wanted.contains("ETag")) {
      xml.element("ETag", object.etag());
    }
    if (wanted.contains("Checksum")) {
      xml.open("Checksum");
      sums(xml, object);
      xml.close();
    }
    PartSizes parts = PartSizes.of(object);
    if (wanted.contains("ObjectParts") && parts.known()) {
      describe(exchange, xml, parts.sizes());
    }
    if (wanted.contains("StorageClass")) {
      xml.element("StorageClass", "STANDARD");
    }
    if (wanted.contains("ObjectSize")) {
      xml.element("ObjectSize", object.file().size());
    }
    exchange.setDate(HttpHeader.LAST_MODIFIED, object.modified());
    exchange.answer(200, xml);
  }

  private static void describe(Exchange exchange, Xml xml, List<Long> sizes) throws S3Exception {
    String marker = exchange.header("x-amz-part-number-marker");
    String limit = exchange.header("x-amz-max-parts");
    int after = Math.min(sizes.size(), Exchange.number("x-amz-part-number-marker", marker, 0));
    int most = Math.min(LISTED_MAX, Exchange.number("x-amz-max-parts", limit, LISTED_MAX));
    int last = Math.min(sizes.size(), after + most);
    xml.open("ObjectParts").element("PartsCount", sizes.size());
    xml.element("PartNumberMarker", after).element("NextPartNumberMarker", last);
    xml.element("MaxParts", most).element("IsTruncated", Boolean.toString(last < sizes.size()));
    for (int number = after + 1; number <= last; number++) {
      xml.open("Part").element("PartNumber", number).element("Size", sizes.get(number - 1)).close();
    }
    xml.close();
  }

  private static void sums(Xml xml, StoredObject object) {
    for (Sum sum : Sum.values()) {
      String value = object.attributes().sums().getOrDefault(sum.header(), "");
      if (sum != Sum.MD5 && !value.isEmpty()) {
        xml.element("Checksum" + sum, value);
        xml.element("ChecksumType", value.contains("-") ? "COMPOSITE" : "FULL_OBJECT");
      }
    }
  }

  /** In the order of their ids, not of their keys. */
  void listUploads(Exchange exchange) throws IOException {
    store.requireBucket(exchange.bucket());
    int most = exchange.number("max-uploads", LISTED_MAX, LISTED_MAX);
    String prefix = exchange.parameter("prefix");
    List<Uploads.Upload> found =
        uploads.list(exchange.bucket(), exchange.parameter("upload-id-marker"), most);
    Xml xml = Xml.document("ListMultipartUploadsResult").element("Bucket", exchange.bucket());
    xml.element("Prefix", prefix).element("MaxUploads", most);
    xml.element("IsTruncated", Boolean.toString(most > 0 && found.size() == most));
    if (!found.isEmpty()) {
      xml.element("NextKeyMarker", found.getLast().key());
      xml.element("NextUploadIdMarker", found.getLast().id());
    }
    for (Uploads.Upload upload : found) {
      if (upload.key().startsWith(prefix)) {
        xml.open("Upload").element("Key", upload.key()).element("UploadId", upload.id());
        Buckets.owner(xml, "Initiator");
        Buckets.owner(xml, "Owner");
        xml.element("StorageClass", "STANDARD");
        xml.element("Initiated", Buckets.iso(upload.stat().mtime())).close();
      }
    }
    exchange.answer(200, xml);
  }
}
