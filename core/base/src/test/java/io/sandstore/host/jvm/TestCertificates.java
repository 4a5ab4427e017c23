package io.sandstore.host.jvm;

import java.net.URI;
import java.net.URL;
import java.nio.file.Path;
import java.security.Security;
import java.util.Locale;

/** Certificates of all sorts, which {@code certificates/make.sh} made once. */
public enum TestCertificates {
  NODE_1,
  NODE_2,
  /** A client. */
  ANN,
  ENDED,
  EARLY,
  /** Calls itself node-1, signed by another authority. */
  STRANGER,
  /** ANN, signed by the authority of STRANGER. */
  ANN_NEXT,
  /** Calls itself node-1 of another cluster, signed by the same authority. */
  FOREIGN,
  /** Signed by the same authority for something else. */
  NOBODY,
  /** A node with a key of RSA, 4,096 bits, and an authority of its own. */
  RSA,
  /** Likewise with a key of Ed25519. */
  EDWARDS;

  static {
    // The JDK renews keys after 1 MiB instead of 128 GiB, if nobody spoke TLS in this process
    // before.
    Security.setProperty("jdk.tls.keyLimits", "AES/GCM/NoPadding KeyUpdate 2^20");
  }

  /** Where its files are. */
  public Path directory() {
    String name = name().toLowerCase(Locale.ROOT).replace('_', '-');
    URL file = TestCertificates.class.getResource("/certificates/" + name + "/cert.pem");
    return Path.of(URI.create(String.valueOf(file))).resolveSibling("");
  }
}
