package io.sandstore.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.sandstore.host.Subject;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.kubernetes.Secrets.Secret;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SecretMaintenanceTest {

  private static final String NODE = "sandstore-0-tls";
  private static final String CLIENT = "sandstore-client-tls";
  private static final Map<String, Secret> created = new TreeMap<>();

  @TempDir static Path temporary;
  private final Namespace namespace = new Namespace();

  private static final class Namespace implements Secrets {
    final Map<String, Secret> secrets = new TreeMap<>();
    final List<String> written = new ArrayList<>();
    final SecretMaintenance maintenance = new SecretMaintenance(this, 1, 1, line -> {});

    @Override
    public Optional<Secret> get(String name) {
      return Optional.ofNullable(secrets.get(name));
    }

    @Override
    public void write(String name, Optional<Secret> before, Map<String, String> data) {
      assertThat(before).isEqualTo(get(name));
      written.add(name);
      secrets.put(name, new Secret("v" + written.size(), data));
    }

    void provide(int renewDays, String... httpsHosts) throws IOException, InterruptedException {
      maintenance.provide(
          Files.createTempDirectory(temporary, ""),
          Instant.now().plus(Duration.ofDays(renewDays)),
          List.of(httpsHosts));
    }

    void check() throws IOException, InterruptedException {
      maintenance.checkExisting(Files.createTempDirectory(temporary, ""));
    }
  }

  @BeforeAll
  static void create() throws Exception {
    Namespace empty = new Namespace();
    empty.provide(90);
    assertThat(empty.written).hasSize(5).first().isEqualTo(AuthorityArchive.SECRET);
    created.putAll(empty.secrets);
  }

  @BeforeEach
  void copy() {
    namespace.secrets.putAll(created);
  }

  private void replace(String name, String key, String value) {
    Map<String, String> data = new TreeMap<>(created.get(name).data());
    data.put(key, value);
    namespace.secrets.put(name, new Secret("changed", data));
  }

  private static String original(String name, String key) {
    return created.get(name).data().get(key);
  }

  @Test
  void secondRunWritesOnlyWhatIsMissing() throws Exception {
    namespace.secrets.remove(NODE);
    namespace.provide(90);
    assertThat(namespace.written).containsExactly(NODE);
    assertThat(namespace.secrets.get(NODE).data()).isEqualTo(created.get(NODE).data());
  }

  @Test
  void renewalKeepsOnlyTheNodesKeys() throws Exception {
    namespace.provide(366);
    assertThat(namespace.written).hasSize(5);
    assertThat(namespace.secrets.get(NODE).data())
        .containsEntry("tls.key", original(NODE, "tls.key"))
        .doesNotContainEntry("tls.crt", original(NODE, "tls.crt"));
    assertThat(namespace.secrets.get(CLIENT).data())
        .doesNotContainEntry("tls.key", original(CLIENT, "tls.key"));
    namespace.check();
  }

  @Test
  void secretsOfAnotherIssuerAreNeverWritten() throws Exception {
    namespace.secrets.remove(AuthorityArchive.SECRET);
    namespace.provide(366);
    namespace.secrets.remove(NODE);
    assertThatIOException()
        .isThrownBy(() -> namespace.provide(90))
        .withMessage("Secret sandstore-0-tls: it does not exist");
    assertThat(namespace.written).isEmpty();
  }

  @Test
  void missingOrMismatchedKeyIsReported() {
    replace(NODE, "tls.key", original(CLIENT, "tls.key"));
    replace("etcd-cluster-tls", "ca.crt", "");
    assertThatIOException()
        .isThrownBy(namespace::check)
        .withMessageContainingAll(
            "sandstore-0-tls/tls.key does not match",
            "etcd-cluster-tls: the key ca.crt is missing");
  }

  @Test
  void wrongIdentityIsReported() {
    namespace.secrets.put(NODE, created.get(CLIENT));
    namespace.secrets.put("etcd-cluster-tls", created.get("sandstore-etcd-tls"));
    assertThatIOException()
        .isThrownBy(namespace::check)
        .withMessageContainingAll("like sandstore://cluster/node/sandstore-0", "must have CN=root");
  }

  @Test
  void certificateThatAPeerDoesNotTrustIsReported() {
    replace(CLIENT, "ca.crt", original("etcd-cluster-tls", "ca.crt"));
    assertThatIOException()
        .isThrownBy(namespace::check)
        .withMessageContainingAll("Secret sandstore-0-tls: ", "ca.crt of " + CLIENT);
  }

  @Test
  void s3KeyIsCreatedOnce() throws Exception {
    namespace.maintenance.provideS3Key();
    namespace.maintenance.provideS3Key();
    assertThat(namespace.written).containsExactly("sandstore-s3");
  }

  @Test
  void httpsCertificateIsIssuedAgainOnlyWhenItsHostsChangeAndKeepsItsAddresses() throws Exception {
    String secret = "sandstore-https-tls";
    namespace.provide(90, "*.s3.example", "192.0.2.7", "::1");
    namespace.provide(90, "*.s3.example", "192.0.2.7", "::1");
    assertThat(namespace.written).containsExactly(AuthorityArchive.SECRET, secret);
    assertThat(namespace.secrets.get(secret).data())
        .containsEntry("ca.crt", original(CLIENT, "ca.crt"));
    namespace.provide(90, "s3.example");
    byte[] pem = Base64.getDecoder().decode(namespace.secrets.get(secret).data().get("tls.crt"));
    X509Certificate issued =
        Certificates.read(Files.write(temporary.resolve("https"), pem)).getFirst();
    assertThat(Authority.hosts(issued))
        .containsExactly("s3.example", "192.0.2.7", "0:0:0:0:0:0:0:1");
    assertThat(Certificates.named(issued).orElseThrow().role()).isEqualTo(Subject.Role.GUEST);
  }

  @Test
  void spareCertificatesAreIssuedButNotRequiredOfAnotherIssuer() throws Exception {
    SecretMaintenance growing = namespace.maintenance.preparing(2);
    growing.checkExisting(Files.createTempDirectory(temporary, ""));
    growing.provide(Files.createTempDirectory(temporary, ""), Instant.now());
    assertThat(namespace.written).containsExactly(AuthorityArchive.SECRET, "sandstore-1-tls");
  }
}
