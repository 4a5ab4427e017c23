package io.sandstore.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.sandstore.etcd.EtcdClient;
import io.sandstore.etcd.EtcdUsers;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.jvm.Authority;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real etcd with certificates, and with the users that the flows give it. */
@Tag("long")
@Tag("etcd")
class EtcdTlsTest {

  @TempDir Path home;

  @Test
  void aNodeIsLetInByItsCertificateAndStaysBelowItsPrefix() throws Exception {
    Authority authority = Authority.create(home, "etcd");
    authority.naming(List.of("localhost")).issue(Role.ADMIN, "root");
    authority.renew(); // keeps the host
    authority.issue(Role.ADMIN, "sandstore");
    Path own = home.resolve("sandstore");
    try (Etcd etcd = new Etcd(home.resolve("data"), Optional.of(home.resolve("root")))) {
      etcd.start();
      confine(etcd);
      try (EtcdClient node = client(etcd.endpoint(), own);
          EtcdClient plain = client(etcd.endpoint().replace("https", "http"), own);
          EtcdClient misled = client(etcd.endpoint().replace("localhost", "127.0.0.1"), own)) {
        long lease = node.grant(Duration.ofMinutes(1));
        node.put("/sandstore/a", "1", lease);
        node.keepAlive(lease);
        node.compareAndSet("/sandstore/b", 0, "2");
        node.revoke(lease);
        assertThat(node.list("/sandstore/", 9)).containsOnlyKeys("/sandstore/b");
        assertThatIOException()
            .isThrownBy(() -> node.put("/sandstore2/a", "1", 0))
            .withMessageContaining("etcd denied access");
        assertThatIOException()
            .isThrownBy(() -> node.list("/", 9))
            .withMessageContaining("etcd denied access");
        assertThatIOException().isThrownBy(() -> plain.get("/sandstore/b"));
        assertThatIOException().isThrownBy(() -> misled.get("/sandstore/b"));
      }
      anotherAuthoritysIsRefusedUntilItIsReplaced(etcd, own);
    }
  }

  @Test
  void restrictingNodesIsRepeatableAndNeedsRoot() throws Exception {
    Authority authority = Authority.create(home, "etcd");
    authority.naming(List.of("localhost")).issue(Role.ADMIN, "root");
    authority.issue(Role.ADMIN, "sandstore");
    try (Etcd etcd = new Etcd(home.resolve("data"), Optional.of(home.resolve("root")))) {
      etcd.start();
      try (EtcdClient root = client(etcd.endpoint(), home.resolve("root"));
          EtcdClient node = client(etcd.endpoint(), home.resolve("sandstore"))) {
        EtcdUsers.restrictNodes(root, "/sandstore");
        EtcdUsers.restrictNodes(root, "/sandstore");
        node.put("/sandstore/a", "1", 0);
        assertThatIOException().isThrownBy(() -> EtcdUsers.restrictNodes(node, "/other"));
      }
    }
  }

  private void anotherAuthoritysIsRefusedUntilItIsReplaced(Etcd etcd, Path own) throws Exception {
    Authority.create(home.resolve("other"), "etcd").issue(Role.ADMIN, "sandstore");
    Path other = home.resolve("other/sandstore");
    Files.copy(own.resolve("ca.pem"), other.resolve("ca.pem"), StandardCopyOption.REPLACE_EXISTING);
    try (EtcdClient stranger = client(etcd.endpoint(), other)) {
      for (String file : List.of("cert.pem", "key.pem")) {
        Files.copy(own.resolve(file), other.resolve(file), StandardCopyOption.REPLACE_EXISTING);
      }
      assertThatIOException().isThrownBy(() -> stranger.get("/sandstore/b"));
      assertThat(stranger.get("/sandstore/b")).as("a failure reads the files anew").contains("2");
    }
  }

  private static EtcdClient client(String endpoint, Path certificates) {
    return new EtcdClient(List.of(endpoint), certificates, Duration.ofSeconds(20));
  }

  /** Twice: a flow may be run again. */
  private void confine(Etcd etcd) throws Exception {
    String script =
        """
        source "$1"
        say() { :; }
        die() { echo "$@"; exit 1; }
        ctl() { refusal=$(etcdctl --endpoints="$0" --dial-timeout=20s --cert=cert.pem --key=key.pem --cacert=ca.pem "$@" 2>&1); }
        confine_etcd /sandstore ctl && confine_etcd /sandstore ctl
        """;
    Path flow = Path.of("../../deploy/flows/etcd.sh").toAbsolutePath();
    Path said = home.resolve("said");
    Process bash =
        new ProcessBuilder("bash", "-c", script, etcd.endpoint(), flow.toString())
            .directory(home.resolve("root").toFile())
            .redirectErrorStream(true)
            .redirectOutput(said.toFile())
            .start();
    assertThat(bash.waitFor(2, TimeUnit.MINUTES)).isTrue();
    assertThat(bash.exitValue()).as(Files.readString(said)).isZero();
  }
}
