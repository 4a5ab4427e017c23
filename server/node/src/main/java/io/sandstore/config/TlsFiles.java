package io.sandstore.config;

import java.util.Map;
import org.jspecify.annotations.NullMarked;

/**
 * The keys and certificates that a node reads from outside its directory of certificates.
 *
 * @param keyFile this node's private key; empty: it is in that directory
 * @param httpCert certificate file or directory of the HTTP port; empty: it serves plain HTTP
 * @param httpKey its private key; empty: it is next to the certificate
 */
@NullMarked
public record TlsFiles(String keyFile, String httpCert, String httpKey) {

  public TlsFiles {
    if (httpCert.isEmpty() && !httpKey.isEmpty()) {
      throw new IllegalArgumentException(
          "SANDSTORE_HTTP_KEY needs SANDSTORE_HTTP_CERT: set both for HTTPS, or neither");
    }
  }

  /** Reads the settings from which a {@link NodeConfig} is read. */
  public static TlsFiles of(Map<String, String> environment) {
    return new TlsFiles(
        environment.getOrDefault("SANDSTORE_KEY_FILE", "").strip(),
        environment.getOrDefault("SANDSTORE_HTTP_CERT", "").strip(),
        environment.getOrDefault("SANDSTORE_HTTP_KEY", "").strip());
  }
}
