package io.sandstore.s3.internal.protocol;

import io.sandstore.host.internal.Digests;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import java.util.zip.Checksum;

/** Sums of an object's bytes that a client may give, to be checked and kept. */
public enum Sum {
  MD5(16),
  CRC32(4),
  CRC32C(4),
  CRC64NVME(8),
  SHA1(20),
  SHA256(32);

  public static final String PREFIX = "x-amz-checksum-";
  public static final String ALGORITHM = PREFIX + "algorithm";

  /** The algorithms of the x-amz-checksum headers. */
  public static final List<Sum> CHECKSUMS = List.of(CRC32, CRC32C, CRC64NVME, SHA1, SHA256);

  private static final Map<String, Sum> BY_HEADER =
      Arrays.stream(values()).collect(Collectors.toUnmodifiableMap(Sum::header, sum -> sum));

  private final String header =
      name().equals("MD5") ? "content-md5" : PREFIX + name().toLowerCase(Locale.ROOT);

  /** In bytes. */
  private final int length;

  Sum(int length) {
    this.length = length;
  }

  interface Sink {
    void update(byte[] bytes, int offset, int length);
  }

  /** A checksum that is being computed. */
  public record Digest(Sink sink, Supplier<byte[]> result) {
    public void update(byte[] bytes, int offset, int length) {
      sink.update(bytes, offset, length);
    }

    public byte[] done() {
      return result.get();
    }
  }

  public String header() {
    return header;
  }

  /** Returns the name of the XML element that carries this checksum. */
  public String element() {
    return "Checksum" + name();
  }

  static Optional<Sum> ofHeader(String header) {
    return Optional.ofNullable(BY_HEADER.get(header.strip().toLowerCase(Locale.ROOT)));
  }

  public static Optional<Sum> named(String name) {
    return CHECKSUMS.stream().filter(sum -> sum.name().equalsIgnoreCase(name.strip())).findFirst();
  }

  /** Parses the value of an algorithm header, which may be empty. */
  public static Optional<Sum> ofAlgorithm(String name) throws S3Exception {
    return name.isEmpty()
        ? Optional.empty()
        : Optional.of(named(name).orElseThrow(() -> unsupported(name)));
  }

  public static S3Exception unsupported(String name) {
    return S3Error.INVALID_REQUEST.with(
        "the checksum " + name + " is not supported: use one of " + CHECKSUMS);
  }

  /** Returns whether the checksum of a whole can be computed from those of its parts. */
  public boolean isCrc() {
    return this == CRC32 || this == CRC32C || this == CRC64NVME;
  }

  public int length() {
    return length;
  }

  public Digest begin() {
    return switch (this) {
      case MD5 -> message("MD5");
      case SHA1 -> message("SHA-1");
      case SHA256 -> message("SHA-256");
      case CRC32 -> checksum(new CRC32());
      case CRC32C -> checksum(new CRC32C());
      case CRC64NVME -> {
        Crc64Nvme crc = new Crc64Nvme();
        yield new Digest(crc::update, () -> ByteBuffer.allocate(8).putLong(crc.value()).array());
      }
    };
  }

  public byte[] of(byte[] bytes) {
    Digest digest = begin();
    digest.update(bytes, 0, bytes.length);
    return digest.done();
  }

  private static Digest message(String algorithm) {
    MessageDigest digest = Digests.create(algorithm);
    return new Digest(digest::update, digest::digest);
  }

  private static Digest checksum(Checksum crc) {
    return new Digest(
        crc::update, () -> ByteBuffer.allocate(4).putInt((int) crc.getValue()).array());
  }

  /**
   * True if a sum can have this value, or this is none; one of sums of parts says how many they
   * are.
   */
  public static boolean isPossible(String header, String value) {
    Optional<Sum> sum = ofHeader(header);
    if (sum.isEmpty()) {
      return true;
    }
    boolean composite = sum.get() != MD5 && value.contains("-");
    try {
      return sum.get().parse(composite ? value.replaceFirst("-[0-9]+$", "") : value).length > 0;
    } catch (S3Exception e) {
      return false;
    }
  }

  /**
   * What a client says the sum is.
   *
   * @throws S3Exception if it is none of this kind
   */
  public byte[] parse(String text) throws S3Exception {
    try {
      byte[] value = Base64.getDecoder().decode(text.strip());
      if (value.length == length()) {
        return value;
      }
    } catch (IllegalArgumentException e) {
      // As if it were too short.
    }
    throw this == MD5
        ? S3Error.INVALID_DIGEST.with("Content-MD5 is not a base64-encoded MD5 digest")
        : S3Error.BAD_DIGEST.with("the value of " + header() + " is not a valid checksum");
  }
}
