package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.fuzz.Mutants;
import io.sandstore.s3.internal.auth.KeyRing;
import io.sandstore.s3.internal.auth.Signatures;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What a gateway reads before a signature has vouched for it; from the examples of AWS. */
class RequestMutantsTest {

  private static final String HOST = "examplebucket.s3.amazonaws.com";
  private static final String TIME = "20130524T000000Z";
  private static final String SCOPE = "20130524/us-east-1/s3/aws4_request";
  private static final String KEY = "AKIAIOSFODNN7EXAMPLE";
  private static final String SECRET = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
  private static final String PRESIGNED =
      String.join(
          "&",
          "X-Amz-Algorithm=AWS4-HMAC-SHA256",
          "X-Amz-Credential=" + Uris.encode(KEY + "/" + SCOPE, false),
          "X-Amz-Date=" + TIME,
          "X-Amz-Expires=86400",
          "X-Amz-SignedHeaders=host",
          "X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404");
  private static final Instant THEN = Instant.parse("2013-05-24T00:00:00Z");

  private final Signatures signatures =
      new Signatures(new KeyRing(Map.of(KEY, SECRET), Optional.empty()), () -> THEN);

  private Seal verify(String query, Map<String, String> headers) throws IOException {
    Map<String, List<String>> all = new HashMap<>();
    headers.forEach((name, value) -> all.put(name, List.of(value)));
    return signatures.verify(
        new Message("GET", "/test.txt", query, all), Uris.parameters(query), "");
  }

  @Test
  void anAuthorizationCountsAsItWasSigned() throws IOException {
    String signature = "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41";
    String signed = "host;range;x-amz-content-sha256;x-amz-date";
    String whole =
        "%s\nAWS4-HMAC-SHA256 Credential=%s/%s,SignedHeaders=%s,Signature=%s"
            .formatted(TIME, KEY, SCOPE, signed, signature);
    Mutants.feed(
        "authorization",
        whole,
        input -> {
          String[] lines = input.split("\n", 2);
          verify(
              "",
              Map.of(
                  "host",
                  HOST,
                  "range",
                  "bytes=0-9",
                  "x-amz-content-sha256",
                  Seal.EMPTY_HASH,
                  "x-amz-date",
                  lines[0],
                  "authorization",
                  lines[lines.length - 1]));
          assertThat(input).contains(TIME, KEY, SCOPE, signed, signature);
        });
  }

  @Test
  void aPresignedQueryCountsAsItWasSigned() throws IOException {
    Mutants.feed(
        "presigned",
        PRESIGNED,
        query -> {
          verify(query, Map.of("host", HOST));
          assertThat(Uris.parameters(query)).containsAll(Uris.parameters(PRESIGNED));
        });
  }

  @Test
  void aPathMeansTheSameWhenItIsEncodedAgain() throws IOException {
    Mutants.feed(
        "path",
        "/bucket/a+b%20c/../%C3%A4%2F%F0%9F%98%80",
        path -> {
          String meant = Uris.decode(path, false);
          assertThat(Uris.decode(Uris.encode(meant, true), false)).isEqualTo(meant);
        });
  }

  @Test
  void chunksGiveWhatWasSignedOrNothing() throws IOException {
    Seal seal = verify(PRESIGNED, Map.of("host", HOST));
    String chunk = "AWS4-HMAC-SHA256-PAYLOAD";
    String sum = "x-amz-checksum-crc32:NSRBwg==";
    String first = seal.next(chunk, seal.signature(), Seal.EMPTY_HASH, Seal.hash("abc"));
    String last = seal.next(chunk, first, Seal.EMPTY_HASH, Seal.EMPTY_HASH);
    String trailer = seal.next("AWS4-HMAC-SHA256-TRAILER", last, Seal.hash(sum + "\n"));
    String whole =
        String.join(
            "\r\n",
            "3;chunk-signature=" + first,
            "abc",
            "0;chunk-signature=" + last,
            sum,
            "x-amz-trailer-signature:" + trailer,
            "\r\n");
    Mutants.feed(
        "chunks",
        whole.getBytes(StandardCharsets.UTF_8),
        input -> {
          ChunkedBody body =
              new ChunkedBody(new ByteArrayInputStream(input), Optional.of(seal), true);
          assertThat(body.readNBytes(input.length + 1)).asString().isEqualTo("abc");
        });
  }

  @Test
  void aDocumentForWhichTheParserHasNoWordsIsRefused() {
    byte[] found = "<!DOCTYPE d [<\1ENTITY e 'f'>]><d/>".getBytes(StandardCharsets.UTF_8);
    assertThatThrownBy(() -> Xml.parse(found, "d", child -> {})).isInstanceOf(S3Exception.class);
  }

  @Test
  void aDocumentIsReadOrRefused() throws IOException {
    // What the comment has gets out of it in some.
    String whole =
        """
        \uFEFF<?xml version="1.0" encoding="UTF-8"?><!--<!DOCTYPE d [<!ENTITY e "f">]>-->
        <Delete xmlns="urn:s3"><Object a='b'><Key>ä&amp;&#x41;<![CDATA[&e;]]></Key></Object></Delete>
        """;
    Mutants.feed(
        "XML",
        whole.getBytes(StandardCharsets.UTF_8),
        input -> Xml.parse(input, "Delete", child -> {}));
  }
}
