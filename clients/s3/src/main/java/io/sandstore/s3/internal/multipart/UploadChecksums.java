package io.sandstore.s3.internal.multipart;

import static io.sandstore.s3.internal.protocol.Checksums.COMPOSITE;
import static io.sandstore.s3.internal.protocol.Checksums.FULL_OBJECT;

import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.CrcParts;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.PartChecksums;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.EnumMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Derives the ETag and the checksums of a multipart object from those of its parts.
 *
 * @param algorithm as requested when the upload was created; it is computed for every part
 * @param type likewise: COMPOSITE, FULL_OBJECT or empty
 */
record UploadChecksums(Optional<Sum> algorithm, String type) {

  /**
   * The headers of CompleteMultipartUpload that describe the object. Empty texts claim nothing.
   *
   * @param size in bytes
   */
  record Claims(Map<Sum, String> checksums, String type, String size) {

    static Claims of(Exchange exchange) {
      Map<Sum, String> checksums = new EnumMap<>(Sum.class);
      for (Sum sum : Sum.CHECKSUMS) {
        if (exchange.message().headers().containsKey(sum.header())) {
          checksums.put(sum, exchange.header(sum.header()).strip());
        }
      }
      return new Claims(
          checksums, exchange.header(Checksums.TYPE), exchange.header("x-amz-mp-object-size"));
    }

    /**
     * @throws S3Exception BadDigest or InvalidRequest unless the object is as claimed
     */
    void verify(Checksums actual, long actualSize) throws S3Exception {
      if (!size.isEmpty() && !size.equals(Long.toString(actualSize))) {
        throw S3Error.INVALID_REQUEST.with(
            "x-amz-mp-object-size is %s, but the parts have %d bytes".formatted(size, actualSize));
      }
      for (Map.Entry<Sum, String> claim : checksums.entrySet()) {
        String header = claim.getKey().header();
        String value = actual.values().get(claim.getKey());
        if (value == null) {
          throw S3Error.BAD_DIGEST.with("not every part was uploaded with the checksum " + header);
        }
        if (!matches(claim.getValue(), value)) {
          throw S3Error.BAD_DIGEST.with("the object does not match the checksum in " + header);
        }
      }
      if (!type.isEmpty() && !actual.values().isEmpty() && !type.equals(actual.type())) {
        throw S3Error.BAD_DIGEST.with(
            "%s is %s, but the upload has type %s".formatted(Checksums.TYPE, type, actual.type()));
      }
    }
  }

  /** Some clients send a composite checksum without the number of parts. */
  private static boolean matches(String claimed, String actual) {
    return actual.equals(claimed) || actual.startsWith(claimed + "-");
  }

  /**
   * Reads the headers of CreateMultipartUpload.
   *
   * @throws S3Exception InvalidRequest unless the algorithm supports the type
   */
  static UploadChecksums requested(Exchange exchange) throws S3Exception {
    Optional<Sum> algorithm = Sum.ofAlgorithm(exchange.header(Sum.ALGORITHM));
    String type = exchange.header(Checksums.TYPE);
    boolean valid =
        switch (type) {
          case "" -> true;
          case COMPOSITE -> algorithm.filter(sum -> sum != Sum.CRC64NVME).isPresent();
          case FULL_OBJECT -> algorithm.filter(Sum::isCrc).isPresent();
          default -> false;
        };
    if (!valid) {
      throw S3Error.INVALID_REQUEST.with(
          "invalid %s: use FULL_OBJECT with a CRC in %s, or COMPOSITE with any algorithm except CRC64NVME"
              .formatted(Checksums.TYPE, Sum.ALGORITHM));
    }
    return new UploadChecksums(algorithm, type);
  }

  static UploadChecksums of(Uploads.Upload upload) {
    Map<String, String> stored = upload.attributes().sums();
    return new UploadChecksums(
        Sum.named(stored.getOrDefault(Sum.ALGORITHM, "")), stored.getOrDefault(Checksums.TYPE, ""));
  }

  String typeOrDefault() {
    if (!type.isEmpty()) {
      return type;
    }
    return algorithm.equals(Optional.of(Sum.CRC64NVME)) ? FULL_OBJECT : COMPOSITE;
  }

  /** Adds the elements that list an upload's algorithm and type. */
  void add(Xml xml) {
    algorithm.ifPresent(
        sum ->
            xml.element("ChecksumAlgorithm", sum.name()).element("ChecksumType", typeOrDefault()));
  }

  /** Returns the MD5 of the parts' MD5s, and their number. Another kind of ETag is hashed first. */
  static String etag(List<Uploads.Wanted> parts) {
    Sum.Digest digest = Sum.MD5.begin();
    for (Uploads.Wanted part : parts) {
      byte[] md5 =
          part.etag().matches("[0-9a-f]{32}")
              ? HexFormat.of().parseHex(part.etag())
              : Sum.MD5.of(part.etag().getBytes(StandardCharsets.UTF_8));
      digest.update(md5, 0, md5.length);
    }
    return HexFormat.of().formatHex(digest.done()) + "-" + parts.size();
  }

  /**
   * Returns entries for {@code Attributes.sums}: the object's checksum for each algorithm that was
   * requested or claimed, or else that all parts have, and the checksums of the parts.
   */
  Map<String, String> combine(List<Uploads.Part> parts, Claims claims) throws S3Exception {
    Map<String, String> sums = new TreeMap<>();
    for (Sum sum : Sum.CHECKSUMS) {
      List<byte[]> each =
          parts.stream()
              .flatMap(
                  part -> Optional.ofNullable(part.attributes().sums().get(sum.header())).stream())
              .map(Base64.getDecoder()::decode)
              .toList();
      String claimed = claims.checksums.getOrDefault(sum, "");
      if (each.size() == parts.size() && (algorithm.orElse(sum) == sum || !claimed.isEmpty())) {
        String composite = composite(sum, each);
        boolean full =
            switch (type.isEmpty() ? claims.type : type) {
              case FULL_OBJECT -> sum.isCrc();
              case COMPOSITE -> false;
              default -> sum.isCrc() && !claimed.isEmpty() && !matches(claimed, composite);
            };
        sums.put(sum.header(), full || sum == Sum.CRC64NVME ? joined(sum, each, parts) : composite);
        PartChecksums.text(sum, each)
            .ifPresent(text -> sums.putIfAbsent(PartChecksums.ATTRIBUTE, text));
      }
    }
    return sums;
  }

  private static String composite(Sum sum, List<byte[]> each) {
    Sum.Digest digest = sum.begin();
    each.forEach(one -> digest.update(one, 0, one.length));
    return Base64.getEncoder().encodeToString(digest.done()) + "-" + each.size();
  }

  private static String joined(Sum sum, List<byte[]> each, List<Uploads.Part> parts)
      throws S3Exception {
    CrcParts joiner = new CrcParts(sum);
    byte[] all = each.getFirst();
    for (int i = 1; i < each.size(); i++) {
      all = joiner.join(all, each.get(i), parts.get(i).file().size());
    }
    return Base64.getEncoder().encodeToString(all);
  }
}
