package io.sandstore.integration.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.Charset;
import java.security.MessageDigest;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** A signed request, byte by byte, to be spoiled: no client would send what tests want to. */
final class S3Raw {

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);

  final Map<String, String> headers = new TreeMap<>();
  private final int port;
  private final String method;
  private final String target;
  Instant time = Instant.now();
  String secret = S3Door.SECRET;
  byte[] body = {};

  /** Of headers, both ways. */
  Charset charset = UTF_8;

  S3Raw(int port, String method, String target) {
    this.port = port;
    this.method = method;
    this.target = target;
    headers.put("host", "127.0.0.1:" + port);
    headers.put("x-amz-content-sha256", "UNSIGNED-PAYLOAD");
  }

  S3Raw body(String text) {
    body = text.getBytes(UTF_8);
    headers.put("content-length", Integer.toString(body.length));
    return this;
  }

  S3Raw with(String name, String value) {
    headers.put(name, value);
    return this;
  }

  private static byte[] hmac(byte[] key, String text) throws Exception {
    Mac mac = Mac.getInstance("HmacSHA256");
    mac.init(new SecretKeySpec(key, "HmacSHA256"));
    return mac.doFinal(text.getBytes(UTF_8));
  }

  /** Up to the empty line. */
  String head() throws Exception {
    headers.put("x-amz-date", TIME.format(time));
    String date = TIME.format(time).substring(0, 8);
    String scope = date + "/us-east-1/s3/aws4_request";
    String signed = String.join(";", headers.keySet());
    StringBuilder lines = new StringBuilder();
    headers.forEach((name, value) -> lines.append(name).append(':').append(value).append('\n'));
    int question = target.indexOf('?');
    String path = question < 0 ? target : target.substring(0, question);
    String query = question < 0 ? "" : target.substring(question + 1);
    String canonical =
        String.join("\n", method, path, query, lines, signed, headers.get("x-amz-content-sha256"));
    MessageDigest sha = MessageDigest.getInstance("SHA-256");
    String hash = HexFormat.of().formatHex(sha.digest(canonical.getBytes(UTF_8)));
    byte[] key = ("AWS4" + secret).getBytes(UTF_8);
    for (String part : scope.split("/")) {
      key = hmac(key, part);
    }
    String text = String.join("\n", "AWS4-HMAC-SHA256", TIME.format(time), scope, hash);
    String signature = HexFormat.of().formatHex(hmac(key, text));
    return "%s %s HTTP/1.1\r\n%s\r\nauthorization: %s\r\n\r\n"
        .formatted(
            method,
            target,
            lines.toString().strip().replace("\n", "\r\n"),
            "AWS4-HMAC-SHA256 Credential=%s/%s,SignedHeaders=%s,Signature=%s"
                .formatted(S3Door.KEY, scope, signed, signature));
  }

  /** The answer's code, and that of the error if it is one: "400 BadDigest". */
  String send() throws Exception {
    String answer = answer();
    String code = answer.replaceFirst("(?s)^HTTP/1.1 ([0-9]+).*", "$1");
    return answer.contains("<Code>")
        ? code + " " + answer.replaceFirst("(?s).*<Code>(.*)</Code>.*", "$1")
        : code;
  }

  /** All of the answer, headers and body. */
  String answer() throws Exception {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      socket.setSoTimeout(20_000);
      String head = head().replaceFirst("\r\n\r\n$", "\r\nconnection: close\r\n\r\n");
      socket.getOutputStream().write(head.getBytes(charset));
      socket.getOutputStream().write(body);
      socket.shutdownOutput();
      return read(socket.getInputStream());
    }
  }

  private String read(InputStream in) throws IOException {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    try {
      in.transferTo(all);
    } catch (SocketTimeoutException e) {
      throw new AssertionError("no answer after " + all.toString(ISO_8859_1), e);
    }
    return all.toString(charset);
  }
}
