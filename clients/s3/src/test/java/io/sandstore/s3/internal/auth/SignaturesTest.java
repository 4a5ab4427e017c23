package io.sandstore.s3.internal.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.s3.internal.protocol.Body;
import io.sandstore.s3.internal.protocol.ChunkedBody;
import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Seal;
import io.sandstore.s3.internal.protocol.Uris;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The examples of AWS's documentation, and what differs from them in one thing. */
class SignaturesTest {

  private static final String EMPTY = Seal.EMPTY_HASH;
  private static final Instant THEN = Instant.parse("2013-05-24T00:00:00Z");
  private static final String CREDENTIAL =
      "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request";
  private static final String STREAMING = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD";
  private static final String SEED =
      "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9";

  private static Signatures at(Instant now) throws IOException {
    String line = "AKIAIOSFODNN7EXAMPLE wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
    return new Signatures(
        new KeyRing(KeyFile.parse(List.of(line), "test"), Optional.empty()), () -> now);
  }

  static Map<String, List<String>> headers(Map<String, String> all) {
    return all.keySet().stream()
        .collect(Collectors.toMap(name -> name, name -> List.of(all.get(name))));
  }

  private static Seal verifyAt(Instant now, Message message) throws IOException {
    return at(now).verify(message, Uris.parameters(message.query()), "");
  }

  private static Map<String, String> get() {
    Map<String, String> headers = new TreeMap<>();
    headers.put("host", "examplebucket.s3.amazonaws.com");
    headers.put("range", "bytes=0-9");
    headers.put("x-amz-content-sha256", EMPTY);
    headers.put("x-amz-date", "20130524T000000Z");
    headers.put(
        "authorization",
        "AWS4-HMAC-SHA256 Credential="
            + CREDENTIAL
            + ",SignedHeaders=host;range;x-amz-content-sha256;x-amz-date,"
            + "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
    return headers;
  }

  private static S3Error refusal(Message message, Instant now) throws IOException {
    try {
      verifyAt(now, message);
      throw new AssertionError("taken: " + message);
    } catch (S3Exception e) {
      return e.error();
    }
  }

  @Test
  void aRequestThatIsSignedInAHeaderIsTakenWithinAQuarterOfAnHour() throws Exception {
    Message message = new Message("GET", "/test.txt", "", headers(get()));
    verifyAt(THEN, message);
    verifyAt(THEN.plusSeconds(900), message);
    assertThat(refusal(message, THEN.plusSeconds(901))).isEqualTo(S3Error.TIME_TOO_SKEWED);
    assertThat(refusal(message, THEN.minusSeconds(901))).isEqualTo(S3Error.TIME_TOO_SKEWED);
  }

  @Test
  void dateHeaderGivesTheTimeWithoutXAmzDate() throws Exception {
    String date = "Fri, 24 May 2013 00:00:00 -0000";
    String signed = "date;x-amz-content-sha256";
    String scope = CREDENTIAL.substring(CREDENTIAL.indexOf('/') + 1);
    String canonical =
        "GET\n/a\n\ndate:%s\nx-amz-content-sha256:%s\n\n%s\n%s"
            .formatted(date, EMPTY, signed, EMPTY);
    String text = "AWS4-HMAC-SHA256\n20130524T000000Z\n" + scope + "\n" + Seal.hash(canonical);
    String signature =
        Seal.hex(Seal.hmac(Seal.keyOf("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", scope), text));
    String authorization =
        "AWS4-HMAC-SHA256 Credential=%s,SignedHeaders=%s,Signature=%s"
            .formatted(CREDENTIAL, signed, signature);
    Map<String, List<String>> headers =
        headers(
            Map.of("date", date, "x-amz-content-sha256", EMPTY, "authorization", authorization));
    Message message = new Message("GET", "/a", "", headers);
    assertThat(verifyAt(THEN, message).signature()).isEqualTo(signature);
    assertThat(refusal(message, THEN.plusSeconds(901))).isEqualTo(S3Error.TIME_TOO_SKEWED);
  }

  /** Returns a GET whose signature covers another path and query than it may have. */
  private static Message signed(String sent, String signed) {
    String scope = CREDENTIAL.substring(CREDENTIAL.indexOf('/') + 1);
    String names = "x-amz-content-sha256;x-amz-date";
    String time = "20130524T000000Z";
    String canonical =
        "GET\n%s\nx-amz-content-sha256:%s\nx-amz-date:%s\n\n%s\n%s"
            .formatted(signed.replace('?', '\n'), EMPTY, time, names, EMPTY);
    String text = String.join("\n", "AWS4-HMAC-SHA256", time, scope, Seal.hash(canonical));
    String signature =
        Seal.hex(Seal.hmac(Seal.keyOf("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", scope), text));
    String authorization =
        "AWS4-HMAC-SHA256 Credential=%s,SignedHeaders=%s,Signature=%s"
            .formatted(CREDENTIAL, names, signature);
    String[] target = sent.split("\\?", -1);
    Map<String, String> all =
        Map.of("x-amz-date", time, "x-amz-content-sha256", EMPTY, "authorization", authorization);
    return new Message("GET", target[0], target[1], headers(all));
  }

  @ParameterizedTest
  @CsvSource({
    "/b/a%2Fc?, /b/a%2Fc?",
    "/b/a%2fc?, /b/a/c?",
    "/b/a=(1)+%7e?, /b/a%3D%281%29%2B~?",
    "/b/a=(1)+%7e?, /b/a=(1)+%7e?",
    "/b?e=2&e=1, /b?e=1&e=2",
    "/b?p=a+b&e=2&e=1, /b?e=2&e=1&p=a%20b",
    "/b?p=a/b&acl, /b?acl=&p=a/b",
    "/b?p=a/b&acl, /b?p=a/b&acl"
  })
  void anySpellingOfTheSameRequestIsAccepted(String sent, String signed) throws Exception {
    assertThat(verifyAt(THEN, signed(sent, signed)).accessKey()).isEqualTo("AKIAIOSFODNN7EXAMPLE");
  }

  @ParameterizedTest
  @CsvSource({
    "/b/a%252Fc?, /b/a%2Fc?",
    "/b/a%2Fc?, /b/a%252Fc?",
    "/b/a+c?, /b/a%20c?",
    "/b/a//c?, /b/a/c?",
    "/b/x/../c?, /b/c?",
    "/b?p=a+b, /b?p=a%2Bb",
    "/b?p=a%26q%3Db, /b?p=a&q=b",
    "/b?e=1, /b?e=1&e=2"
  })
  void spellingOfAnotherRequestIsRejected(String sent, String signed) throws Exception {
    assertThat(refusal(signed(sent, signed), THEN)).isEqualTo(S3Error.SIGNATURE_DOES_NOT_MATCH);
  }

  @Test
  void whateverIsOtherThanItWasSignedIsRefused() throws Exception {
    Map<String, List<String>> good = headers(get());
    assertThat(refusal(new Message("PUT", "/test.txt", "", good), THEN))
        .isEqualTo(S3Error.SIGNATURE_DOES_NOT_MATCH);
    assertThat(refusal(new Message("GET", "/test.txu", "", good), THEN))
        .isEqualTo(S3Error.SIGNATURE_DOES_NOT_MATCH);
    assertThat(refusal(new Message("GET", "/test.txt", "a=b", good), THEN))
        .isEqualTo(S3Error.SIGNATURE_DOES_NOT_MATCH);
    for (String changed : List.of("host", "range", "x-amz-content-sha256")) {
      Map<String, String> headers = get();
      headers.merge(changed, "0", String::concat);
      assertThat(refusal(new Message("GET", "/test.txt", "", headers(headers)), THEN))
          .isEqualTo(S3Error.SIGNATURE_DOES_NOT_MATCH);
    }
    Map<String, String> more = get();
    more.put("x-amz-copy-source", "/other/key");
    assertThat(refusal(new Message("GET", "/test.txt", "", headers(more)), THEN))
        .isEqualTo(S3Error.ACCESS_DENIED);
    Map<String, String> stranger = get();
    stranger.put("authorization", stranger.get("authorization").replace("AKIA", "BKIA"));
    assertThat(refusal(new Message("GET", "/test.txt", "", headers(stranger)), THEN))
        .isEqualTo(S3Error.INVALID_ACCESS_KEY);
    assertThat(refusal(new Message("GET", "/test.txt", "", headers(Map.of())), THEN))
        .isEqualTo(S3Error.ACCESS_DENIED);
  }

  @Test
  void aPresignedRequestIsTakenUntilItExpires() throws Exception {
    String query =
        "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential="
            + CREDENTIAL.replace("/", "%2F")
            + "&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host"
            + "&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404";
    Map<String, List<String>> host = headers(Map.of("host", "examplebucket.s3.amazonaws.com"));
    Message message = new Message("GET", "/test.txt", query, host);
    verifyAt(THEN.plusSeconds(86400), message);
    assertThat(refusal(message, THEN.plusSeconds(86401))).isEqualTo(S3Error.REQUEST_EXPIRED);
    Message longer = new Message("GET", "/test.txt", query.replace("=86400", "=86401"), host);
    assertThat(refusal(longer, THEN)).isEqualTo(S3Error.SIGNATURE_DOES_NOT_MATCH);
  }

  /** The example of a body in three chunks. */
  private static byte[] chunks(char letter) {
    String first =
        "10000;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648\r\n";
    String second =
        "400;chunk-signature=0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497\r\n";
    String last =
        "0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9\r\n\r\n";
    return (first + "a".repeat(65536) + "\r\n" + second + letter + "a".repeat(1023) + "\r\n" + last)
        .getBytes(StandardCharsets.UTF_8);
  }

  private static Seal seal() throws IOException {
    Map<String, String> headers = new TreeMap<>();
    headers.put("host", "s3.amazonaws.com");
    headers.put("x-amz-date", "20130524T000000Z");
    headers.put("x-amz-storage-class", "REDUCED_REDUNDANCY");
    headers.put("content-encoding", "aws-chunked");
    headers.put("x-amz-decoded-content-length", "66560");
    headers.put("content-length", "66824");
    headers.put("x-amz-content-sha256", STREAMING);
    List<String> signed = new ArrayList<>(headers.keySet());
    headers.put(
        "authorization",
        "AWS4-HMAC-SHA256 Credential=%s,SignedHeaders=%s,Signature=%s"
            .formatted(CREDENTIAL, String.join(";", signed), SEED));
    return verifyAt(
        THEN, new Message("PUT", "/examplebucket/chunkObject.txt", "", headers(headers)));
  }

  @Test
  void chunksAreTakenAsTheyWereSigned() throws Exception {
    ChunkedBody good =
        new ChunkedBody(new ByteArrayInputStream(chunks('a')), Optional.of(seal()), false);
    assertThat(good.readAllBytes()).hasSize(66560).containsOnly('a');
    ChunkedBody forged =
        new ChunkedBody(new ByteArrayInputStream(chunks('b')), Optional.of(seal()), false);
    assertThatThrownBy(forged::readAllBytes).hasMessageContaining("chunk signature");
    byte[] cut = java.util.Arrays.copyOf(chunks('a'), 66000);
    ChunkedBody shorter =
        new ChunkedBody(new ByteArrayInputStream(cut), Optional.of(seal()), false);
    assertThatThrownBy(shorter::readAllBytes).hasMessageContaining("is truncated");
  }

  @Test
  void trailersAreReadAfterUnsignedChunks() throws Exception {
    String body = "3\r\nabc\r\n0\r\nx-amz-checksum-crc32:NSRBwg==\r\n\r\n";
    ChunkedBody chunked =
        new ChunkedBody(
            new ByteArrayInputStream(body.getBytes(StandardCharsets.UTF_8)),
            Optional.empty(),
            true);
    assertThat(chunked.readAllBytes()).asString().isEqualTo("abc");
    assertThat(chunked.trailers()).containsEntry("x-amz-checksum-crc32", "NSRBwg==");
  }

  @Test
  void nothingTakesMemoryByBeingSaidAgainAndAgain() throws Exception {
    Map<String, String> twice = get();
    twice.put("authorization", twice.get("authorization").replace("range;", "range;Range;"));
    assertThat(refusal(new Message("GET", "/test.txt", "", headers(twice)), THEN))
        .isEqualTo(S3Error.AUTHORIZATION_MALFORMED);
    ChunkedBody body =
        new ChunkedBody(
            stream("0\r\n" + "abcdefghijklmnopq".replaceAll(".", "$0:b\r\n")),
            Optional.empty(),
            true);
    assertThatThrownBy(body::readAllBytes).hasMessageContaining("after the last chunk");
  }

  @Test
  void aBodyWithoutTheSumThatItAnnouncedIsRefused() throws Exception {
    Map<String, String> headers =
        Map.of(
            "x-amz-content-sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
            "x-amz-decoded-content-length", "3",
            "x-amz-trailer", "x-amz-checksum-crc32");
    Message message = new Message("PUT", "/b/k", "", headers(headers));
    String whole = "3\r\nabc\r\n0\r\nx-amz-checksum-crc32:NSRBwg==\r\n\r\n";
    Body good = new Body(message, seal(), stream(whole));
    assertThat(good.readAll(3)).asString().isEqualTo("abc");
    Body cut = new Body(message, seal(), stream(whole.substring(0, 11)));
    assertThatThrownBy(() -> cut.readAll(3)).hasMessageContaining("missing from the trailer");
  }

  private static ByteArrayInputStream stream(String text) {
    return new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8));
  }
}
