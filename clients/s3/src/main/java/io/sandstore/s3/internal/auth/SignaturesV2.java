package io.sandstore.s3.internal.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.Operation;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Seal;
import io.sandstore.s3.internal.protocol.Uris;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.crypto.spec.SecretKeySpec;

/**
 * Verifies AWS Signature Version 2, which boto3 and s3fs use for presigned URLs by default.
 * Thread-safe.
 */
record SignaturesV2(KeyRing keys, Supplier<Instant> now) {

  private static final Pattern SECONDS = Pattern.compile("[0-9]{1,12}");

  /** Signed in addition to every subresource, so that none can be appended to a signed URL. */
  private static final Set<String> SIGNED_PARAMETERS =
      Set.of(
          "partNumber",
          "versionId",
          "select-type",
          "response-cache-control",
          "response-content-disposition",
          "response-content-encoding",
          "response-content-language",
          "response-content-type",
          "response-expires");

  static boolean isPresigned(List<Uris.Parameter> query) {
    return Uris.has(query, "AWSAccessKeyId");
  }

  /** See {@link Signatures#verify(Message, List, String)}. */
  Seal verify(Message message, List<Uris.Parameter> query, String hostedBucket) throws S3Exception {
    String key;
    String signature;
    String date;
    if (isPresigned(query)) {
      if (Uris.has(query, "events") || query.contains(new Uris.Parameter("metadata", "true"))) {
        throw S3Error.ACCESS_DENIED.with( // The holder of a URL could append either.
            "version 2 does not sign events or metadata: presign the URL with version 4");
      }
      if (isListing(message, query, hostedBucket)) {
        throw S3Error.ACCESS_DENIED.with( // The holder could list the whole bucket.
            "version 2 does not sign the prefix of a listing: presign the URL with version 4");
      }
      key = single(query, "AWSAccessKeyId");
      signature = single(query, "Signature").replace(' ', '+');
      date = single(query, "Expires");
      if (!SECONDS.matcher(date).matches()) {
        throw S3Error.ACCESS_DENIED.with("Expires must be a time in seconds since 1970");
      }
      if (Instant.ofEpochSecond(Long.parseLong(date)).isBefore(now.get())) {
        throw S3Error.REQUEST_EXPIRED.with("the request has expired");
      }
    } else {
      String credential = message.header("authorization").substring("AWS ".length());
      int colon = credential.lastIndexOf(':');
      if (colon <= 0) {
        throw S3Error.INVALID_ARGUMENT.with("the authorization must be 'AWS KEY:SIGNATURE'");
      }
      key = credential.substring(0, colon);
      signature = credential.substring(colon + 1).strip();
      boolean amzDate = !message.values("x-amz-date").isEmpty();
      Signatures.requireRecent(
          parseDate(message.header(amzDate ? "x-amz-date" : "date")), now.get());
      date = amzDate ? "" : message.header("date");
    }
    String headers =
        canonicalHeaders(isPresigned(query) ? message.withQuery(query) : message, date);
    return seal(
        keys.require(key),
        signature,
        resources(message, query, hostedBucket).stream().map(headers::concat).toList());
  }

  private static boolean isListing(
      Message message, List<Uris.Parameter> query, String hostedBucket) {
    String path = (hostedBucket.isEmpty() ? "" : "/" + hostedBucket) + message.path();
    return message.method().equals("GET")
        && path.matches("/[^/]+/?")
        && query.stream()
            .map(Uris.Parameter::name)
            .filter(Operation.SUBRESOURCES::contains)
            .allMatch(name -> name.equals("versions") || name.equals("uploads"));
  }

  /** Verifies that the signature is that of one of the texts. */
  static Seal seal(KeyRing.Key known, String signature, List<String> texts) throws S3Exception {
    SecretKeySpec key = new SecretKeySpec(known.secret().getBytes(UTF_8), "HmacSHA1");
    for (String text : texts) {
      if (Seal.same(Base64.getEncoder().encodeToString(Seal.hmac(key, text)), signature)) {
        return new Seal(key, "", "", signature, known.user(), known.name());
      }
    }
    throw Signatures.mismatch();
  }

  private static String single(List<Uris.Parameter> query, String name) throws S3Exception {
    List<Uris.Parameter> found = query.stream().filter(p -> p.name().equals(name)).toList();
    if (found.size() != 1) {
      throw S3Error.ACCESS_DENIED.with(
          "a presigned URL needs each of AWSAccessKeyId, Expires and Signature once");
    }
    return found.getFirst().value();
  }

  static Instant parseDate(String date) throws S3Exception {
    try {
      String withoutWeekday = date.substring(date.indexOf(',') + 1).strip();
      Instant time =
          DateTimeFormatter.RFC_1123_DATE_TIME.parse(
              withoutWeekday.replace(" UTC", " GMT"), Instant::from);
      if (!time.isBefore(Instant.EPOCH)) {
        return time;
      }
    } catch (DateTimeParseException e) {
      // Reported below.
    }
    throw S3Error.ACCESS_DENIED.with("a signed request needs a valid Date or x-amz-date header");
  }

  private static String canonicalHeaders(Message message, String date) {
    StringBuilder text = new StringBuilder(message.method()).append('\n');
    text.append(joined(message, "content-md5")).append('\n');
    text.append(joined(message, "content-type")).append('\n');
    text.append(date).append('\n');
    for (String name : new TreeSet<>(message.headers().keySet())) {
      if (name.startsWith("x-amz-")) {
        text.append(name).append(':').append(joined(message, name)).append('\n');
      }
    }
    return text.toString();
  }

  private static String joined(Message message, String name) {
    return message.values(name).stream()
        .map(value -> Uris.text(value).strip())
        .collect(Collectors.joining(","));
  }

  /** Returns the spellings of the resource that clients sign. All have the same meaning. */
  private static List<String> resources(
      Message message, List<Uris.Parameter> query, String hostedBucket) throws S3Exception {
    List<String> signed = new ArrayList<>();
    for (Uris.Parameter p :
        query.stream().sorted(Comparator.comparing(Uris.Parameter::name)).toList()) {
      if (isSigned(p.name())) {
        requireUnambiguous(p);
        signed.add(p.value().isEmpty() ? p.name() : p.name() + "=" + p.value());
      }
    }
    String suffix = signed.isEmpty() ? "" : "?" + String.join("&", signed);
    String path = (hostedBucket.isEmpty() ? "" : "/" + hostedBucket) + message.path();
    boolean bareBucket = path.length() > 1 && path.indexOf('/', 1) < 0;
    return bareBucket ? List.of(path + suffix, path + "/" + suffix) : List.of(path + suffix);
  }

  private static boolean isSigned(String parameter) {
    return SIGNED_PARAMETERS.contains(parameter) || Operation.SUBRESOURCES.contains(parameter);
  }

  /** Values are signed decoded, so one could otherwise swallow the parameters that follow it. */
  private static void requireUnambiguous(Uris.Parameter parameter) throws S3Exception {
    String[] parts = parameter.value().split("&", -1);
    for (int i = 1; i < parts.length; i++) {
      if (isSigned(parts[i].split("=", 2)[0])) {
        throw Signatures.mismatch();
      }
    }
  }
}
