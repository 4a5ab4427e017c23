package io.sandstore.s3.internal.auth;

import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Seal;
import io.sandstore.s3.internal.protocol.Uris;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import javax.crypto.spec.SecretKeySpec;

/**
 * Authenticates requests and forms by AWS Signature Version 4, or through {@link SignaturesV2}.
 * Thread-safe.
 */
public final class Signatures {

  static final String UNSIGNED = "UNSIGNED-PAYLOAD";

  /** How far a client's clock may be off. */
  static final Duration SKEW_MAX = Duration.ofMinutes(15);

  private static final Duration PRESIGNED_MAX = Duration.ofDays(7);
  private static final String ALGORITHM = "AWS4-HMAC-SHA256";
  static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  private static final int SIGNING_KEYS_MAX = 1024;
  private static final int SCOPE_LENGTH_MAX = 128;
  private static final Pattern SECONDS = Pattern.compile("[0-9]{1,6}");

  /** What a client says of how it signed. */
  private record Claim(
      String key, String scope, String signed, String signature, String time, String bodyHash) {}

  private record KeyScope(String secret, String scope) {}

  private record ParsedTime(String text, Instant instant) {}

  private final KeyRing keys;
  private final Supplier<Instant> now;
  private final SignaturesV2 version2;

  /** Keys that have verified a signature. Deriving one takes four HMACs. */
  private final Map<KeyScope, SecretKeySpec> signingKeys = new ConcurrentHashMap<>();

  /** Most requests are signed in the same second as the one before. */
  private volatile ParsedTime lastTime = new ParsedTime("19700101T000000Z", Instant.EPOCH);

  public Signatures(KeyRing keys, Supplier<Instant> now) {
    this.keys = keys;
    this.now = now;
    this.version2 = new SignaturesV2(keys, now);
  }

  /** Returns true if the query claims to carry a signature of either version. */
  public static boolean isPresigned(List<Uris.Parameter> query) {
    return Uris.has(query, "X-Amz-Algorithm") || SignaturesV2.isPresigned(query);
  }

  /**
   * Verifies that a request has a valid signature that has not expired.
   *
   * @param hostedBucket the bucket if the host name contains it, otherwise empty
   */
  public Seal verify(Message message, List<Uris.Parameter> query, String hostedBucket)
      throws S3Exception {
    boolean presigned = Uris.has(query, "X-Amz-Algorithm");
    if (!presigned
        && (SignaturesV2.isPresigned(query)
            || message.header("authorization").startsWith("AWS "))) {
      return version2.verify(message, query, hostedBucket);
    }
    Claim claim = presigned ? inQuery(message, query) : inHeader(message);
    KeyRing.Key known = keys.require(claim.key);
    String[] signed = claim.signed.split(";", -1);
    requireSigned(message, signed);
    CanonicalRequest request =
        new CanonicalRequest(message, query, List.of(signed), claim.bodyHash);
    Optional<Seal> seal = seal(known, claim, textToSign(claim, request.standard()));
    if (seal.isPresent()) {
      return seal.get();
    }
    return request.variants().stream()
        .flatMap(variant -> seal(known, claim, textToSign(claim, variant)).stream())
        .findFirst()
        .orElseThrow(Signatures::mismatch);
  }

  private static String textToSign(Claim claim, String canonicalRequest) {
    return String.join("\n", ALGORITHM, claim.time, claim.scope, Seal.hash(canonicalRequest));
  }

  /** Fails if the access key of a request that is still running has been revoked. */
  public void requireUnrevoked(Seal seal) throws S3Exception {
    keys.require(seal.accessKey());
  }

  /**
   * Verifies the signature of an upload form's policy.
   *
   * @param field returns a form field by its lower-case name, or an empty string
   */
  public Seal verifyForm(UnaryOperator<String> field) throws S3Exception {
    String policy = field.apply("policy");
    String algorithm = field.apply("x-amz-algorithm");
    String key = field.apply(algorithm.isEmpty() ? "awsaccesskeyid" : "x-amz-credential");
    String signature = field.apply(algorithm.isEmpty() ? "signature" : "x-amz-signature");
    if (policy.isEmpty() && key.isEmpty() && signature.isEmpty()) {
      throw S3Error.ACCESS_DENIED.with("anonymous uploads are not allowed: sign the form");
    }
    if (policy.isEmpty() || key.isEmpty() || signature.isEmpty()) {
      throw S3Error.INVALID_ARGUMENT.with("the form needs a policy, an access key and a signature");
    }
    if (algorithm.isEmpty()) {
      return SignaturesV2.seal(keys.require(key), signature, List.of(policy));
    }
    requireAlgorithm(algorithm);
    var parts = Map.of("Credential", key, "SignedHeaders", "policy", "Signature", signature);
    Claim claim = claim(parts, "", field.apply("x-amz-date"), UNSIGNED);
    return seal(keys.require(claim.key), claim, policy).orElseThrow(Signatures::mismatch);
  }

  private static void requireAlgorithm(String algorithm) throws S3Exception {
    if (!algorithm.equals(ALGORITHM)) {
      throw S3Error.INVALID_REQUEST.with("unsupported signature algorithm: use " + ALGORITHM);
    }
  }

  private Optional<Seal> seal(KeyRing.Key known, Claim claim, String signedText) {
    KeyScope id = new KeyScope(known.secret(), claim.scope);
    SecretKeySpec cached = signingKeys.get(id);
    SecretKeySpec key = cached != null ? cached : Seal.keyOf(known.secret(), claim.scope);
    if (!Seal.same(Seal.hex(Seal.hmac(key, signedText)), claim.signature)) {
      return Optional.empty();
    }
    if (cached == null && claim.scope.length() <= SCOPE_LENGTH_MAX) {
      if (signingKeys.size() >= SIGNING_KEYS_MAX) {
        signingKeys.clear();
      }
      signingKeys.put(id, key);
    }
    return Optional.of(
        new Seal(key, claim.time, claim.scope, claim.signature, known.user(), known.name()));
  }

  static S3Exception mismatch() {
    return S3Error.SIGNATURE_DOES_NOT_MATCH.with(
        "the request signature does not match: check the secret key");
  }

  static void requireRecent(Instant signedAt, Instant now) throws S3Exception {
    if (Duration.between(signedAt, now).abs().compareTo(SKEW_MAX) > 0) {
      throw S3Error.TIME_TOO_SKEWED.with(
          "the request time is %s but the gateway time is %s: synchronize the clocks"
              .formatted(TIME.format(signedAt), TIME.format(now)));
    }
  }

  private Claim inHeader(Message message) throws S3Exception {
    String authorization = message.header("authorization");
    if (authorization.isEmpty()) {
      throw S3Error.ACCESS_DENIED.with("anonymous requests are not allowed: sign the request");
    }
    requireAlgorithm(authorization.substring(0, Math.max(0, authorization.indexOf(' '))));
    Map<String, String> parts = new HashMap<>();
    for (String part : authorization.substring(ALGORITHM.length()).split(",", -1)) {
      int equals = part.indexOf('=');
      if (equals > 0) {
        parts.put(part.substring(0, equals).strip(), part.substring(equals + 1).strip());
      }
    }
    String time = message.header("x-amz-date");
    if (time.isEmpty() && !message.header("date").isEmpty()) {
      time = TIME.format(SignaturesV2.parseDate(message.header("date")));
    }
    requireRecent(parse(time), now.get());
    String bodyHash = message.header("x-amz-content-sha256");
    if (bodyHash.isEmpty()) {
      throw S3Error.INVALID_REQUEST.with("the header x-amz-content-sha256 is missing");
    }
    return claim(parts, "", time, bodyHash);
  }

  private Claim inQuery(Message message, List<Uris.Parameter> query) throws S3Exception {
    Map<String, String> parts = Uris.byName(query);
    requireAlgorithm(parts.getOrDefault("X-Amz-Algorithm", ""));
    String time = parts.getOrDefault("X-Amz-Date", "");
    String seconds = parts.getOrDefault("X-Amz-Expires", "");
    if (!SECONDS.matcher(seconds).matches()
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
    return claim(parts, "X-Amz-", time, bodyHash.isEmpty() ? UNSIGNED : bodyHash);
  }

  private static Claim claim(
      Map<String, String> fields, String prefix, String time, String bodyHash) throws S3Exception {
    String credential = fields.getOrDefault(prefix + "Credential", "");
    String signed = fields.getOrDefault(prefix + "SignedHeaders", "");
    String signature = fields.getOrDefault(prefix + "Signature", "");
    int slash = credential.indexOf('/');
    if (slash <= 0 || signed.isEmpty() || signature.isEmpty()) {
      throw S3Error.AUTHORIZATION_MALFORMED.with(
          "the authorization needs Credential, SignedHeaders and Signature");
    }
    String[] parts = credential.split("/", -1);
    if (parts.length != 5
        || !time.startsWith(parts[1] + "T")
        || !credential.endsWith("/s3/aws4_request")) {
      throw S3Error.AUTHORIZATION_MALFORMED.with(
          "the credential must be KEY/DATE/REGION/s3/aws4_request");
    }
    return new Claim(parts[0], credential.substring(slash + 1), signed, signature, time, bodyHash);
  }

  private Instant parse(String time) throws S3Exception {
    ParsedTime last = lastTime;
    if (!last.text.equals(time)) {
      try {
        last = new ParsedTime(time, TIME.parse(time, Instant::from));
      } catch (DateTimeParseException e) {
        throw S3Error.ACCESS_DENIED.with("a signed request needs a valid x-amz-date");
      }
      lastTime = last;
    }
    return last.instant;
  }

  /** Rejects headers that change the meaning of a request but are not signed. */
  private static void requireSigned(Message message, String[] signed) throws S3Exception {
    Set<String> names = new HashSet<>();
    for (String name : signed) {
      // Each repetition would copy the value: megabytes for a request of kilobytes.
      if (!names.add(name.toLowerCase(Locale.ROOT))) {
        throw S3Error.AUTHORIZATION_MALFORMED.with("SignedHeaders lists a header twice");
      }
    }
    for (String name : message.headers().keySet()) {
      if ((name.equals("host") || name.startsWith("x-amz-")) && !names.contains(name)) {
        throw S3Error.ACCESS_DENIED.with("header " + name + " must be signed");
      }
    }
  }
}
