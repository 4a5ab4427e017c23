package io.sandstore.host.jvm;

import io.sandstore.host.Logs;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.text.TextFile;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Provider;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.X509TrustManager;
import org.slf4j.Logger;

/**
 * Who this process is towards others, and whom it believes: a directory with {@code ca.pem} (one or
 * more authorities), {@code cert.pem} and {@code key.pem}, and maybe {@code crl.pem}: whose
 * certificates do not count any more. The files may be replaced at any time: whoever opens a link
 * looks whether they were, at most twice a second. What cannot be used then is said, and what was
 * there before stays in use. Thread-safe.
 */
public final class Certificates {

  /** Names the directory, for nodes and for clients. */
  public static final String VARIABLE = "SANDSTORE_CERTS";

  /** What is said of a node without any. */
  public static final String NONE =
      "INSECURE: no certificates; anyone who can reach the port"
          + " has full access (run 'sandstore certs create')";

  public static final String AUTHORITIES = "ca.pem";
  public static final String CERTIFICATE = "cert.pem";
  public static final String KEY = "key.pem";
  public static final String REVOKED = "crl.pem";
  static final List<String> FILES = List.of(AUTHORITIES, CERTIFICATE, KEY, REVOKED);

  private static final Logger log = Logs.of(Certificates.class);

  /** Of those that live for less than three times as long, the last third of that. */
  private static final Duration WARN_BEFORE = Duration.ofDays(30);

  private static final long FILE_BYTES_MAX = 1 << 20;
  private static final Pattern PRIVATE_KEY =
      Pattern.compile("-----BEGIN PRIVATE KEY-----([A-Za-z0-9+/=\\s]+)-----END PRIVATE KEY-----");

  /**
   * What the files said when they were read.
   *
   * @param signer when the authority ends that signed the certificate; far off if it is not known
   */
  record Loaded(
      Subject subject,
      X509Certificate own,
      Tls tls,
      List<X509Certificate> authorities,
      Instant signer,
      RevocationList revoked,
      InstantSource clock,
      Optional<Provider> library) {

    boolean isRevoked(X509Certificate certificate) {
      return revoked.contains(certificate);
    }

    /** The JDK's rules, which let an authority that ended go on. */
    private X509TrustManager trust(Instant now) throws CertificateException {
      List<X509Certificate> lasting =
          authorities.stream().filter(ca -> now.isBefore(ca.getNotAfter().toInstant())).toList();
      if (lasting.isEmpty()) {
        throw new CertificateException("all CA certificates have expired");
      }
      try {
        return (X509TrustManager) CaBundle.trustManagers(lasting)[0];
      } catch (GeneralSecurityException | IOException e) {
        throw new CertificateException(e);
      }
    }

    /** What a certificate is worth whose key the other end has. */
    Proof judge(X509Certificate[] chain, boolean client) {
      X509Certificate certificate = chain[0];
      Optional<Subject> named = named(certificate);
      String whose =
          "the certificate of " + named.map(Subject::toString).orElse("an unknown identity");
      Instant now = clock.instant();
      if (isRevoked(certificate)) {
        return new Proof.Refused(whose + " was revoked");
      }
      if (now.isAfter(certificate.getNotAfter().toInstant())) {
        return new Proof.Refused(
            "%s expired at %s: issue a new one (sandstore certs rotate)"
                .formatted(whose, certificate.getNotAfter().toInstant()));
      }
      if (now.isBefore(certificate.getNotBefore().toInstant())) {
        return new Proof.Refused(
            "%s is not valid before %s, and the local time is %s: check the clocks"
                .formatted(whose, certificate.getNotBefore().toInstant(), now));
      }
      try {
        X509TrustManager trust = trust(now);
        X509Certificate[] verified = chain.clone();
        verified[0] = LibraryVerified.of(certificate, library);
        if (client) {
          trust.checkClientTrusted(verified, "UNKNOWN"); // as TLS 1.3 calls all keys
        } else {
          trust.checkServerTrusted(verified, "UNKNOWN");
        }
      } catch (CertificateException e) {
        log.debug("{} was rejected", whose, e);
        return new Proof.Refused(
            ("%s is not signed by an unexpired CA that %s trusts:"
                    + " both sides need the %s of the same cluster")
                .formatted(whose, subject, AUTHORITIES));
      }
      if (named.isEmpty()) {
        return new Proof.Refused(
            "a certificate must have one subject alternative name that is a URI like "
                + subject.uri());
      }
      if (!named.get().cluster().equals(subject.cluster())) {
        return new Proof.Refused("%s was rejected by %s".formatted(whose, subject));
      }
      return new Proof.Certified(named.get());
    }
  }

  private final Path directory;
  private final Optional<Path> keyFile;
  private final InstantSource clock;
  private final Optional<Provider> library;
  private final RevocationList revocations;
  private final ReloadingFiles<Loaded> files;
  private volatile boolean ignoresTokenVariable;

  /**
   * Reads the files.
   *
   * @throws IllegalArgumentException with a line that says what is wrong with them
   */
  public Certificates(Path directory) {
    this(directory, Optional.empty(), System::nanoTime, InstantSource.system(), Tls.BORING_SSL);
  }

  /**
   * Like {@link #Certificates(Path)}, with the private key outside the directory.
   *
   * @param keyFile read instead of the directory's {@code key.pem}
   */
  public Certificates(Path directory, Path keyFile) {
    this(directory, Optional.of(keyFile), System::nanoTime, InstantSource.system(), Tls.BORING_SSL);
  }

  Certificates(
      Path directory,
      Optional<Path> keyFile,
      LongSupplier nanos,
      InstantSource clock,
      Optional<Provider> library) {
    this.keyFile = keyFile;
    this.library = library;
    this.clock = clock;
    this.directory = directory;
    try {
      this.revocations = new RevocationList(directory.resolve(REVOKED), nanos);
      // One failure is silent: the certificate and the key are replaced one after the other.
      this.files = new ReloadingFiles<>(new Directory(), 1, nanos);
    } catch (IOException e) {
      throw new IllegalArgumentException(VARIABLE + ": " + e.getMessage(), e);
    }
  }

  /** Like {@link #Certificates(Path)}, but a guest ignores {@code SANDSTORE_TOKEN}. */
  public static Certificates withTokenFile(Path directory) {
    Certificates certificates = new Certificates(directory);
    certificates.ignoresTokenVariable = true;
    return certificates;
  }

  /** What a setting names; empty: nothing, and links are open. */
  public static Optional<Certificates> in(String directory) {
    return directory.isBlank()
        ? Optional.empty()
        : Optional.of(new Certificates(Path.of(directory.strip())));
  }

  /** What this process's environment names. */
  public static Optional<Certificates> ofEnvironment() {
    return in(Optional.ofNullable(System.getenv(VARIABLE)).orElse(""));
  }

  /** Whom the certificate names. */
  public Subject subject() {
    return current().subject;
  }

  /**
   * What a guest shows: {@code SANDSTORE_TOKEN}, or else the file {@code token} beside the others.
   * Empty if there is none, which a node will say.
   */
  String token() {
    if (subject().role() != Subject.Role.GUEST) {
      return "";
    }
    String named = System.getenv().getOrDefault("SANDSTORE_TOKEN", "");
    if (!named.isBlank() && !ignoresTokenVariable) {
      return named.strip();
    }
    Path file = directory.resolve("token");
    try {
      byte[] bytes = bytes(file);
      List<String> decoded = TextFile.decode(file.toString(), bytes, bytes.length);
      return TextFile.lines(file.toString(), decoded).stream()
          .flatMap(line -> line.words().stream())
          .collect(Collectors.joining(" "));
    } catch (IOException | IllegalArgumentException e) {
      if (Files.exists(file)) {
        log.error("cannot read the token: {}", e.getMessage());
      }
      return "";
    }
  }

  /** When it ends. */
  public Instant until() {
    return current().own.getNotAfter().toInstant();
  }

  /** What others would say of the certificate if they believe the same; empty: nothing. */
  public Optional<String> fault() {
    Loaded now = current();
    return now.judge(new X509Certificate[] {now.own}, false) instanceof Proof.Refused(String why)
        ? Optional.of(why)
        : Optional.empty();
  }

  /** Describes an unusable revocation list, or a certificate that expires soon. */
  public Optional<String> warning() {
    return revocations.warning().or(this::expiry);
  }

  private Optional<String> expiry() {
    Loaded now = current();
    Instant soon = clock.instant().plus(WARN_BEFORE);
    if (soon.isAfter(now.signer)) {
      return Optional.of(
          "the CA of %s expires at %s: replace it (sandstore certs rotate --help)"
              .formatted(now.subject, now.signer));
    }
    return expiresSoon(now.own, clock.instant())
        ? Optional.of(
            "the certificate of %s expires at %s: issue a new one (sandstore certs rotate)"
                .formatted(now.subject, now.own.getNotAfter().toInstant()))
        : Optional.empty();
  }

  static boolean expiresSoon(X509Certificate certificate, Instant now) {
    Instant until = certificate.getNotAfter().toInstant();
    Duration life = Duration.between(certificate.getNotBefore().toInstant(), until);
    Duration third = Duration.ofSeconds(life.toSeconds() / 3);
    return now.plus(third.compareTo(WARN_BEFORE) < 0 ? third : WARN_BEFORE).isAfter(until);
  }

  /**
   * Checks a directory whose certificate needs no Sand Store identity, such as etcd's.
   *
   * @return its certificate chain
   * @throws IOException if a file is missing or malformed, or the key does not match
   */
  public static List<X509Certificate> readWithKey(Path directory) throws IOException {
    List<X509Certificate> chain = chain(file(directory, CERTIFICATE));
    tls(file(directory, KEY), chain, "the same directory", Optional.empty());
    return chain;
  }

  private static boolean isSignedBy(X509Certificate certificate, X509Certificate authority) {
    try {
      certificate.verify(authority.getPublicKey());
      return true;
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  Loaded current() {
    return files.current();
  }

  private final class Directory implements ReloadingFiles.Source<Loaded> {
    @Override
    public List<Path> files() {
      return List.of(file(directory, AUTHORITIES), file(directory, CERTIFICATE), key());
    }

    @Override
    public Loaded load(Optional<Loaded> previous) throws IOException {
      Loaded loaded = Certificates.this.load(directory);
      if (previous.isPresent()) {
        if (!loaded.subject.equals(previous.get().subject)) {
          throw new IOException(
              "the certificate is for %s, expected %s"
                  .formatted(loaded.subject, previous.get().subject));
        }
        log.info(
            "loaded new certificates from {}, valid until {}",
            directory,
            loaded.own.getNotAfter().toInstant());
      }
      return loaded;
    }

    @Override
    public void rejected(IOException reason) {
      log.warn("ignoring the changed certificates in {}: {}", directory, reason.getMessage());
    }
  }

  private Path key() {
    return keyFile.orElseGet(() -> file(directory, KEY));
  }

  private Loaded load(Path directory) throws IOException {
    Path file = file(directory, CERTIFICATE);
    List<X509Certificate> chain = chain(file);
    Tls tls =
        tls(
            key(),
            chain,
            keyFile.isPresent() ? directory.toString() : "the same directory",
            library);
    List<X509Certificate> authorities = read(file(directory, AUTHORITIES));
    Subject subject =
        named(chain.getFirst())
            .orElseThrow(
                () ->
                    new IOException(
                        file
                            + " has no Sand Store identity: it needs one URI like"
                            + " sandstore://CLUSTER/node/NAME or sandstore://CLUSTER/user/NAME"));
    return new Loaded(
        subject,
        chain.getFirst(),
        tls,
        authorities,
        authorities.stream()
            .filter(
                authority -> isSignedBy(LibraryVerified.of(chain.getFirst(), library), authority))
            .map(authority -> authority.getNotAfter().toInstant())
            .max(Comparator.naturalOrder())
            .orElse(Instant.MAX),
        revocations,
        clock,
        library);
  }

  private static List<X509Certificate> chain(Path file) throws IOException {
    List<X509Certificate> chain = read(file);
    Optional<String> fault = Tls.fault(chain);
    if (fault.isPresent()) {
      throw new IOException(file + " cannot be used for TLS: " + fault.get());
    }
    return chain;
  }

  /** One of the files, by our name or, in a directory of its making, by cert-manager's. */
  public static Path file(Path directory, String name) {
    Path theirs =
        directory.resolve(
            switch (name) {
              case CERTIFICATE -> "tls.crt";
              case KEY -> "tls.key";
              case AUTHORITIES -> "ca.crt";
              default -> name;
            });
    Path ours = directory.resolve(name);
    return !Files.exists(ours) && Files.exists(theirs) ? theirs : ours;
  }

  static byte[] bytes(Path file) throws IOException {
    try {
      if (Files.size(file) > FILE_BYTES_MAX) {
        throw new IOException(file + " is too large for a certificate, key or revocation list");
      }
      return Files.readAllBytes(file);
    } catch (NoSuchFileException e) {
      throw new IOException(
          file + " is missing; create the cluster's certificates with 'sandstore certs create'", e);
    }
  }

  /** The certificates of a file, one at least. */
  public static List<X509Certificate> read(Path file) throws IOException {
    try {
      List<X509Certificate> all =
          CertificateFactory.getInstance("X.509")
              .generateCertificates(new ByteArrayInputStream(bytes(file)))
              .stream()
              .map(X509Certificate.class::cast)
              .toList();
      if (all.isEmpty()) {
        throw new IOException(file + " contains no certificate");
      }
      return all;
    } catch (CertificateException e) {
      throw new IOException(file + " is not a PEM certificate: " + e.getMessage(), e);
    }
  }

  /** Lists of those that do not count any more; none if there is no file. */
  static List<X509CRL> revoked(Path file) throws IOException {
    if (!Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return List.of();
    }
    try {
      List<X509CRL> lists =
          CertificateFactory.getInstance("X.509")
              .generateCRLs(new ByteArrayInputStream(bytes(file)))
              .stream()
              .map(X509CRL.class::cast)
              .toList();
      if (lists.isEmpty()) {
        throw new IOException(file + " contains no certificate revocation list");
      }
      return lists;
    } catch (AccessDeniedException e) {
      throw new IOException("cannot read " + file + ": permission denied", e);
    } catch (GeneralSecurityException e) {
      throw new IOException(file + " is not a certificate revocation list: " + e.getMessage(), e);
    }
  }

  /** Returns the PKCS #8 bytes of a PEM file. */
  static byte[] privateKey(Path file) throws IOException {
    Matcher pem = PRIVATE_KEY.matcher(new String(bytes(file), StandardCharsets.ISO_8859_1));
    if (!pem.find()) {
      throw new IOException(
          file
              + " contains no 'BEGIN PRIVATE KEY' (unencrypted PKCS #8);"
              + " convert the key with 'openssl pkcs8 -topk8 -nocrypt'");
    }
    return Base64.getMimeDecoder().decode(pem.group(1));
  }

  private static Tls tls(
      Path file, List<X509Certificate> chain, String where, Optional<Provider> library)
      throws IOException {
    try {
      return new Tls(chain, privateKey(file), library);
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      throw new IOException(
          file + " does not match the certificate in " + where + ": " + e.getMessage(), e);
    }
  }

  /** Whom a certificate names; empty: nobody here, or more than one. */
  public static Optional<Subject> named(X509Certificate certificate) {
    final int uri = 6; // GeneralName of RFC 5280
    try {
      List<Subject> named =
          Optional.ofNullable(certificate.getSubjectAlternativeNames()).orElse(List.of()).stream()
              .filter(name -> name.getFirst().equals(uri))
              .flatMap(name -> Subject.parse(String.valueOf(name.get(1))).stream())
              .toList();
      return named.size() == 1 ? Optional.of(named.getFirst()) : Optional.empty();
    } catch (CertificateParsingException e) {
      return Optional.empty();
    }
  }
}
