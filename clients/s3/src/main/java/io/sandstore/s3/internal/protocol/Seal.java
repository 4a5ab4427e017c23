package io.sandstore.s3.internal.protocol;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.HexFormat;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * What a request was signed with, to check what follows its headers.
 *
 * @param time as in the request: 20130524T000000Z
 * @param scope date, region, service and end
 * @param signature of the headers
 * @param user whose key it is; empty: the gateway's own
 */
public record Seal(
    SecretKeySpec key, String time, String scope, String signature, String user, String accessKey) {

  /** Of nothing. */
  public static final String EMPTY_HASH =
      "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

  /** Stands in for the signature of an anonymous request. It must not authorize anything. */
  public static final Seal NONE = new Seal(key(new byte[1]), "", "", "", "-", "");

  public static SecretKeySpec keyOf(String secret, String scope) {
    SecretKeySpec key = key(("AWS4" + secret).getBytes(StandardCharsets.UTF_8));
    for (String part : scope.split("/", -1)) {
      key = key(hmac(key, part));
    }
    return key;
  }

  private static SecretKeySpec key(byte[] bytes) {
    return new SecretKeySpec(bytes, "HmacSHA256");
  }

  public static byte[] hmac(SecretKeySpec key, String text) {
    try {
      Mac mac = Mac.getInstance(key.getAlgorithm());
      mac.init(key);
      return mac.doFinal(text.getBytes(StandardCharsets.UTF_8));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e); // every JDK has it
    }
  }

  public static String hash(String text) {
    return hex(Sum.SHA256.of(text.getBytes(StandardCharsets.UTF_8)));
  }

  public static String hex(byte[] bytes) {
    return HexFormat.of().formatHex(bytes);
  }

  /** Signs what follows something that was signed. */
  String next(String algorithm, String before, String... hashes) {
    String text =
        String.join("\n", algorithm, time, scope, before) + "\n" + String.join("\n", hashes);
    return hex(hmac(key, text));
  }

  /** Takes the same time wherever they differ. */
  public static boolean same(String one, String other) {
    return MessageDigest.isEqual(
        one.getBytes(StandardCharsets.UTF_8), other.getBytes(StandardCharsets.UTF_8));
  }
}
