package io.sandstore.host.jvm;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** Reads a PEM file of CA certificates for an HTTPS client. */
public final class CaBundle {

  private CaBundle() {}

  /** Returns trust managers that trust only the CAs in the file. */
  public static TrustManager[] trustManagers(Path file) throws IOException {
    try {
      return trustManagers(Certificates.read(ServerCertificate.readable(file, "CA bundle")));
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot use the CA bundle " + file + ": " + e.getMessage(), e);
    }
  }

  static TrustManager[] trustManagers(List<X509Certificate> authorities)
      throws IOException, GeneralSecurityException {
    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    for (X509Certificate ca : authorities) {
      trusted.setCertificateEntry(Integer.toString(trusted.size()), ca);
    }
    TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
    factory.init(trusted);
    return factory.getTrustManagers();
  }
}
