package io.sandstore.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;

/**
 * Keeps other sites and other local users out. The token travels in a header and never in a cookie,
 * because browsers send cookies to every port of a host. Thread-safe.
 */
final class Guard {
  private static final SecureRandom RANDOM = new SecureRandom();
  private static final int SECRET_BYTES = 32;

  private final String token = newSecret();

  static String newSecret() {
    byte[] bytes = new byte[SECRET_BYTES];
    RANDOM.nextBytes(bytes);
    return HexFormat.of().formatHex(bytes);
  }

  String token() {
    return token;
  }

  /** Rejects a site whose own name resolves to loopback (DNS rebinding). */
  static boolean isOwnHost(String host, int port) {
    return host.equals("127.0.0.1:" + port) || host.equals("localhost:" + port);
  }

  /** Browsers send no Origin when they navigate, or with a GET of the page's own origin. */
  static boolean isOwnOrigin(List<String> origins, String host) {
    return origins.stream().allMatch(("http://" + host)::equals);
  }

  boolean hasToken(String authorization) {
    return MessageDigest.isEqual(
        ("Bearer " + token).getBytes(UTF_8), authorization.getBytes(UTF_8));
  }
}
