package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(120)
class ServerCertificateTest {

  private static final Path FIXTURES = TestCertificates.ANN.directory().getParent();
  private static final Path HTTPS = FIXTURES.resolve("https");

  @TempDir Path directory;
  private final AtomicLong nanos = new AtomicLong();
  private HttpsServer server;

  private void serve(ServerCertificate certificate) throws IOException {
    server = HttpsServer.create(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), 0);
    server.setHttpsConfigurator(new HttpsConfigurator(certificate.sslContext()));
    server.start();
  }

  @AfterEach
  void stop() {
    if (server != null) {
      server.stop(0);
    }
  }

  /** Connects as a client that trusts only the root CA, and returns the server's subject. */
  private String handshake(String protocol) throws Exception {
    SSLContext client = SSLContext.getInstance("TLS");
    client.init(null, CaBundle.trustManagers(HTTPS.resolve("ca.pem")), null);
    try (SSLSocket socket =
        (SSLSocket)
            client.getSocketFactory().createSocket("127.0.0.1", server.getAddress().getPort())) {
      SSLParameters parameters = socket.getSSLParameters();
      parameters.setProtocols(new String[] {protocol});
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      socket.setSSLParameters(parameters);
      socket.startHandshake();
      return socket.getSession().getPeerPrincipal().getName();
    }
  }

  private String subjectAfter(int seconds) throws Exception {
    nanos.addAndGet(Duration.ofSeconds(seconds).toNanos());
    return handshake("TLSv1.3");
  }

  private Path install(String name, String fixture) throws IOException {
    return Files.write(directory.resolve(name), Files.readAllBytes(HTTPS.resolve(fixture)));
  }

  @ParameterizedTest
  @CsvSource({"rsa", "ec"})
  void chainWithATraditionalKeyServesBothTlsVersions(String name) throws Exception {
    serve(
        ServerCertificate.load(
            HTTPS.resolve(name + ".pem").toString(), HTTPS.resolve(name + ".key").toString(), "X"));
    assertThat(handshake("TLSv1.3")).isEqualTo("CN=" + name);
    assertThat(handshake("TLSv1.2")).isEqualTo("CN=" + name);
  }

  @Test
  void kubernetesSecretIsFoundByItsDirectoryOrItsCertificate() throws Exception {
    install("tls.key", "rsa.key");
    ServerCertificate.load(install("tls.crt", "rsa.pem").toString(), "", "X");
    serve(ServerCertificate.load(directory.toString(), "", "X"));
    assertThat(handshake("TLSv1.3")).isEqualTo("CN=rsa");
  }

  @Test
  void incompleteReplacementKeepsThePreviousCertificate() throws Exception {
    Path chain = install("chain", "rsa.pem");
    Path key = install("key", "rsa.key");
    serve(new ServerCertificate(chain, key, nanos::get, InstantSource.system()));
    Files.delete(key);
    assertThat(subjectAfter(1)).as("no key").isEqualTo("CN=rsa");
    install("key", "ec.key");
    assertThat(subjectAfter(1)).as("only the key is new").isEqualTo("CN=rsa");
    String next = Files.readString(HTTPS.resolve("ec.pem"));
    Files.writeString(chain, next.substring(0, next.length() - 100));
    assertThat(subjectAfter(1)).as("truncated intermediate CA").isEqualTo("CN=rsa");
    Files.writeString(chain, next);
    assertThat(subjectAfter(1)).isEqualTo("CN=ec");
  }

  @Test
  void replacementThatIsNotValidYetIsLoadedOnceItIs() throws Exception {
    AtomicReference<Instant> now = new AtomicReference<>(Instant.now());
    serve(
        new ServerCertificate(
            install("chain", "rsa.pem"), install("key", "rsa.key"), nanos::get, now::get));
    now.set(Instant.EPOCH);
    install("chain", "ec.pem");
    install("key", "ec.key");
    assertThat(subjectAfter(1)).isEqualTo("CN=rsa");
    now.set(Instant.now());
    assertThat(subjectAfter(10)).isEqualTo("CN=ec");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "https/none.pem | https/ec.key | cannot read the certificate .*none.pem: no such file",
        "https/ec.pem | https/none.key | cannot read the private key .*none.key: no such file",
        "https/ec.pem | https | cannot read the private key .*https: not a regular file",
        "https/ec.key | https/ec.key | .*ec.key is not a PEM certificate.*",
        "https/ec.pem | https/ec.pem | .*ec.pem contains no complete PEM private key",
        "https/ec.pem | https/encrypted.key | .*encrypted.key is encrypted.*",
        "https/ec.pem | https/rsa.key | the private key .*rsa.key does not match .*ec.pem.*",
        "https/rsa.pem | rsa/key.pem | the private key .*key.pem does not match .*rsa.pem.*",
        "ann | node-1/key.pem | the private key .*key.pem does not match .*cert.pem.*",
        "ended | ended/key.pem | the certificate in .* expired at 2021-01-01T00:00:00Z: renew it",
        "early | early/key.pem | the certificate in .* is not valid before 2120-01-01.*",
        "edwards | edwards/key.pem | the certificate in .* key: use RSA or ECDSA"
      })
  void unusableFilesAreRejectedWithTheReason(String certificate, String key, String reason) {
    assertThatIllegalArgumentException()
        .isThrownBy(
            () ->
                ServerCertificate.load(
                    FIXTURES.resolve(certificate).toString(),
                    FIXTURES.resolve(key).toString(),
                    "--tls-cert"))
        .withMessageMatching("--tls-cert: " + reason);
  }
}
