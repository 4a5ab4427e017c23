package io.sandstore.s3.internal.object;

import io.sandstore.client.WholeFiles;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Listing;
import io.sandstore.s3.internal.store.ObjectPage;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/**
 * Handles ListObjects, ListObjectsV2 and ListObjectVersions. Every object has the version "null".
 */
public final class ObjectLists {

  private static final int KEYS_MAX = 1000;
  private static final Pattern ELEMENT_NAME = Pattern.compile("[a-zA-Z][a-zA-Z0-9._-]*");

  /** Lists a bucket after a marker, or from the position that the previous page returned. */
  public interface Source {
    ObjectPage list(String bucket, Listing.Query query, String marker, Optional<String> next)
        throws IOException;
  }

  private final Source source;

  /**
   * The source that also reads headers and tags. Public callers may not read tags, and an origin
   * lists none.
   */
  private final Optional<Source> withMetadata;

  /**
   * @param links whether to list symbolic links to files and snapshots, which are never public
   */
  public ObjectLists(ObjectStore store, boolean links) {
    this.source = source(store, links, WholeFiles.SUMS, WholeFiles.OVERWRITES, WholeFiles.ARRIVED);
    this.withMetadata =
        links ? Optional.of(source(store, true, Attributes.xattrNames())) : Optional.empty();
  }

  public ObjectLists(Source source) {
    this.source = source;
    this.withMetadata = Optional.empty();
  }

  private static Source source(ObjectStore store, boolean links, String... xattrs) {
    return (bucket, asked, marker, next) -> {
      var query = new Listing.Query(asked.prefix(), "", asked.delimiter(), asked.most(), links);
      Listing.Query rest =
          next.map(query::from).orElse(marker.isEmpty() ? query : query.behind(marker));
      return ObjectPage.of(Listing.of(store, bucket, rest, xattrs));
    };
  }

  public void list(Exchange exchange) throws IOException {
    boolean versions = exchange.has("versions");
    boolean second = exchange.parameter("list-type").equals("2");
    int most = exchange.number("max-keys", KEYS_MAX, KEYS_MAX);
    String delimiter = exchange.parameter("delimiter");
    String prefix = exchange.parameter("prefix");
    Listing.Query query = new Listing.Query(prefix, "", delimiter, most);
    String token = exchange.parameter("continuation-token");
    String marker = exchange.parameter(versions ? "key-marker" : second ? "start-after" : "marker");
    Optional<String> start =
        second && exchange.has("continuation-token")
            ? Optional.of(Uris.fromToken(token))
            : Optional.empty();
    if (exchange.has("encoding-type") && !exchange.parameter("encoding-type").equals("url")) {
      throw S3Error.INVALID_ARGUMENT.with("encoding-type must be url");
    }
    boolean metadata = exchange.parameter("metadata").equals("true") && withMetadata.isPresent();
    ObjectPage found =
        (metadata ? withMetadata.get() : source).list(exchange.bucket(), query, marker, start);
    boolean encodes = exchange.parameter("encoding-type").equals("url");
    UnaryOperator<String> text = encodes ? key -> Uris.encode(key, true) : key -> key;
    Xml xml = Xml.document(versions ? "ListVersionsResult" : "ListBucketResult");
    xml.element("Name", exchange.bucket());
    // botocore does not decode the prefix of a version 1 list, and other SDKs do.
    boolean literal =
        !second && !versions && prefix.matches("[^%+\\x00-\\x08\\x0b-\\x1f\\ufffe\\uffff]*");
    xml.element("Prefix", literal ? prefix : text.apply(prefix));
    xml.element("MaxKeys", most);
    xml.optional("Delimiter", text.apply(delimiter));
    xml.optional("EncodingType", encodes ? "url" : "");
    xml.element("IsTruncated", Boolean.toString(found.next().isPresent()));
    if (second) {
      xml.element("KeyCount", found.objects().size() + found.prefixes().size());
      if (exchange.has("continuation-token")) {
        xml.element("ContinuationToken", token);
      }
      xml.optional("StartAfter", text.apply(marker));
      found.next().ifPresent(next -> xml.element("NextContinuationToken", Uris.toToken(next)));
    } else {
      xml.element(versions ? "KeyMarker" : "Marker", text.apply(marker));
      if (versions) {
        xml.element("VersionIdMarker", exchange.parameter("version-id-marker"));
      }
      if (found.next().isPresent()) {
        xml.element(versions ? "NextKeyMarker" : "NextMarker", text.apply(found.last()));
        if (versions) {
          xml.element("NextVersionIdMarker", "null");
        }
      }
    }
    boolean owners = !second || exchange.parameter("fetch-owner").equals("true");
    for (ObjectPage.Entry object : found.objects()) {
      xml.open(versions ? "Version" : "Contents");
      xml.element("Key", text.apply(object.key()));
      if (versions) {
        xml.element("VersionId", "null").element("IsLatest", "true");
      }
      xml.version(object.modified(), object.etag());
      xml.element("Size", object.size());
      if (owners) {
        xml.owner("Owner");
      }
      if (metadata) {
        addMetadata(xml, object);
      }
      xml.element("StorageClass", "STANDARD").close();
    }
    for (String common : found.prefixes()) {
      xml.open("CommonPrefixes").element("Prefix", text.apply(common)).close();
    }
    exchange.answer(200, xml);
  }

  /** Adds MinIO's extension. Headers become elements, so those with other names are left out. */
  private static void addMetadata(Xml xml, ObjectPage.Entry object) {
    xml.open("UserMetadata");
    ObjectMetadata.headers(object.key(), object.attributes())
        .forEach(
            (name, value) -> {
              if (ELEMENT_NAME.matcher(name).matches()) {
                xml.element(name, value);
              }
            });
    StringJoiner tags = new StringJoiner("&");
    object
        .attributes()
        .tags()
        .forEach(
            (key, value) -> tags.add(Uris.encode(key, false) + "=" + Uris.encode(value, false)));
    xml.close().optional("UserTags", tags.toString());
  }
}
