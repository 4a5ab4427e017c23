package io.sandstore.host.jvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.sandstore.host.Subject.Role;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.X509CRL;
import java.security.cert.X509CRLEntry;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the CA with keytool, which wrote the files of releases up to 0.3.0. */
class AuthorityTest {

  private static final String SUBJECT_KEY_ID = "2.5.29.14";
  private static final String AUTHORITY_KEY_ID = "2.5.29.35";
  private static final char[] PASSWORD = "sandstore".toCharArray();

  @TempDir static Path released;
  @TempDir Path home;

  private static X509Certificate releasedCa;
  private static X509Certificate releasedNode;
  private static byte[] releasedNodeKey;

  @BeforeAll
  static void runTheKeytoolCommandsOfEarlierReleases() throws Exception {
    String newKey = "-genkeypair -keyalg EC -groupname secp256r1 -startdate -10M";
    keytool(
        newKey + " -alias 1 -validity 3650 -ext bc:c=ca:true,pathlen:0",
        "-ext",
        "ku:c=keyCertSign,cRLSign",
        "-dname",
        "CN=sand,O=Sand Store");
    keytool("-gencrl -rfc -alias 1 -id 4711 -file crl.pem");
    Path store = released.resolve("store.p12");
    Files.copy(store, released.resolve(Authority.FILE));
    keytool(
        newKey
            + " -alias 0 -signer 1 -dname CN=node-1 -validity 365 -ext ku:c=digitalSignature"
            + " -ext san=uri:sandstore://sand/node/node-1,dns:*.example,ip:10.0.0.1,ip:::1"
            + " -ext eku=serverAuth,clientAuth");
    KeyStore keys = KeyStore.getInstance(store.toFile(), PASSWORD);
    releasedCa = (X509Certificate) keys.getCertificate("1");
    releasedNode = (X509Certificate) keys.getCertificate("0");
    releasedNodeKey = keys.getKey("0", PASSWORD).getEncoded();
  }

  private static void keytool(String words, String... more) throws Exception {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "keytool").toString());
    String common = " -sigalg SHA256withECDSA -keystore store.p12 -storepass sandstore";
    command.addAll(List.of((words + common + " -J-XX:TieredStopAtLevel=1").split(" ")));
    command.addAll(List.of(more));
    Process process =
        new ProcessBuilder(command).directory(released.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
  }

  private Authority releasedDirectory() throws Exception {
    for (String file : List.of(Authority.FILE, Certificates.REVOKED)) {
      Files.copy(released.resolve(file), home.resolve(file));
    }
    Path node = Files.createDirectory(home.resolve("node-1"));
    pem(node.resolve(Certificates.AUTHORITIES), "CERTIFICATE", releasedCa.getEncoded());
    pem(node.resolve(Certificates.CERTIFICATE), "CERTIFICATE", releasedNode.getEncoded());
    pem(node.resolve(Certificates.KEY), "PRIVATE KEY", releasedNodeKey);
    return Authority.in(home);
  }

  private static void pem(Path file, String kind, byte[] der) throws IOException {
    String text = Base64.getMimeEncoder().encodeToString(der);
    Files.writeString(
        file, "-----BEGIN %s-----\n%s\n-----END %s-----\n".formatted(kind, text, kind));
  }

  private X509Certificate certificate(String member) throws IOException {
    return Certificates.read(home.resolve(member).resolve(Certificates.CERTIFICATE)).getFirst();
  }

  /** Returns everything but the serial number, the start time and the keys. */
  private static Map<String, Object> contents(X509Certificate certificate) {
    HexFormat hex = HexFormat.of();
    Map<String, Object> fields = new TreeMap<>();
    fields.put("version", certificate.getVersion());
    fields.put("algorithm", certificate.getSigAlgOID());
    fields.put("subject", hex.formatHex(certificate.getSubjectX500Principal().getEncoded()));
    fields.put("issuer", hex.formatHex(certificate.getIssuerX500Principal().getEncoded()));
    fields.put("key bytes", certificate.getPublicKey().getEncoded().length);
    fields.put(
        "lifetime",
        Duration.between(
            certificate.getNotBefore().toInstant(), certificate.getNotAfter().toInstant()));
    fields.put("critical", certificate.getCriticalExtensionOIDs());
    Stream.concat(
            certificate.getCriticalExtensionOIDs().stream(),
            certificate.getNonCriticalExtensionOIDs().stream())
        .forEach(oid -> fields.put(oid, hex.formatHex(certificate.getExtensionValue(oid))));
    fields.replace(SUBJECT_KEY_ID, "present");
    return fields;
  }

  @Test
  void newCaHasTheContentsOfAReleasedOne() throws Exception {
    assertThat(contents(Authority.create(home, "sand").authorities().getFirst()))
        .isEqualTo(contents(releasedCa));
    KeyStore asReleasesReadIt =
        KeyStore.getInstance(home.resolve(Authority.FILE).toFile(), PASSWORD);
    assertThat(asReleasesReadIt.isKeyEntry("1")).isTrue();
  }

  @Test
  void renewalUnderAReleasedCaKeepsContentsAndNodeKeys() throws Exception {
    releasedDirectory().renewKeepingNodeKeys();
    X509Certificate renewed = certificate("node-1");
    assertThat(renewed.getSerialNumber()).isNotEqualTo(releasedNode.getSerialNumber());
    assertThat(contents(renewed)).containsKey(AUTHORITY_KEY_ID).isEqualTo(contents(releasedNode));
    assertThat(renewed.getPublicKey()).isEqualTo(releasedNode.getPublicKey());
    assertThat(renewed.getExtensionValue(SUBJECT_KEY_ID))
        .isEqualTo(releasedNode.getExtensionValue(SUBJECT_KEY_ID));
    assertThat(new Certificates(home.resolve("node-1")).fault()).isEmpty();
  }

  @Test
  void revocationExtendsAReleasedListAlsoUnderANewCa() throws Exception {
    Authority authority = releasedDirectory();
    authority.addAuthority();
    authority.issue(Role.ADMIN, "admin");
    authority.revoke(List.of("node-1"));
    X509CRL list = Certificates.revoked(home.resolve("admin/crl.pem")).getFirst();
    list.verify(authority.authorities().getFirst().getPublicKey());
    assertThat(list.getRevokedCertificates())
        .extracting(X509CRLEntry::getSerialNumber)
        .map(Object::toString)
        .containsExactlyInAnyOrder("4711", releasedNode.getSerialNumber().toString());
    assertThat(list.isRevoked(releasedNode)).isTrue();
    assertThat(list.isRevoked(certificate("admin"))).isFalse();
  }

  @Test
  void rotationByAnotherProcessIsSeenAndReplacesAReleasedCa() throws Exception {
    Authority authority = releasedDirectory();
    assertThat(authority.authorities()).containsExactly(releasedCa);
    Authority.in(home).addAuthority();
    assertThat(authority.authorities()).hasSize(2).endsWith(releasedCa);
    authority.renew();
    authority.dropOldAuthorities();
    assertThat(Authority.in(home).authorities()).hasSize(1).doesNotContain(releasedCa);
    assertThat(new Certificates(home.resolve("node-1")).fault()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "-10M, 2030-06-15T11:50:00Z",
    "+1y-2m+3d-4H+5M-6S, 2031-04-18T08:04:54Z",
    "2029/01/02, 2029-01-02T12:00:00Z",
    "03:04:05, 2030-06-15T03:04:05Z",
    "2029/01/02 03:04:05, 2029-01-02T03:04:05Z"
  })
  void startHasTheSyntaxOfKeytool(String begin, ZonedDateTime expected) {
    assertThat(Validity.parse(begin, ZonedDateTime.parse("2030-06-15T12:00:00Z")))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"'', 1", "yesterday, 1", "-1w, 1", "2029/13/01, 1", "-1d, 0"})
  void invalidValidityIssuesNothing(String begin, int days) throws Exception {
    Authority authority = releasedDirectory();
    assertThatIOException().isThrownBy(() -> authority.issue(Role.NODE, "new", begin, days));
    assertThat(home.resolve("new")).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(strings = {"a..b", "a.", "a.-b"})
  void hostWithAnInvalidLabelIsRejected(String host) {
    assertThatIllegalArgumentException().isThrownBy(() -> Authority.normalize(List.of(host)));
  }

  @Test
  void certificateWithAWrongSignatureIsRejected() throws Exception {
    releasedDirectory();
    byte[] forged = releasedNode.getEncoded();
    forged[forged.length - 1] ^= 1;
    pem(home.resolve("node-1/cert.pem"), "CERTIFICATE", forged);
    assertThat(new Certificates(home.resolve("node-1")).fault())
        .hasValueSatisfying(why -> assertThat(why).contains("not signed by an unexpired CA"));
  }

  @Test
  void corruptCaIsReportedWithItsPath() throws Exception {
    Path file = Files.createFile(home.resolve(Authority.FILE));
    assertThatIOException()
        .isThrownBy(() -> Authority.in(home).cluster())
        .withMessageContaining(file.toString());
  }
}
