package io.sandstore.s3.internal.origin;

import io.sandstore.client.FileStat;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.eclipse.jetty.http.HttpDateTime;
import software.amazon.awssdk.http.SdkHttpResponse;

/**
 * One version of an object, as a response of its origin describes it.
 *
 * <p>A copy records it in {@link Attributes#sums}, which the cluster removes when the file is
 * written. While the copy is in its attached bucket, it has the origin's ETag and time, because the
 * origin answers the listings. Anywhere else it is an ordinary object.
 */
public record OriginVersion(SdkHttpResponse response) {

  private static final String ENCRYPTION_HEADER = "x-amz-server-side-encryption";
  private static final String MD5_FORMAT = "[0-9a-fA-F]{32}";

  /** With any of these headers, an ETag may look like an MD5 without being one. */
  private static final List<String> OPAQUE_ETAG_HEADERS =
      List.of(
          "x-amz-server-side-encryption-customer-algorithm",
          "x-amz-server-side-encryption-aws-kms-key-id",
          "x-goog-encryption-kms-key-name",
          "x-goog-encryption-algorithm",
          "x-goog-component-count");

  /** Returns the values of a header, or an empty string. */
  String header(String name) {
    return String.join(",", response.matchingHeaders(name));
  }

  public String etag() {
    return unquote(header("ETag"));
  }

  static String unquote(String etag) {
    return etag.replaceFirst("^W/", "").replace("\"", "");
  }

  /** Returns the length of the response's body, or -1 if it is not declared. */
  public long length() {
    String length = header("Content-Length");
    return length.matches("[0-9]{1,18}") ? Long.parseLong(length) : -1;
  }

  /** Returns whether Google Cloud Storage has removed the object's gzip encoding. */
  boolean isDecompressed() {
    return header("x-goog-stored-content-encoding").equals("gzip") && !isGzip();
  }

  boolean isGzip() {
    return header("Content-Encoding").equalsIgnoreCase("gzip");
  }

  boolean etagIsMd5() {
    return etag().matches(MD5_FORMAT)
        && !header("ETag").startsWith("W/")
        && !isDecompressed()
        && header(ENCRYPTION_HEADER).matches("|AES256")
        && !header("x-amz-storage-class").equals("EXPRESS_ONEZONE")
        && header("x-goog-hash").matches("|.*md5=.*")
        && OPAQUE_ETAG_HEADERS.stream().allMatch(name -> header(name).isEmpty());
  }

  /**
   * Returns the attributes of a copy.
   *
   * @param cache the directory of the attached bucket; empty for an import
   */
  Attributes attributes(Map<Sum, byte[]> sums, Optional<String> cache) {
    Map<String, String> headers = new TreeMap<>();
    response.forEachHeader(
        (name, values) -> headers.put(name.toLowerCase(Locale.ROOT), String.join(",", values)));
    headers.keySet().removeIf(name -> !Attributes.isKept(name) || name.equals(Attributes.ACL));
    Attributes copy =
        new Attributes(headers, Map.of(), Map.of())
            .withSums(sums)
            .withSum(StoredObject.ORIGIN_ETAG, etag());
    if (!etag().matches(MD5_FORMAT)) {
      copy = copy.withEtag(etag());
    }
    if (cache.isEmpty()) {
      return copy;
    }
    if (etag().matches(MD5_FORMAT) && !etagIsMd5()) {
      copy = copy.withSum(StoredObject.ORIGIN_ENCRYPTION, header(ENCRYPTION_HEADER));
    }
    if (modifiedSeconds().isPresent()) {
      copy = copy.withSum(StoredObject.ORIGIN_MODIFIED, modifiedSeconds().get());
    }
    return copy.withSum(StoredObject.ORIGIN_CACHE, (cache.get() + "/").replace("//", "/"));
  }

  private Optional<String> modifiedSeconds() {
    String date = header("Last-Modified");
    long modifiedMs = date.isEmpty() ? -1 : HttpDateTime.parseToEpoch(date);
    return modifiedMs < 0 ? Optional.empty() : Optional.of(Long.toString(modifiedMs / 1000));
  }

  /** Also compares the time, which is all that shows a change of only the metadata. */
  boolean isCachedAs(StoredObject copy) {
    Optional<String> copied = copy.fromOrigin(StoredObject.ORIGIN_MODIFIED);
    return isCopy(copy, etag())
        && copy.etag().equals(etag())
        && (copied.isEmpty() || modifiedSeconds().isEmpty() || copied.equals(modifiedSeconds()));
  }

  boolean hasTags() {
    return !header("x-amz-tagging-count").matches("0?");
  }

  /** Describes an object of an attached bucket that has no file. */
  StoredObject uncached(String cache, long size) {
    FileStat file =
        new FileStat(
            0,
            FileStat.Type.FILE,
            ObjectStore.FILE_MODE & 0777,
            0,
            0,
            size,
            1,
            0,
            0,
            0,
            0,
            0,
            0,
            0);
    return new StoredObject(cache + "/", file, attributes(Map.of(), Optional.of(cache)));
  }

  /** Returns whether an object is an unchanged copy of the version with this ETag. */
  public static boolean isCopy(StoredObject object, String etag) {
    return !etag.isEmpty() && etag.equals(object.attributes().sums().get(StoredObject.ORIGIN_ETAG));
  }
}
