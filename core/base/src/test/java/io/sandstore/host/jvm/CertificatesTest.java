package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.host.Network;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.wire.Header;
import io.sandstore.wire.Ping;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Files that are replaced, also while many come and go. */
@Timeout(600)
class CertificatesTest {

  @TempDir Path directory;
  private final AtomicLong clock = new AtomicLong();

  private Path files(String name, TestCertificates from) throws IOException {
    Path own = Files.createDirectories(directory.resolve(name));
    for (String file : List.of("ca.pem", "cert.pem", "key.pem")) {
      replace(own, file, from);
    }
    return own;
  }

  private static void replace(Path own, String file, TestCertificates from) throws IOException {
    Files.copy(
        from.directory().resolve(file), own.resolve(file), StandardCopyOption.REPLACE_EXISTING);
  }

  private void aSecondLater() {
    clock.addAndGet(Duration.ofSeconds(1).toNanos());
  }

  /** As they are seen at another time. */
  private Certificates at(Instant now, Path own) {
    return new Certificates(own, Optional.empty(), clock::get, () -> now, Tls.BORING_SSL);
  }

  private Certificates in(Path own) {
    return new Certificates(
        own, Optional.empty(), clock::get, InstantSource.system(), Tls.BORING_SSL);
  }

  @Test
  void whatCannotBeUsedIsNotUsed() throws Exception {
    Path own = files("own", TestCertificates.ANN);
    Certificates certificates = in(own);
    Certificates.Loaded before = certificates.current();
    replace(own, "key.pem", TestCertificates.ANN_NEXT);
    for (int looks = 0; looks < 3; looks++) {
      aSecondLater();
      assertThat(certificates.current()).isSameAs(before);
    }
    replace(own, "cert.pem", TestCertificates.ANN_NEXT);
    aSecondLater();
    assertThat(certificates.current()).isNotSameAs(before);
    assertThat(certificates.fault())
        .hasValueSatisfying(line -> assertThat(line).contains("not signed"));
    files("own", TestCertificates.NODE_1);
    aSecondLater();
    assertThat(certificates.subject().name()).as("nobody becomes another one").isEqualTo("ann");
  }

  @Test
  void revocationOutlastsAnUnusableListAndNeedsNoOtherFile() throws Exception {
    Authority authority = Authority.create(directory.resolve("ca"), "sand");
    authority.issue(Role.USER, "ann");
    X509Certificate ann = Certificates.read(directory.resolve("ca/ann/cert.pem")).getFirst();
    Path own = files("own", TestCertificates.NODE_1);
    Certificates certificates = in(own);
    Path key = Files.move(own.resolve("key.pem"), own.resolve("away"));
    authority.revoke(List.of("ann"));
    Path list = Files.copy(directory.resolve("ca/crl.pem"), own.resolve("crl.pem"));
    aSecondLater();
    assertThat(certificates.current().isRevoked(ann)).isTrue();
    Files.move(key, own.resolve("key.pem"));

    for (String text : List.of("", "damaged")) {
      Files.writeString(list, text);
      aSecondLater();
      assertThat(certificates.current().isRevoked(ann)).isTrue();
      assertThatThrownBy(() -> in(own)).hasMessageContaining("crl.pem");
    }
    Files.delete(list);
    for (int looks = 0; looks < 2; looks++) {
      aSecondLater();
      assertThat(certificates.current().isRevoked(ann)).isTrue();
    }
    assertThat(certificates.warning().orElse("")).contains("crl.pem was removed");
  }

  @Test
  void whatIsMissingOrWrongIsSaid() throws Exception {
    assertThatThrownBy(() -> in(directory))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("SANDSTORE_CERTS")
        .hasMessageContaining("cert.pem is missing");
    Path own = files("own", TestCertificates.ANN);
    replace(own, "key.pem", TestCertificates.NODE_1);
    assertThatThrownBy(() -> in(own)).hasMessageContaining("does not match the certificate");
    Files.writeString(own.resolve("key.pem"), "-----BEGIN EC PRIVATE KEY-----\n");
    assertThatThrownBy(() -> in(own)).hasMessageContaining("openssl pkcs8");
    Files.writeString(own.resolve("cert.pem"), "nothing");
    assertThatThrownBy(() -> in(own)).hasMessageContaining("cert.pem");
    files("own", TestCertificates.NOBODY);
    assertThatThrownBy(() -> in(own)).hasMessageContaining("has no Sand Store identity");
    files("own", TestCertificates.EDWARDS);
    assertThatThrownBy(() -> in(own)).hasMessageContaining("ECDSA P-256, ECDSA P-384 or RSA");
    Path chain = files("own", TestCertificates.ANN).resolve("cert.pem");
    Files.writeString(chain, Files.readString(chain).repeat(20));
    assertThatThrownBy(() -> in(own)).hasMessageContaining("the limit is 5120");
  }

  /** It makes keys of RSA unless it is told otherwise. */
  @Test
  void whatCertManagerMakesIsReadAndGetsThroughAHandshake() throws Exception {
    Path own = files("own", TestCertificates.RSA);
    Files.move(own.resolve("cert.pem"), own.resolve("tls.crt"));
    Files.move(own.resolve("key.pem"), own.resolve("tls.key"));
    Files.move(own.resolve("ca.pem"), own.resolve("ca.crt"));
    Host host = JvmHost.create(2, Telemetry.NONE, Optional.of(in(own)));
    String address;
    try (ServerSocket free = new ServerSocket(0)) {
      address = "127.0.0.1:" + free.getLocalPort();
    }
    try (Network.Listener listener = host.network().listen(address, CertificatesTest::answer)) {
      meet(host, address);
    }
  }

  @Test
  void oneThatIsForSomethingElseNamesNobodyHere() throws Exception {
    X509Certificate other =
        Certificates.read(TestCertificates.NOBODY.directory().resolve("cert.pem")).getFirst();
    Proof proof =
        in(TestCertificates.NODE_1.directory())
            .current()
            .judge(new X509Certificate[] {other}, true);
    assertThat(proof)
        .isInstanceOfSatisfying(
            Proof.Refused.class,
            refused -> assertThat(refused.why()).contains("a URI like sandstore://sand/node/"));
  }

  private static final Header PING = Header.newBuilder().setPing(Ping.getDefaultInstance()).build();

  @Test
  void whatEndsWithinAMonthIsSaid() {
    Path own = TestCertificates.NODE_1.directory(); // until 2125
    assertThat(at(Instant.parse("2124-11-30T00:00:00Z"), own).warning()).isEmpty();
    assertThat(at(Instant.parse("2124-12-03T00:00:00Z"), own).warning())
        .hasValueSatisfying(
            line ->
                assertThat(line)
                    .contains("node 'node-1' of cluster 'sand' expires at 2125-01-01T00:00:00Z"));
  }

  /** One connection: both ends must take each other. */
  private static void meet(Host host, String address) throws IOException {
    try (Link link = host.network().dial(address, Duration.ofSeconds(60))) {
      assertThat(link.proof()).isInstanceOf(Proof.Certified.class);
      link.send(Frame.of(PING));
      assertThat(Optional.ofNullable(link.receive()).map(Frame::header)).contains(PING);
    }
  }

  private static void answer(Link link) {
    try (link) {
      Frame frame = link.receive();
      if (frame != null && link.proof() instanceof Proof.Certified) {
        link.send(frame);
      }
    } catch (IOException e) {
      // The other end sees it.
    }
  }

  /** Three steps, and at each moment somebody comes: an authority gives way to the next. */
  @Test
  void anAuthorityIsReplacedUnderLoad() throws Exception {
    Path node = files("node", TestCertificates.NODE_1);
    Path ann = files("ann", TestCertificates.ANN);
    Certificates nodes = in(node);
    Certificates anns = in(ann);
    Host server = JvmHost.create(2, Telemetry.NONE, Optional.of(nodes));
    Host client = JvmHost.create(2, Telemetry.NONE, Optional.of(anns));
    String address;
    try (ServerSocket free = new ServerSocket(0)) {
      address = "127.0.0.1:" + free.getLocalPort();
    }
    AtomicBoolean running = new AtomicBoolean(true);
    AtomicInteger met = new AtomicInteger();
    List<CompletableFuture<Void>> load = new ArrayList<>();
    Network.Listener listener = server.network().listen(address, CertificatesTest::answer);
    try (listener) {
      for (int i = 0; i < 4; i++) {
        load.add(
            CompletableFuture.runAsync(
                () -> {
                  while (running.get()) {
                    try {
                      meet(client, address);
                      met.incrementAndGet();
                    } catch (IOException e) {
                      throw new AssertionError(e);
                    }
                  }
                },
                task -> Thread.ofPlatform().start(task)));
      }
      byte[] old = Files.readAllBytes(ann.resolve("ca.pem"));
      byte[] next = Files.readAllBytes(TestCertificates.ANN_NEXT.directory().resolve("ca.pem"));
      byte[] both = (new String(old) + new String(next)).getBytes();
      for (Path each : List.of(node, ann)) {
        Files.write(each.resolve("ca.pem"), both);
      }
      awaitMore(met, load);
      for (String file : List.of("key.pem", "cert.pem")) { // not at once: half is not used
        replace(node, file, TestCertificates.STRANGER);
        awaitMore(met, load);
        replace(ann, file, TestCertificates.ANN_NEXT);
        awaitMore(met, load);
      }
      for (Path each : List.of(node, ann)) {
        Files.write(each.resolve("ca.pem"), next);
      }
      awaitMore(met, load);
      running.set(false);
      for (CompletableFuture<Void> each : load) {
        each.join();
      }
    } finally {
      running.set(false);
    }
    assertThat(nodes.fault()).isEmpty();
    assertThat(anns.fault()).isEmpty();
  }

  /** After the files were looked at again, on both sides. */
  private void awaitMore(AtomicInteger met, List<CompletableFuture<Void>> load) {
    aSecondLater();
    int goal = met.get() + 10;
    while (met.get() < goal && load.stream().noneMatch(CompletableFuture::isDone)) {
      LockSupport.parkNanos(1_000_000);
    }
  }

  /** What 'sandstore certs' does. */
  @Test
  void anAuthorityMakesWhatIsNeededForItsOwnersEyes() throws Exception {
    Path home = directory.resolve("home");
    Authority authority = Authority.create(home, "sand");
    authority.issue(Subject.Role.NODE, "node-1");
    Path node = home.resolve("node-1");
    assertThat(in(node).subject()).isEqualTo(new Subject("sand", Subject.Role.NODE, "node-1"));
    assertThat(in(node).fault()).isEmpty();
    for (Path file : List.of(home.resolve("authority.p12"), node.resolve("key.pem"))) {
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
          .isEqualTo("rw-------");
    }
    authority.addAuthority();
    assertThat(Certificates.read(node.resolve("ca.pem"))).hasSize(2);
    assertThat(in(node).fault()).isEmpty();
    assertThatThrownBy(authority::dropOldAuthorities).hasMessageContaining("old CA");
    authority.renew();
    authority.dropOldAuthorities();
    assertThat(Certificates.read(node.resolve("ca.pem"))).hasSize(1);
    assertThat(in(node).fault()).isEmpty();
    assertThat(authority.cluster()).isEqualTo("sand");
  }

  /** The JDK would believe it for ever. */
  @Test
  void anAuthorityThatHasEndedIsNotBelieved() throws Exception {
    Path home = directory.resolve("home");
    Authority authority = Authority.create(home, "sand");
    authority.issue(Subject.Role.NODE, "node-1", "-10M", 3700);
    Path node = home.resolve("node-1");
    Instant end = authority.authorities().getFirst().getNotAfter().toInstant();
    Certificates before = at(end.minusSeconds(1), node);
    assertThat(before.fault()).isEmpty();
    assertThat(before.warning())
        .hasValueSatisfying(line -> assertThat(line).startsWith("the CA of node 'node-1'"));
    assertThat(at(end.plusSeconds(1), node).fault())
        .hasValueSatisfying(line -> assertThat(line).contains("not signed by an unexpired CA"));
  }
}
