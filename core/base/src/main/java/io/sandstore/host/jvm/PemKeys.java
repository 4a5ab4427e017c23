package io.sandstore.host.jvm;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.PublicKey;
import java.util.Arrays;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads unencrypted private keys in the PEM formats PKCS #8, PKCS #1 (RSA) and SEC 1 (EC). */
final class PemKeys {

  private static final Pattern KEY =
      Pattern.compile(
          "-----BEGIN (RSA |EC |)PRIVATE KEY-----([A-Za-z0-9+/=\\s]+)-----END \\1PRIVATE KEY-----");

  private static final int OCTET_STRING = 0x04;
  private static final int SEQUENCE = 0x30;
  private static final int LONG_LENGTH = 0x80;
  private static final byte[] VERSION_0 = {2, 1, 0};

  private PemKeys() {}

  /**
   * Returns the key in PKCS #8.
   *
   * @param certified the certificate's key, which names the algorithm for the other two formats
   * @throws IllegalArgumentException if the Base64 is malformed
   */
  static byte[] read(Path file, PublicKey certified) throws IOException {
    String text = new String(Certificates.bytes(file), StandardCharsets.ISO_8859_1);
    Matcher pem = KEY.matcher(text);
    if (!pem.find()) {
      throw new IOException(
          text.contains("ENCRYPTED")
              ? file + " is encrypted: remove its passphrase with 'openssl pkey'"
              : file + " contains no complete PEM private key");
    }
    byte[] key = Base64.getMimeDecoder().decode(pem.group(2));
    return pem.group(1).isEmpty()
        ? key
        : der(SEQUENCE, VERSION_0, algorithm(certified), der(OCTET_STRING, key));
  }

  /** Returns the first element of the SubjectPublicKeyInfo. For RSA and EC its length is short. */
  private static byte[] algorithm(PublicKey key) {
    byte[] info = key.getEncoded();
    int start = 2 + ((info[1] & LONG_LENGTH) == 0 ? 0 : info[1] & (LONG_LENGTH - 1));
    return Arrays.copyOfRange(info, start, start + 2 + info[start + 1]);
  }

  private static byte[] der(int tag, byte[]... parts) {
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    int lengthBytes = Math.ceilDiv(BigInteger.valueOf(length).bitLength(), Byte.SIZE);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(tag);
    if (length < LONG_LENGTH) {
      out.write(length);
    } else {
      out.write(LONG_LENGTH | lengthBytes);
      for (int i = lengthBytes - 1; i >= 0; i--) {
        out.write(length >> (i * Byte.SIZE));
      }
    }
    Arrays.stream(parts).forEach(out::writeBytes);
    return out.toByteArray();
  }
}
