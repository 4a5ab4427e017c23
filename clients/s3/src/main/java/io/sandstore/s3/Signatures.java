package io.sandstore.s3;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import javax.crypto.spec.SecretKeySpec;

/** Finds out who sent a request, by version 4 of AWS's signatures: in a header or in the query. */
final class Signatures {

  static final String UNSIGNED = "UNSIGNED-PAYLOAD";

  /** How far a client's clock may be off. */
  static final Duration SKEW_MAX = Duration.ofMinutes(15);

  private static final Duration PRESIGNED_MAX = Duration.ofDays(7);
  private static final String ALGORITHM = "AWS4-HMAC-SHA256";
  static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  /** Values of a header in the order of the request, and the names of all. */
  interface Headers {
    List<String> values(String name);

    Set<String> names();
  }

  /**
   * @param path as it was sent, percent-encoded
   */
  record Message(String method, String path, String query, Headers headers) {
    String header(String name) {
      return headers.values(name).stream().findFirst().orElse("");
    }
  }

  /** What a client says of how it signed. */
  private record Claim(
      String key, String scope, String signed, String signature, String time, String bodyHash) {}

  private final AccessKeys keys;
  private final Supplier<Instant> now;

  Signatures(AccessKeys keys, Supplier<Instant> now) {
    this.keys = keys;
    this.now = now;
  }

  /**
   * Makes sure that somebody with a key sent this, and sent it lately.
   *
   * @throws S3Exception if not
   */
  Seal verify(Message message) throws S3Exception {
    List<Uris.Parameter> query = Uris.parameters(message.query());
    boolean presigned = query.stream().anyMatch(p -> p.name().equals("X-Amz-Algorithm"));
    Claim claim = presigned ? inQuery(message, query) : inHeader(message);
    String[] scope = claim.scope.split("/", -1);
    boolean rightScope =
        scope.length == 4
            && claim.time.startsWith(scope[0] + "T")
            && scope[2].equals("s3")
            && scope[3].equals("aws4_request");
    if (!rightScope) {
      throw S3Error.AUTHORIZATION_MALFORMED.with(
          "the credential must be KEY/DATE/REGION/s3/aws4_request");
    }
    AccessKeys.Key known =
        keys.find(claim.key)
            .orElseThrow(() -> S3Error.INVALID_ACCESS_KEY.with("unknown access key"));
    requireSigned(message, claim.signed);
    SecretKeySpec key = Seal.keyOf(known.secret(), claim.scope);
    String signature =
        signature(key, message, claim.signed, claim.time, claim.scope, claim.bodyHash);
    if (!Seal.same(signature, claim.signature)) {
      throw S3Error.SIGNATURE_DOES_NOT_MATCH.with(
          "the request signature does not match: check the secret key");
    }
    return new Seal(key, claim.time, claim.scope, claim.signature, known.user());
  }

  private static String signature(
      SecretKeySpec key, Message message, String signed, String time, String scope, String bodyHash)
      throws S3Exception {
    String canonical =
        String.join(
            "\n",
            message.method(),
            canonicalPath(message.path()),
            canonicalQuery(Uris.parameters(message.query())),
            canonicalHeaders(message, signed),
            signed,
            bodyHash);
    String text = String.join("\n", ALGORITHM, time, scope, Seal.hash(canonical));
    return Seal.hex(Seal.hmac(key, text));
  }

  private Claim inHeader(Message message) throws S3Exception {
    String authorization = message.header("authorization");
    if (authorization.isEmpty()) {
      throw S3Error.ACCESS_DENIED.with("anonymous requests are not allowed: sign the request");
    }
    if (!authorization.startsWith(ALGORITHM + " ")) {
      throw S3Error.INVALID_REQUEST.with("unsupported signature algorithm: use " + ALGORITHM);
    }
    Map<String, String> parts = new HashMap<>();
    for (String part : authorization.substring(ALGORITHM.length()).split(",", -1)) {
      int equals = part.indexOf('=');
      if (equals > 0) {
        parts.put(part.substring(0, equals).strip(), part.substring(equals + 1).strip());
      }
    }
    String time = message.header("x-amz-date");
    Instant signedAt = parse(time);
    if (Duration.between(signedAt, now.get()).abs().compareTo(SKEW_MAX) > 0) {
      throw S3Error.TIME_TOO_SKEWED.with(
          "the request time is %s but the gateway time is %s: synchronize the clocks"
              .formatted(time, TIME.format(now.get())));
    }
    String bodyHash = message.header("x-amz-content-sha256");
    if (bodyHash.isEmpty()) {
      throw S3Error.INVALID_REQUEST.with("the header x-amz-content-sha256 is missing");
    }
    return claim(
        parts.getOrDefault("Credential", ""),
        parts.getOrDefault("SignedHeaders", ""),
        parts.getOrDefault("Signature", ""),
        time,
        bodyHash);
  }

  private Claim inQuery(Message message, List<Uris.Parameter> query) throws S3Exception {
    Map<String, String> parts = new HashMap<>();
    for (Uris.Parameter parameter : query) {
      parts.put(parameter.name(), parameter.value());
    }
    if (!ALGORITHM.equals(parts.get("X-Amz-Algorithm"))) {
      throw S3Error.INVALID_REQUEST.with("unsupported signature algorithm: use " + ALGORITHM);
    }
    String time = parts.getOrDefault("X-Amz-Date", "");
    String seconds = parts.getOrDefault("X-Amz-Expires", "");
    if (!seconds.matches("[0-9]{1,6}")
        || Long.parseLong(seconds) < 1
        || Long.parseLong(seconds) > PRESIGNED_MAX.toSeconds()) {
      throw S3Error.REQUEST_EXPIRED.with("X-Amz-Expires must be 1 to 604800 seconds");
    }
    Instant signedAt = parse(time);
    if (signedAt.minus(SKEW_MAX).isAfter(now.get())) {
      throw S3Error.REQUEST_EXPIRED.with("the request is not valid yet");
    }
    if (signedAt.plusSeconds(Long.parseLong(seconds)).isBefore(now.get())) {
      throw S3Error.REQUEST_EXPIRED.with("the request has expired");
    }
    String bodyHash = message.header("x-amz-content-sha256");
    return claim(
        parts.getOrDefault("X-Amz-Credential", ""),
        parts.getOrDefault("X-Amz-SignedHeaders", ""),
        parts.getOrDefault("X-Amz-Signature", ""),
        time,
        bodyHash.isEmpty() ? UNSIGNED : bodyHash);
  }

  private static Claim claim(
      String credential, String signed, String signature, String time, String bodyHash)
      throws S3Exception {
    int slash = credential.indexOf('/');
    if (slash <= 0 || signed.isEmpty() || signature.isEmpty()) {
      throw S3Error.AUTHORIZATION_MALFORMED.with(
          "the authorization needs Credential, SignedHeaders and Signature");
    }
    return new Claim(
        credential.substring(0, slash),
        credential.substring(slash + 1),
        signed,
        signature,
        time,
        bodyHash);
  }

  private static Instant parse(String time) throws S3Exception {
    try {
      return TIME.parse(time, Instant::from);
    } catch (DateTimeParseException e) {
      throw S3Error.ACCESS_DENIED.with("a signed request needs a valid x-amz-date");
    }
  }

  /** What is not signed could be anybody's. */
  private static void requireSigned(Message message, String signed) throws S3Exception {
    List<String> names = List.of(signed.split(";", -1));
    // Each time its value would be copied: megabytes for a request of kilobytes.
    if (names.stream().map(name -> name.toLowerCase(Locale.ROOT)).distinct().count()
        < names.size()) {
      throw S3Error.AUTHORIZATION_MALFORMED.with("SignedHeaders lists a header twice");
    }
    Optional<String> missing =
        new TreeSet<>(message.headers().names())
            .stream()
                .map(name -> name.toLowerCase(Locale.ROOT))
                .filter(name -> name.equals("host") || name.startsWith("x-amz-"))
                .filter(name -> !names.contains(name))
                .findFirst();
    if (missing.isPresent()) {
      throw S3Error.ACCESS_DENIED.with("header " + missing.get() + " must be signed");
    }
  }

  /** Encoded alike, whatever a client encodes; a slash that it did encode stays so. */
  private static String canonicalPath(String path) throws S3Exception {
    List<String> parts = new ArrayList<>();
    for (String part : path.split("/", -1)) {
      parts.add(Uris.encode(Uris.decode(part, false), false));
    }
    return String.join("/", parts);
  }

  private static String canonicalQuery(List<Uris.Parameter> query) {
    List<String> encoded = new ArrayList<>();
    for (Uris.Parameter p : query) {
      if (!p.name().equals("X-Amz-Signature")) {
        encoded.add(Uris.encode(p.name(), false) + "=" + Uris.encode(p.value(), false));
      }
    }
    // By name and then by value: '=' comes after all that an encoded name may have before it ends.
    encoded.sort(
        (a, b) -> {
          String[] one = a.split("=", 2);
          String[] other = b.split("=", 2);
          int byName = one[0].compareTo(other[0]);
          return byName != 0 ? byName : one[1].compareTo(other[1]);
        });
    return String.join("&", encoded);
  }

  private static String canonicalHeaders(Message message, String signed) {
    StringBuilder text = new StringBuilder();
    for (String name : signed.split(";", -1)) {
      List<String> values =
          message.headers().values(name).stream()
              .map(value -> Uris.text(value).strip().replaceAll(" +", " "))
              .toList();
      text.append(name).append(':').append(String.join(",", values)).append('\n');
    }
    return text.toString();
  }
}
