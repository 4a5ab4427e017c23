package io.sandstore.s3.internal.multipart;

import io.sandstore.client.SandFile;
import io.sandstore.s3.internal.object.ObjectCopies;
import io.sandstore.s3.internal.object.Objects;
import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.Documents;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Range;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Conditions;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.PartSizes;
import io.sandstore.s3.internal.store.PrivateCopies;
import io.sandstore.s3.internal.store.Staging;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Handles the requests of one multipart upload. */
public final class Parts {

  private static final int LISTED_MAX = 1000;

  /** For clients that treat ETags as opaque. MD5 takes a quarter of the CPU time of an upload. */
  private static final String SKIP_MD5 = "x-sandstore-skip-md5";

  /** A longer copied part is not read for its MD5, which could outlast the client's timeout. */
  private static final long HASHED_COPY_BYTES_MAX = 1 << 30;

  private final ObjectStore store;
  private final Uploads uploads;
  private final Documents documents;

  public Parts(ObjectStore store, Documents documents) {
    this.store = store;
    this.uploads = new Uploads(store);
    this.documents = documents;
  }

  public void begin(Exchange exchange) throws IOException {
    exchange.body().discard();
    UploadChecksums checksums = UploadChecksums.requested(exchange);
    String algorithm = checksums.algorithm().map(Sum::name).orElse("");
    Attributes attributes = Objects.attributes(exchange).withSum(Sum.ALGORITHM, algorithm);
    String id = uploads.begin(exchange.bucket(), exchange.key(), attributes, checksums.type());
    if (!algorithm.isEmpty()) {
      exchange.set(Sum.ALGORITHM, algorithm);
      exchange.set(Checksums.TYPE, checksums.typeOrDefault());
    }
    exchange.answer(200, upload(exchange, "InitiateMultipartUploadResult", id));
  }

  private static Xml upload(Exchange exchange, String name, String id) {
    return Xml.document(name)
        .element("Bucket", exchange.bucket())
        .element("Key", exchange.key())
        .element("UploadId", id);
  }

  public void put(Exchange exchange, ObjectCopies copies) throws IOException {
    int number = exchange.number("partNumber", 0, Integer.MAX_VALUE);
    if (number < 1 || number > PartSizes.PARTS_MAX) {
      throw S3Error.INVALID_ARGUMENT.with(
          "partNumber is " + number + ": it must be 1 to " + PartSizes.PARTS_MAX);
    }
    String id = exchange.parameter("uploadId");
    Uploads.Upload upload = uploads.require(exchange.bucket(), exchange.key(), id);
    new Staging(store, exchange.bucket(), exchange.key()).requireAccess();
    Set<Sum> wanted = EnumSet.of(Sum.MD5);
    UploadChecksums.of(upload).algorithm().ifPresent(wanted::add);
    if (exchange.header("x-amz-copy-source-range").equals(PartPatch.RANGE)) {
      patch(exchange, copies, upload, number);
      return;
    }
    if (!exchange.header("x-amz-copy-source").isEmpty()) {
      copy(exchange, copies, id, number, wanted);
      return;
    }
    if (exchange.header(SKIP_MD5).equals("true")) {
      wanted.remove(Sum.MD5);
    }
    wanted.forEach(exchange.body()::compute);
    try (SandFile file = uploads.unnamed(exchange.bucket(), id)) {
      Map<Sum, byte[]> sums = Objects.receive(exchange.body(), file);
      Uploads.Part part = uploads.put(exchange.bucket(), id, number, file, sums);
      exchange.set("ETag", '"' + part.etag() + '"');
      part.attributes().checksums().set(exchange);
    }
    exchange.answer(200);
  }

  /** Shares the source's blocks, and reads them only for checksums that the source lacks. */
  private void copy(Exchange exchange, ObjectCopies copies, String id, int number, Set<Sum> wanted)
      throws IOException {
    exchange.body().discard();
    ObjectCopies.Source from = copies.source(exchange);
    StoredObject source = from.object();
    long size = source.file().size();
    Range range = Range.ofCopy(exchange.header("x-amz-copy-source-range"), size);
    long length = range.end() - range.start();
    Map<Sum, byte[]> sums = new EnumMap<>(Sum.class);
    Set<Sum> missing = EnumSet.noneOf(Sum.class);
    for (Sum sum : wanted) {
      String known = source.attributes().sums().get(sum.header());
      if (length == size && known != null && !known.contains("-")) {
        sums.put(sum, sum.parse(known));
      } else if (wanted.size() > 1 || length <= HASHED_COPY_BYTES_MAX) {
        missing.add(sum);
      }
    }
    try (SandFile file = uploads.unnamed(exchange.bucket(), id)) {
      copies.copyRange(from, range.start(), length, file, 0);
      sums.putAll(ObjectCopies.digests(file, missing));
      PrivateCopies.restrict(file, copies.limits(from, exchange));
      Uploads.Part part = uploads.put(exchange.bucket(), id, number, file, sums);
      Xml xml = Xml.document("CopyPartResult").version(part.file().mtime(), part.etag());
      part.attributes().checksums().add(xml);
      exchange.answer(200, xml);
    }
  }

  /** Reads nothing of the source, so the part has no checksums of its own. */
  private void patch(Exchange exchange, ObjectCopies copies, Uploads.Upload upload, int number)
      throws IOException {
    if (UploadChecksums.of(upload).algorithm().isPresent()) {
      throw S3Error.INVALID_REQUEST.with(
          "cannot patch a part of an upload that has a checksum algorithm");
    }
    ObjectCopies.Source from = copies.source(exchange);
    try (SandFile file = uploads.unnamed(exchange.bucket(), upload.id())) {
      PartPatch.apply(exchange.body(), copies, from, file);
      PrivateCopies.restrict(file, copies.limits(from, exchange));
      Uploads.Part part = uploads.put(exchange.bucket(), upload.id(), number, file, Map.of());
      exchange.set("ETag", '"' + part.etag() + '"');
    }
    exchange.answer(200);
  }

  public void complete(Exchange exchange) throws IOException {
    List<Uploads.Wanted> wanted = new ArrayList<>();
    Xml.Reader reader =
        child -> {
          if (child.name().equals("Part")) {
            if (wanted.size() == PartSizes.PARTS_MAX) {
              throw S3Error.MALFORMED_XML.with(
                  "the request lists more than the limit of %d parts"
                      .formatted(PartSizes.PARTS_MAX));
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
    for (Xml.Element child : part.children()) {
      String value = child.text().toString();
      if (child.name().startsWith("Checksum") && !value.isEmpty()) {
        Sum sum =
            Arrays.stream(Sum.values())
                .filter(each -> each.element().equals(child.name()))
                .findFirst()
                .orElseThrow(() -> Sum.unsupported(child.name()));
        if (sums.put(sum, sum.parse(value)) != null) {
          throw S3Error.MALFORMED_XML.with("a Part must have only one " + child.name());
        }
      }
    }
    return new Uploads.Wanted(Integer.parseInt(number), part.child("ETag").replace("\"", ""), sums);
  }

  private void complete(Exchange exchange, List<Uploads.Wanted> wanted) throws IOException {
    if (wanted.isEmpty()) {
      throw S3Error.MALFORMED_XML.with("the request must list at least one part");
    }
    StoredObject object =
        new UploadCompletion(store, uploads)
            .complete(
                exchange.bucket(),
                exchange.key(),
                exchange.parameter("uploadId"),
                wanted,
                UploadChecksums.Claims.of(exchange),
                Conditions.of(exchange::header, ""));
    Xml xml =
        Xml.document("CompleteMultipartUploadResult")
            .element("Location", "/" + exchange.bucket() + "/" + exchange.key())
            .element("Bucket", exchange.bucket())
            .element("Key", exchange.key())
            .element("ETag", '"' + object.etag() + '"');
    object.attributes().checksums().addWithType(xml);
    exchange.answer(200, xml);
  }

  public void abort(Exchange exchange) throws IOException {
    uploads.abort(exchange.bucket(), exchange.key(), exchange.parameter("uploadId"));
    exchange.answer(204);
  }

  public void listParts(Exchange exchange) throws IOException {
    String id = exchange.parameter("uploadId");
    Uploads.Upload upload = uploads.require(exchange.bucket(), exchange.key(), id);
    int after = exchange.number("part-number-marker", 0, PartSizes.PARTS_MAX);
    int most = exchange.number("max-parts", LISTED_MAX, LISTED_MAX);
    List<Uploads.Part> found = uploads.parts(exchange.bucket(), id, after);
    List<Uploads.Part> shown = found.subList(0, Math.min(most, found.size()));
    int last = shown.isEmpty() ? after : shown.getLast().number();
    boolean more = !uploads.parts(exchange.bucket(), id, last).isEmpty();
    Xml xml = upload(exchange, "ListPartsResult", id);
    UploadListing.describe(xml, upload);
    xml.element("PartNumberMarker", after).element("NextPartNumberMarker", last);
    xml.element("MaxParts", most).element("IsTruncated", Boolean.toString(more));
    for (Uploads.Part part : shown) {
      xml.open("Part")
          .element("PartNumber", part.number())
          .version(part.file().mtime(), part.etag())
          .element("Size", part.file().size());
      part.attributes().checksums().add(xml);
      xml.close();
    }
    exchange.answer(200, xml);
  }
}
