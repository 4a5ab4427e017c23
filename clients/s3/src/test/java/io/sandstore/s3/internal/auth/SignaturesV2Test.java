package io.sandstore.s3.internal.auth;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.Operation;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Uris;
import java.io.IOException;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;

/** The signatures are those of the examples in AWS's documentation. */
class SignaturesV2Test {

  private static final Instant THEN = Instant.parse("2007-03-27T19:36:42Z");
  private static final Instant EXPIRY = Instant.ofEpochSecond(1175139620);
  private static final String PATH = "/johnsmith/photos/puppy.jpg";
  private static final String QUERY =
      "AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Expires=1175139620"
          + "&Signature=NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D";

  /** Returns "ok" or the error code. */
  private static String verify(
      Instant now,
      String method,
      String hostedBucket,
      String path,
      String query,
      Map<String, String> headers)
      throws IOException {
    String line = "AKIAIOSFODNN7EXAMPLE wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
    Signatures signatures =
        new Signatures(
            new KeyRing(KeyFile.parse(List.of(line), "test"), Optional.empty()), () -> now);
    try {
      signatures.verify(
          new Message(method, path, query, SignaturesTest.headers(headers)),
          Uris.parameters(query),
          hostedBucket);
      return "ok";
    } catch (S3Exception e) {
      return e.error().code;
    }
  }

  private static String get(String query) throws IOException {
    return verify(THEN, "GET", "", PATH, query, Map.of());
  }

  @Test
  void presignedUrlWorksInBothAddressingStylesUntilItExpires() throws Exception {
    assertThat(verify(EXPIRY, "GET", "", PATH, QUERY, Map.of())).isEqualTo("ok");
    assertThat(verify(EXPIRY, "GET", "johnsmith", "/photos/puppy.jpg", QUERY, Map.of()))
        .isEqualTo("ok");
    assertThat(verify(EXPIRY.plusSeconds(1), "GET", "", PATH, QUERY, Map.of()))
        .isEqualTo("AccessDenied");
  }

  @Test
  void presignedUrlCannotBeUsedForAnotherRequest() throws Exception {
    String mismatch = "SignatureDoesNotMatch";
    assertThat(verify(THEN, "DELETE", "", PATH, QUERY, Map.of())).isEqualTo(mismatch);
    assertThat(verify(THEN, "GET", "", PATH + "2", QUERY, Map.of())).isEqualTo(mismatch);
    assertThat(verify(THEN, "GET", "other", "/photos/puppy.jpg", QUERY, Map.of()))
        .isEqualTo(mismatch);
    assertThat(verify(THEN, "GET", "", PATH, QUERY, Map.of("x-amz-copy-source", "/a/b")))
        .isEqualTo(mismatch);
    assertThat(get(QUERY.replace("620", "621"))).isEqualTo(mismatch);
    assertThat(get(QUERY + "&Expires=9999999999")).isEqualTo("AccessDenied");
    assertThat(get(QUERY + "&response-content-type=text/html")).isEqualTo(mismatch);
    assertThat(get(QUERY + "&X-Amz-Acl=public-read")).isEqualTo(mismatch);
    for (String subresource : Operation.SUBRESOURCES) {
      assertThat(get(QUERY + "&" + subresource)).as(subresource).isEqualTo(mismatch);
    }
  }

  @Test
  void presignedListingIsRejectedBecauseItsPrefixIsNotSigned() throws Exception {
    assertThat(verify(THEN, "GET", "", "/johnsmith", QUERY, Map.of())).isEqualTo("AccessDenied");
    assertThat(verify(THEN, "GET", "johnsmith", "/", QUERY + "&versions", Map.of()))
        .isEqualTo("AccessDenied");
  }

  @Test
  void signedParameterCannotBeHiddenInTheValueBeforeIt() throws Exception {
    String both = "response-cache-control=no-cache&response-content-disposition=attachment";
    Mac mac = Mac.getInstance("HmacSHA1");
    mac.init(
        new SecretKeySpec("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY".getBytes(UTF_8), "HmacSHA1"));
    byte[] signature = mac.doFinal(("GET\n\n\n1175139620\n" + PATH + "?" + both).getBytes(UTF_8));
    String signed =
        QUERY.substring(0, QUERY.lastIndexOf('=') + 1)
            + Uris.encode(Base64.getEncoder().encodeToString(signature), false);
    assertThat(get(signed + "&" + both)).isEqualTo("ok");
    assertThat(get(signed + "&" + both.replace("&", "%26"))).isEqualTo("SignatureDoesNotMatch");
  }

  @Test
  void authorizationHeaderWorksWithinTheClockSkew() throws Exception {
    Map<String, String> headers = new HashMap<>();
    headers.put("date", "Tue, 27 Mar 2007 19:36:42 +0000");
    headers.put("authorization", "AWS AKIAIOSFODNN7EXAMPLE:bWq2s1WEIj+Ydj0vQ697zp+IXMU=");
    assertThat(verify(THEN.plusSeconds(900), "GET", "", PATH, "", headers)).isEqualTo("ok");
    assertThat(verify(THEN.plusSeconds(901), "GET", "", PATH, "", headers))
        .isEqualTo("RequestTimeTooSkewed");
    headers.put("date", "Mon, 27 Mar 2007 10:00:00 GMT"); // The weekday is ignored.
    assertThat(verify(THEN, "GET", "", PATH, "", headers)).isEqualTo("RequestTimeTooSkewed");
    headers.put("date", "yesterday");
    assertThat(verify(THEN, "GET", "", PATH, "", headers)).isEqualTo("AccessDenied");
    headers.put("authorization", "AWS AKIAIOSFODNN7EXAMPLE");
    assertThat(verify(THEN, "GET", "", PATH, "", headers)).isEqualTo("InvalidArgument");
  }
}
