package io.sandstore.kubernetes;

import io.sandstore.host.Subject;
import io.sandstore.host.jvm.CaBundle;
import io.sandstore.host.jvm.Certificates;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import javax.net.ssl.X509TrustManager;

/** Finds the reasons why pods could not work with the certificates of a user's own Secrets. */
public final class SecretCheck {

  private final Path directory;
  private final List<TlsSecret> secrets;
  private final Set<String> clusters = new TreeSet<>();

  private SecretCheck(Path directory, int nodes) {
    this.directory = directory;
    this.secrets = TlsSecret.all(nodes);
  }

  /**
   * Returns one line for each problem.
   *
   * @param directory has a subdirectory for each Secret, with a file for each of its keys
   */
  public static List<String> problems(Path directory, int nodes) {
    SecretCheck check = new SecretCheck(directory, nodes);
    List<String> problems = new ArrayList<>();
    for (TlsSecret secret : check.secrets) {
      try {
        check.verify(secret);
      } catch (IOException | GeneralSecurityException e) {
        String reason = String.valueOf(e.getMessage()).replace(directory + "/", "");
        problems.add("Secret %s: %s".formatted(secret.name(), reason));
      }
    }
    if (check.clusters.size() > 1) {
      problems.add("the certificates name different clusters: " + check.clusters);
    }
    return problems;
  }

  private void verify(TlsSecret secret) throws IOException, GeneralSecurityException {
    Path own = directory.resolve(secret.name());
    if (!Files.isDirectory(own)) {
      throw new IOException("it does not exist");
    }
    for (String key : List.of("tls.crt", "tls.key", "ca.crt")) {
      if (!Files.exists(own.resolve(key)) || Files.size(own.resolve(key)) == 0) {
        throw new IOException("the key " + key + " is missing");
      }
    }
    List<X509Certificate> chain = Certificates.readWithKey(own);
    X509Certificate certificate = chain.getFirst();
    try {
      certificate.checkValidity();
    } catch (CertificateException e) {
      throw new IOException(
          "the certificate is valid only from %s to %s"
              .formatted(
                  certificate.getNotBefore().toInstant(), certificate.getNotAfter().toInstant()),
          e);
    }
    if (secret.authority().equals(TlsSecret.STORE)) {
      verifyIdentity(secret, certificate);
    } else {
      verifyEtcdNames(secret, certificate);
    }
    verifyTrust(secret, chain, secret);
    for (TlsSecret peer : secrets) {
      Path trusted = directory.resolve(peer.name()).resolve("ca.crt");
      if (peer.authority().equals(secret.authority())
          && Files.exists(trusted)
          && Files.size(trusted) > 0) {
        verifyTrust(secret, chain, peer);
      }
    }
  }

  private void verifyIdentity(TlsSecret secret, X509Certificate certificate) throws IOException {
    boolean node = secret.role() == Subject.Role.NODE;
    Optional<Subject> named =
        Certificates.named(certificate)
            .filter(
                subject ->
                    node ? subject.isNode(secret.holder()) : subject.role() == secret.role());
    if (named.isEmpty()) {
      String uri = new Subject("cluster", secret.role(), secret.holder()).uri();
      throw new IOException("the certificate needs exactly one URI, like " + uri);
    }
    clusters.add(named.get().cluster());
  }

  private static void verifyEtcdNames(TlsSecret secret, X509Certificate certificate)
      throws IOException, CertificateException {
    String name = certificate.getSubjectX500Principal().getName();
    if (!List.of(name.split(",")).contains("CN=" + secret.holder())) {
      throw new IOException("the certificate's subject must have CN=" + secret.holder());
    }
    if (!secret.equals(TlsSecret.ETCD_ROOT)) {
      return;
    }
    List<String> hosts =
        Optional.ofNullable(certificate.getSubjectAlternativeNames()).orElse(List.of()).stream()
            .map(entry -> String.valueOf(entry.get(1)))
            .toList();
    if (!hosts.containsAll(List.of("localhost", "etcd-cluster"))) {
      throw new IOException("the certificate must name the hosts localhost and etcd-cluster");
    }
  }

  private void verifyTrust(TlsSecret secret, List<X509Certificate> chain, TlsSecret peer)
      throws IOException {
    Path authorities = directory.resolve(peer.name()).resolve("ca.crt");
    X509TrustManager trust = (X509TrustManager) CaBundle.trustManagers(authorities)[0];
    X509Certificate[] presented = chain.toArray(X509Certificate[]::new);
    try {
      trust.checkClientTrusted(presented, "UNKNOWN");
      if (secret.role() == Subject.Role.NODE || secret.equals(TlsSecret.ETCD_ROOT)) {
        trust.checkServerTrusted(presented, "UNKNOWN");
      }
    } catch (CertificateException e) {
      throw new IOException(
          "the certificate is not valid for client and server use under the ca.crt of "
              + peer.name(),
          e);
    }
  }
}
