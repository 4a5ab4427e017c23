package io.sandstore.s3.internal.protocol;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Percent-encoding, as S3 signs and writes it. */
public final class Uris {

  private static final HexFormat HEX = HexFormat.of().withUpperCase();

  /** A name and its value, decoded. */
  public record Parameter(String name, String value) {}

  private Uris() {}

  /** Returns true if the text is its own encoding. */
  public static boolean isPlain(String text, boolean slash) {
    for (int i = 0; i < text.length(); i++) {
      if (!isPlain(text.charAt(i), slash)) {
        return false;
      }
    }
    return true;
  }

  private static boolean isPlain(char c, boolean slash) {
    return (c >= 'a' && c <= 'z')
        || (c >= 'A' && c <= 'Z')
        || (c >= '0' && c <= '9')
        || c == '-'
        || c == '_'
        || c == '.'
        || c == '~'
        || (slash && c == '/');
  }

  public static boolean has(List<Parameter> query, String name) {
    for (Parameter parameter : query) {
      if (parameter.name.equals(name)) {
        return true;
      }
    }
    return false;
  }

  /**
   * @param slash slashes stay as they are
   */
  public static String encode(String text, boolean slash) {
    if (isPlain(text, slash)) {
      return text;
    }
    StringBuilder encoded = new StringBuilder(text.length() + 16);
    for (byte b : text.getBytes(UTF_8)) {
      char c = (char) (b & 0xFF);
      if (isPlain(c, slash)) {
        encoded.append(c);
      } else {
        encoded.append('%').append(HEX.toHexDigits(b));
      }
    }
    return encoded.toString();
  }

  /**
   * @throws S3Exception InvalidURI for what is no encoding or no UTF-8
   */
  public static String decode(String text, boolean plusIsSpace) throws S3Exception {
    if (isPlain(text, true)) {
      return text;
    }
    // One character per byte: decoding as UTF-8 would replace invalid bytes instead of failing.
    String raw = new String(text.getBytes(UTF_8), ISO_8859_1);
    try {
      String decoded = URLDecoder.decode(plusIsSpace ? raw : raw.replace("+", "%2B"), ISO_8859_1);
      return utf8(decoded.getBytes(ISO_8859_1))
          .orElseThrow(() -> S3Error.INVALID_URI.with("the URI is not valid UTF-8"));
    } catch (IllegalArgumentException e) {
      throw S3Error.INVALID_URI.with("the URI has invalid percent-encoding");
    }
  }

  /**
   * The value of a header as its sender means it: some send UTF-8, others ISO 8859-1, and both sign
   * the text. The server reads each byte as a character.
   */
  public static String text(String header) {
    int ascii = 0;
    while (ascii < header.length() && header.charAt(ascii) < 0x80) {
      ascii++;
    }
    return ascii == header.length() ? header : utf8(header.getBytes(ISO_8859_1)).orElse(header);
  }

  /** Returns the value of a header that carries a text as UTF-8, one character per byte. */
  public static String asHeader(String text) {
    return new String(text.getBytes(UTF_8), ISO_8859_1);
  }

  private static Optional<String> utf8(byte[] bytes) {
    try {
      return Optional.of(UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString());
    } catch (CharacterCodingException e) {
      return Optional.empty();
    }
  }

  /** Returns the last value of each parameter. */
  public static Map<String, String> byName(List<Parameter> query) {
    Map<String, String> values = new LinkedHashMap<>();
    query.forEach(parameter -> values.put(parameter.name, parameter.value));
    return values;
  }

  /** What stands behind the question mark. */
  public static List<Parameter> parameters(String query) throws S3Exception {
    List<Parameter> all = new ArrayList<>();
    for (String part : query.split("&", -1)) {
      if (!part.isEmpty()) {
        int equals = part.indexOf('=');
        String name = equals < 0 ? part : part.substring(0, equals);
        String value = equals < 0 ? "" : part.substring(equals + 1);
        all.add(new Parameter(decode(name, true), decode(value, true)));
      }
    }
    return all;
  }

  /** Returns the continuation token for a key. */
  public static String toToken(String key) {
    return Base64.getUrlEncoder().encodeToString(key.getBytes(UTF_8));
  }

  public static String fromToken(String token) throws S3Exception {
    try {
      return new String(Base64.getUrlDecoder().decode(token), UTF_8);
    } catch (IllegalArgumentException e) {
      throw S3Error.INVALID_ARGUMENT.with("invalid continuation token: restart the listing");
    }
  }
}
