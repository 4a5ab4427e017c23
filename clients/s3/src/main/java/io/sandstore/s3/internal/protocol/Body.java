package io.sandstore.s3.internal.protocol;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;

/**
 * The bytes that a client sends, and what it says of them: how many, their hash, their sums. Who
 * has read to the end asks {@link #verified} whether all of it is true before anything is made of
 * them.
 */
public final class Body {

  /** The size limit of an object. */
  public static final long BYTES_MAX = 5L << 40;

  /** The size limit of a configuration document, and of a body that is not used. */
  private static final int SMALL_BYTES_MAX = 64 << 10;

  /** Headers that start like those of checksums but carry none. */
  private static final Set<String> OPTIONS =
      Set.of(Sum.ALGORITHM, Checksums.TYPE, "x-amz-checksum-mode");

  private final InputStream in;
  private final Optional<ChunkedBody> chunked;

  /** Empty: as long as it is. */
  private final OptionalLong length;

  private final Map<Sum, byte[]> claimed = new EnumMap<>(Sum.class);
  private final Map<Sum, Sum.Digest> digests = new EnumMap<>(Sum.class);

  /** Sums that are to come behind the bytes. */
  private final Set<Sum> announced = EnumSet.noneOf(Sum.class);

  /** Checksums that {@link #verified} returns although the client may not have sent them. */
  private final Set<Sum> wanted = EnumSet.noneOf(Sum.class);

  private final String hash;
  private final Pace pace = new Pace();
  private long count;
  private boolean verified;

  /**
   * @param in what follows the headers
   * @throws S3Exception if it does not say what is needed
   */
  public Body(Message message, Seal seal, InputStream in) throws S3Exception {
    String kind = message.header("x-amz-content-sha256");
    boolean streaming = kind.startsWith("STREAMING-");
    boolean signed = kind.startsWith("STREAMING-AWS4-HMAC-SHA256-PAYLOAD");
    if (streaming && !signed && !kind.equals("STREAMING-UNSIGNED-PAYLOAD-TRAILER")) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "x-amz-content-sha256 value " + kind + " is not supported");
    }
    Optional<Seal> chunks = signed ? Optional.of(seal) : Optional.empty();
    boolean trailers = kind.endsWith("-TRAILER");
    chunked = streaming ? Optional.of(new ChunkedBody(in, chunks, trailers)) : Optional.empty();
    String said = message.header(streaming ? "x-amz-decoded-content-length" : "content-length");
    boolean none = said.isEmpty() && message.header("transfer-encoding").isEmpty();
    boolean open = said.isEmpty() && !none && !streaming;
    if (!none && !open && !said.matches("[0-9]{1,18}")) {
      throw S3Error.MISSING_LENGTH.with(
          "the request needs a valid Content-Length, or"
              + " x-amz-decoded-content-length if streamed");
    }
    boolean hashed = !streaming && !kind.isEmpty() && !kind.equals("UNSIGNED-PAYLOAD");
    this.in = chunked.isPresent() ? chunked.get() : in;
    this.length = open ? OptionalLong.empty() : OptionalLong.of(none ? 0 : Long.parseLong(said));
    this.hash = hashed ? kind.toLowerCase(Locale.ROOT) : "";
    if (hashed) {
      digests.put(Sum.SHA256, Sum.SHA256.begin());
    }
    readClaims(message);
  }

  private void readClaims(Message message) throws S3Exception {
    // The checksums of CompleteMultipartUpload describe the object, and are verified against it.
    boolean completes =
        message.method().equals("POST") && Uris.has(Uris.parameters(message.query()), "uploadId");
    for (String name : message.headers().keySet()) {
      if (name.equals(Sum.MD5.header())
          || (name.startsWith(Sum.PREFIX) && !OPTIONS.contains(name))) {
        Sum sum = supported(name);
        List<String> values = message.values(name);
        if (values.size() > 1) {
          throw S3Error.INVALID_REQUEST.with("the header " + name + " must occur only once");
        }
        if (!completes || sum == Sum.MD5) {
          claimed.put(sum, sum.parse(values.getFirst()));
          digests.computeIfAbsent(sum, Sum::begin);
        }
      }
    }
    for (String name : String.join(",", message.values("x-amz-trailer")).split(",", -1)) {
      if (!name.isBlank()) {
        Sum sum = supported(name);
        digests.computeIfAbsent(sum, Sum::begin);
        announced.add(sum);
      }
    }
    Optional<Sum> algorithm = Sum.ofAlgorithm(message.header("x-amz-sdk-checksum-algorithm"));
    if (algorithm.isPresent() && !completes && claimed.isEmpty() && announced.isEmpty()) {
      throw S3Error.INVALID_REQUEST.with(
          "x-amz-sdk-checksum-algorithm requires the header or trailer "
              + algorithm.get().header());
    }
  }

  private static Sum supported(String header) throws S3Exception {
    return Sum.ofHeader(header).orElseThrow(() -> Sum.unsupported(header));
  }

  /** Adds a checksum to those that {@link #verified} returns. Call this before the first read. */
  public void compute(Sum sum) {
    digests.computeIfAbsent(sum, Sum::begin);
    wanted.add(sum);
  }

  /** Verifies the body of an operation that has no use for it, if the client sent any checksum. */
  public void discard() throws IOException {
    if (!verified && (!digests.isEmpty() || chunked.isPresent())) {
      readSmall();
    }
  }

  /** As the client says, in bytes; one that sends as it goes does not know. */
  public OptionalLong length() {
    return length;
  }

  /** Fills as much of an array as there are bytes left. */
  public int readFully(byte[] bytes) throws IOException {
    int at = 0;
    try {
      for (int read; at < bytes.length; at += read) {
        read = pace.read(in, bytes, at, bytes.length - at);
        if (read < 0) {
          break;
        }
        count += read;
        if (count > length.orElse(BYTES_MAX)) {
          throw length.isEmpty()
              ? tooLarge(BYTES_MAX)
              : S3Error.INCOMPLETE_BODY.with("the request body is longer than its declared length");
        }
        for (Sum.Digest digest : digests.values()) {
          digest.update(bytes, at, read);
        }
      }
    } catch (EOFException e) {
      throw S3Error.INCOMPLETE_BODY.with("the request body is shorter than its declared length");
    }
    return at;
  }

  public byte[] readSmall() throws IOException {
    return readAll(SMALL_BYTES_MAX);
  }

  /** All of a short one, which is verified then. */
  public byte[] readAll(int most) throws IOException {
    if (length.orElse(0) > most) {
      throw tooLarge(most);
    }
    byte[] all = new byte[(int) length.orElse(most)];
    int filled = readFully(all);
    if (length.isEmpty() && filled == most && readFully(new byte[1]) > 0) {
      throw tooLarge(most);
    }
    verified();
    return filled == all.length ? all : Arrays.copyOf(all, filled);
  }

  private static S3Exception tooLarge(long most) {
    return S3Error.ENTITY_TOO_LARGE.with(
        "the request body exceeds the limit of " + most + " bytes");
  }

  /**
   * Returns the checksums that the client sent, verified, and those passed to {@link #compute}.
   *
   * @throws S3Exception if something is not as it was said
   */
  public Map<Sum, byte[]> verified() throws IOException {
    if (!verified) {
      verify();
      verified = true;
    }
    return claimed;
  }

  private void verify() throws IOException {
    if (readFully(new byte[1]) > 0 || count != length.orElse(count)) {
      throw S3Error.INCOMPLETE_BODY.with(
          "the request body has %d bytes, expected %d".formatted(count, length.orElse(count)));
    }
    Map<Sum, byte[]> trailing = new EnumMap<>(Sum.class);
    for (Map.Entry<String, String> trailer :
        chunked.map(ChunkedBody::trailers).orElse(Map.of()).entrySet()) {
      Sum sum = supported(trailer.getKey());
      trailing.put(sum, sum.parse(trailer.getValue()));
    }
    if (!announced.stream()
        .allMatch(sum -> trailing.containsKey(sum) || claimed.containsKey(sum))) {
      throw S3Error.INCOMPLETE_BODY.with(
          "the checksum declared in x-amz-trailer is missing from the trailer");
    }
    Map<Sum, byte[]> made = new EnumMap<>(Sum.class);
    digests.forEach((sum, digest) -> made.put(sum, digest.done()));
    byte[] madeHash = made.getOrDefault(Sum.SHA256, new byte[0]);
    if (!hash.isEmpty() && !Seal.same(hash, Seal.hex(madeHash))) {
      throw S3Error.WRONG_BODY_HASH.with("the request body does not match x-amz-content-sha256");
    }
    requireEqual(claimed, made);
    requireEqual(trailing, made);
    claimed.putAll(trailing);
    made.keySet().retainAll(wanted);
    claimed.putAll(made);
  }

  private static void requireEqual(Map<Sum, byte[]> claims, Map<Sum, byte[]> made)
      throws S3Exception {
    for (Map.Entry<Sum, byte[]> claim : claims.entrySet()) {
      if (!Arrays.equals(claim.getValue(), made.get(claim.getKey()))) {
        throw S3Error.BAD_DIGEST.with(
            "the request body does not match the checksum in " + claim.getKey().header());
      }
    }
  }
}
