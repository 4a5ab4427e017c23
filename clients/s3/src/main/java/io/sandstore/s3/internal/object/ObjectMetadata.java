package io.sandstore.s3.internal.object;

import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Tags;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.PartChecksums;
import io.sandstore.s3.internal.store.PartSizes;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Handles GetObjectAttributes and the tagging requests of objects. */
public record ObjectMetadata(ObjectStore store) {

  private static final int LISTED_MAX = 1000;
  private static final Pattern WORD_START = Pattern.compile("(?<=^|-)[a-z]");
  private static final Set<String> SUPPORTED =
      Set.of("ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize");

  /** Returns an object's headers as text, under the names of MinIO's listings and events. */
  public static Map<String, String> headers(String key, Attributes attributes) {
    Map<String, String> headers = new TreeMap<>();
    headers.put("content-type", MediaTypes.byDefault(key, attributes));
    attributes
        .headersWithoutAcl()
        .forEach(
            (name, value) ->
                headers.put(
                    name.startsWith(Attributes.META) ? capitalized(name) : name, Uris.text(value)));
    return headers;
  }

  private static String capitalized(String header) {
    return WORD_START.matcher(header).replaceAll(first -> first.group().toUpperCase(Locale.ROOT));
  }

  public void getAttributes(Exchange exchange) throws IOException {
    StoredObject object = store.require(exchange.bucket(), exchange.key());
    Set<String> wanted =
        exchange.message().elements("x-amz-object-attributes").collect(Collectors.toSet());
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
    exchange.set("Last-Modified", Exchange.date(object.modified()));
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

  public void getTags(Exchange exchange) throws IOException {
    StoredObject object = store.require(exchange.bucket(), exchange.key());
    exchange.answer(200, Tags.xml(object.attributes().tags()));
  }

  public void putTags(Exchange exchange) throws IOException {
    Map<String, String> tags = Tags.OF_OBJECT.parse(exchange.body().readSmall(), "Tagging");
    store.setAttribute(store.require(exchange.bucket(), exchange.key()), Attributes.TAGS, tags);
    exchange.answer(200);
  }

  public void deleteTags(Exchange exchange) throws IOException {
    store.setAttribute(store.require(exchange.bucket(), exchange.key()), Attributes.TAGS, Map.of());
    exchange.answer(204);
  }
}
