package io.sandstore.s3;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.eclipse.jetty.http.HttpHeader;

/** Handles GetObjectAttributes. */
final class ObjectSummaries {

  private static final int LISTED_MAX = 1000;
  private static final Set<String> SUPPORTED =
      Set.of("ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize");

  private final ObjectStore store;

  ObjectSummaries(ObjectStore store) {
    this.store = store;
  }

  void get(Exchange exchange) throws IOException {
    StoredObject object = store.require(exchange.bucket(), exchange.key());
    Set<String> wanted =
        exchange.message().headers().values("x-amz-object-attributes").stream()
            .flatMap(value -> Arrays.stream(value.split(",", -1)))
            .map(String::strip)
            .collect(Collectors.toSet());
    if (wanted.isEmpty() || !SUPPORTED.containsAll(wanted)) {
      throw S3Error.INVALID_ARGUMENT.with("x-amz-object-attributes must contain only " + SUPPORTED);
    }
    Xml xml = Xml.document("GetObjectAttributesResponse");
    if (wanted.contains("ETag")) {
      xml.element("ETag", object.etag());
    }
    Checksums checksums = object.attributes().checksums();
    if (wanted.contains("Checksum") && !checksums.values().isEmpty()) {
      checksums.addWithType(xml.open("Checksum"));
      xml.close();
    }
    PartSizes parts = PartSizes.of(object);
    if (wanted.contains("ObjectParts") && parts.known()) {
      addParts(exchange, xml, parts.sizes(), PartChecksums.of(object.attributes()));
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

  private static void addParts(
      Exchange exchange, Xml xml, List<Long> sizes, PartChecksums checksums) throws S3Exception {
    String marker = exchange.header("x-amz-part-number-marker");
    String limit = exchange.header("x-amz-max-parts");
    int after = Math.min(sizes.size(), Exchange.number("x-amz-part-number-marker", marker, 0));
    int most = Math.min(LISTED_MAX, Exchange.number("x-amz-max-parts", limit, LISTED_MAX));
    int last = Math.min(sizes.size(), after + most);
    xml.open("ObjectParts").element("PartsCount", sizes.size());
    xml.element("PartNumberMarker", after).element("NextPartNumberMarker", last);
    xml.element("MaxParts", most).element("IsTruncated", Boolean.toString(last < sizes.size()));
    for (int number = after + 1; number <= last; number++) {
      xml.open("Part").element("PartNumber", number).element("Size", sizes.get(number - 1));
      checksums.get(number).add(xml);
      xml.close();
    }
    xml.close();
  }
}
