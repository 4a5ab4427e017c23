package io.sandstore.host.jvm;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** Reads a PEM file of CA certificates for an HTTPS client. */
public final class CaBundle {

  private CaBundle() {}

  /** Returns trust managers that trust only the CAs in the file. */
  public static TrustManager[] trustManagers(Path file) throws IOException {
    try {
      KeyStore trusted = KeyStore.getInstance("PKCS12");
      trusted.load(null, null);
      for (X509Certificate ca : Certificates.read(ServerCertificate.readable(file, "CA bundle"))) {
        trusted.setCertificateEntry(Integer.toString(trusted.size()), ca);
      }
      TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
      factory.init(trusted);
      return factory.getTrustManagers();
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot use the CA bundle " + file + ": " + e.getMessage(), e);
    }
  }
}
