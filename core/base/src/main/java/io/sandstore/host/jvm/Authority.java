package io.sandstore.host.jvm;

import io.sandstore.host.Subject;
import io.sandstore.host.internal.LocalFiles;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.Certificate;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Issues the certificates of a cluster, in a directory with a subdirectory for each node and
 * client.
 *
 * <p>There may be two authorities while one takes the other's place: everybody believes in both,
 * and the newest signs.
 */
public final class Authority {

  /** The authorities' keys. */
  public static final String FILE = "authority.p12";

  /** In a member's directory: those that others took the place of, and that have not ended. */
  private static final String BEFORE = "before.pem";

  private static final int AUTHORITY_DAYS = 3650;
  private static final int CERTIFICATE_DAYS = 365;

  /** Of somebody whose clock is late, a new certificate is to be believed as well. */
  private static final String A_LITTLE_AGO = "-10M";

  private static final Pattern CLUSTER = Pattern.compile("CN=([^,]+)");

  private final Path home;
  private final AuthorityFile keys;
  private final List<String> hosts;

  private Authority(Path home) {
    this(home, new AuthorityFile(home.resolve(FILE)), List.of());
  }

  private Authority(Path home, AuthorityFile keys, List<String> hosts) {
    this.home = home;
    this.keys = keys;
    this.hosts = List.copyOf(hosts);
  }

  /**
   * Returns this CA with host names for the certificates that it issues, as HTTPS and etcd need.
   *
   * @param names DNS names, which may start with {@code *.}, or IP addresses
   */
  public Authority naming(List<String> names) {
    return new Authority(home, keys, normalize(names));
  }

  /**
   * Checks host names, and writes IP addresses as {@link #hosts} returns them.
   *
   * @throws IllegalArgumentException if one is neither a DNS name nor an IP address
   */
  public static List<String> normalize(List<String> hosts) {
    return hosts.stream().map(Authority::normalize).distinct().toList();
  }

  private static String normalize(String host) {
    String problem = "'" + host + "' is not a valid host name or IP address";
    if (isAddress(host)) {
      try {
        return InetAddress.ofLiteral(host).getHostAddress();
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException(problem, e);
      }
    }
    if (!host.matches("(\\*\\.)?[A-Za-z0-9][A-Za-z0-9.-]*") || host.matches(".*\\.([.-].*)?")) {
      throw new IllegalArgumentException(problem);
    }
    return host;
  }

  /** Returns whether a host is written as an IP address. */
  public static boolean isAddress(String host) {
    return host.matches("\\d+(\\.\\d+){3}|[0-9A-Fa-f.]*:[0-9A-Fa-f.:]*");
  }

  /** True if there is one in a directory. */
  public static boolean isIn(Path home) {
    return Files.exists(home.resolve(FILE));
  }

  /** The one that is there. */
  public static Authority in(Path home) throws IOException {
    if (!isIn(home)) {
      throw new NoSuchFileException(
          home.resolve(FILE).toString(),
          null,
          "is missing; create it with 'sandstore certs create'");
    }
    return new Authority(home);
  }

  /**
   * A new one.
   *
   * @param cluster what the cluster is called in certificates; empty: something by chance
   */
  public static Authority create(Path home, String cluster) throws IOException {
    byte[] chance = new byte[4];
    new SecureRandom().nextBytes(chance);
    String name = cluster.isEmpty() ? "sand-" + HexFormat.of().formatHex(chance) : cluster;
    new Subject(name, Subject.Role.ADMIN, "any"); // refuses what no certificate could say
    PrivateFiles.createDirectory(home);
    if (isIn(home)) {
      throw new IOException("cannot create the CA: " + home.resolve(FILE) + " already exists");
    }
    Authority authority = new Authority(home);
    authority.addAuthority(name);
    return authority;
  }

  /** What the cluster is called in certificates. */
  public String cluster() throws IOException {
    Matcher name = CLUSTER.matcher(authorities().getFirst().getSubjectX500Principal().getName());
    if (!name.find()) {
      throw new IOException(home.resolve(FILE) + " is not the CA of a Sand Store cluster");
    }
    return name.group(1);
  }

  /** The certificates of those who may sign, the newest first. */
  public List<X509Certificate> authorities() throws IOException {
    return keys.read().stream().map(SigningKey::certificate).toList();
  }

  /** Directories of those who have a certificate, by name. */
  public List<Path> members() throws IOException {
    try (Stream<Path> all = Files.list(home)) {
      return all.filter(each -> Files.exists(each.resolve(Certificates.CERTIFICATE)))
          .sorted()
          .toList();
    }
  }

  /** A certificate for a node or a client, in a directory of its name; in place of an older one. */
  public void issue(Subject.Role role, String name) throws IOException {
    issue(role, name, A_LITTLE_AGO, validityDays());
  }

  /** A certificate does not outlive its CA. */
  private int validityDays() throws IOException {
    Instant end = authorities().getFirst().getNotAfter().toInstant();
    return (int) Math.min(Duration.between(Instant.now(), end).toDays(), CERTIFICATE_DAYS);
  }

  /** Likewise, unless it has one: the file that is written last says so. */
  public void issueIfMissing(Subject.Role role, String name) throws IOException {
    if (!Files.exists(home.resolve(name).resolve(Certificates.CERTIFICATE))) {
      issue(role, name);
    }
  }

  /**
   * Issues a certificate that is valid for {@code days} from {@code begin}.
   *
   * @param begin offsets from now in the units y, m, d, H, M and S, such as {@code -1d+2H}; or a
   *     local {@code yyyy/mm/dd}, {@code HH:MM:SS} or both
   */
  public void issue(Subject.Role role, String name, String begin, int days) throws IOException {
    issue(new Subject(cluster(), role, name), Validity.of(begin, days), false);
  }

  private void issue(Subject subject, Validity validity, boolean keepKey) throws IOException {
    Path own = home.resolve(subject.name());
    byte[] key;
    X509Certificate certificate;
    try {
      PublicKey certified;
      if (keepKey) {
        key = Certificates.privateKey(own.resolve(Certificates.KEY));
        certified = Certificates.readWithKey(own).getFirst().getPublicKey();
      } else {
        KeyPair pair = SigningKey.newKeyPair();
        key = pair.getPrivate().getEncoded();
        certified = pair.getPublic();
      }
      certificate = keys.read().getFirst().certify(subject, hosts, certified, validity);
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot issue a certificate for " + subject + ": " + e.getMessage(), e);
    }
    PrivateFiles.createDirectory(own);
    publishTo(own, pem(authorities()));
    List<X509Certificate> earlier = lasting(own);
    if (!earlier.isEmpty()) {
      LocalFiles.replacePrivate(own.resolve(BEFORE), pem(earlier));
    }
    LocalFiles.replacePrivate(own.resolve(Certificates.KEY), pem("PRIVATE KEY", key));
    LocalFiles.replacePrivate(own.resolve(Certificates.CERTIFICATE), pem(List.of(certificate)));
  }

  /** All that somebody may still show. */
  private static List<X509Certificate> lasting(Path member) throws IOException {
    List<X509Certificate> all = new ArrayList<>();
    for (String file : List.of(Certificates.CERTIFICATE, BEFORE)) {
      if (Files.exists(member.resolve(file))) {
        all.addAll(Certificates.read(member.resolve(file)));
      }
    }
    Instant now = Instant.now();
    all.removeIf(each -> now.isAfter(each.getNotAfter().toInstant()));
    return all;
  }

  /** New certificates for everybody, signed by the newest authority. */
  public void renew() throws IOException {
    for (Path member : members()) {
      Subject subject = subject(member);
      naming(hosts(certificate(member))).issue(subject.role(), subject.name());
    }
  }

  /** Like {@link #renew}, but nodes keep their private keys, which a pod reads only at start. */
  public void renewKeepingNodeKeys() throws IOException {
    for (Path member : members()) {
      Subject subject = subject(member);
      boolean keepKey = subject.role() == Subject.Role.NODE;
      naming(hosts(certificate(member)))
          .issue(subject, Validity.of(A_LITTLE_AGO, validityDays()), keepKey);
    }
  }

  /** A new authority, in which everybody believes beside the one before; it signs from now on. */
  public void addAuthority() throws IOException {
    addAuthority(cluster());
    publish();
  }

  private void addAuthority(String cluster) throws IOException {
    List<SigningKey> all = new ArrayList<>(isIn(home) ? keys.read() : List.of());
    try {
      all.addFirst(SigningKey.create(cluster, Validity.of(A_LITTLE_AGO, AUTHORITY_DAYS)));
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot create a CA in " + home + ": " + e.getMessage(), e);
    }
    keys.write(all);
  }

  /**
   * Ends the belief in all but the newest authority.
   *
   * @throws IllegalArgumentException if somebody still has a certificate that another one signed
   */
  public void dropOldAuthorities() throws IOException {
    SigningKey newest = keys.read().getFirst();
    for (Path member : members()) {
      try {
        certificate(member).verify(newest.certificate().getPublicKey());
      } catch (GeneralSecurityException e) {
        throw new IllegalArgumentException(
            "%s has a certificate from an old CA: run 'sandstore certs rotate' first"
                .formatted(member),
            e);
      }
    }
    keys.write(List.of(newest));
    publish();
  }

  /**
   * Ends the belief in certificates before their time: who has one is listed, for everybody to see,
   * and its directory goes. The same name may get a new one.
   */
  public void revoke(List<String> names) throws IOException {
    Path list = home.resolve(Certificates.REVOKED);
    Set<BigInteger> numbers = new TreeSet<>();
    for (X509CRL before : Certificates.revoked(list)) {
      Optional.ofNullable(before.getRevokedCertificates())
          .ifPresent(all -> all.forEach(each -> numbers.add(each.getSerialNumber())));
    }
    for (String name : names) {
      Path member = home.resolve(name);
      if (!members().contains(member)) {
        throw new NoSuchFileException(member.toString(), null, "contains no certificate");
      }
      lasting(member).forEach(each -> numbers.add(each.getSerialNumber()));
    }
    try {
      // One list does for all authorities: they have the same name, and numbers are by chance.
      LocalFiles.replacePrivate(
          list, pem("X509 CRL", keys.read().getFirst().revocationList(numbers)));
    } catch (GeneralSecurityException e) {
      throw new IOException(home.resolve(FILE) + ": " + e.getMessage(), e);
    }
    publish();
    for (String name : names) {
      for (String file : Certificates.FILES) {
        Files.deleteIfExists(home.resolve(name).resolve(file));
      }
      Files.deleteIfExists(home.resolve(name).resolve(BEFORE));
      Files.deleteIfExists(home.resolve(name));
    }
  }

  /** Tells everybody whom to believe. */
  private void publish() throws IOException {
    byte[] all = pem(authorities());
    for (Path member : members()) {
      publishTo(member, all);
    }
  }

  private void publishTo(Path member, byte[] authorities) throws IOException {
    LocalFiles.replacePrivate(member.resolve(Certificates.AUTHORITIES), authorities);
    Path revoked = home.resolve(Certificates.REVOKED);
    if (Files.exists(revoked)) {
      LocalFiles.replacePrivate(member.resolve(Certificates.REVOKED), Files.readAllBytes(revoked));
    }
  }

  private static X509Certificate certificate(Path member) throws IOException {
    return Certificates.read(member.resolve(Certificates.CERTIFICATE)).getFirst();
  }

  /** Returns the DNS names and IP addresses in a certificate. */
  public static List<String> hosts(X509Certificate certificate) throws IOException {
    Set<Integer> dnsOrAddress = Set.of(2, 7); // GeneralName of RFC 5280
    try {
      return Optional.ofNullable(certificate.getSubjectAlternativeNames())
          .orElse(List.of())
          .stream()
          .filter(name -> dnsOrAddress.contains(name.getFirst()))
          .map(name -> String.valueOf(name.get(1)))
          .toList();
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot read the hosts of a certificate: " + e.getMessage(), e);
    }
  }

  private static Subject subject(Path member) throws IOException {
    return Certificates.named(certificate(member))
        .orElseThrow(
            () -> new IOException("the certificate in " + member + " has no Sand Store identity"));
  }

  private static byte[] pem(List<? extends Certificate> certificates) throws IOException {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    try {
      for (Certificate certificate : certificates) {
        all.write(pem("CERTIFICATE", certificate.getEncoded()));
      }
    } catch (GeneralSecurityException e) {
      throw new IOException(e.getMessage(), e);
    }
    return all.toByteArray();
  }

  private static byte[] pem(String what, byte[] bytes) {
    String text = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(bytes);
    return "-----BEGIN %s-----\n%s\n-----END %s-----\n"
        .formatted(what, text, what)
        .getBytes(StandardCharsets.US_ASCII);
  }
}
