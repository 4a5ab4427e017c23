package io.sandstore.host.jvm;

import io.sandstore.host.LogLimit;
import io.sandstore.host.Logs;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.slf4j.Logger;

/**
 * The certificate chain and private key of an HTTPS server, from any CA. A new connection gets the
 * files as they are then, with a delay of up to half a second. If they have become unusable, the
 * reason is logged and the previous certificate stays in use. Thread-safe.
 */
public final class ServerCertificate {

  private static final Logger log = Logs.of(ServerCertificate.class);
  private static final int SESSIONS_MAX = 1024;

  private record Loaded(X509Certificate certificate, SSLContext context) {}

  private final Path chainFile;
  private final Path keyFile;
  private final InstantSource clock;
  private final LogLimit expiryWarnings;
  private final ReloadingFiles<Loaded> files;

  ServerCertificate(Path chainFile, Path keyFile, LongSupplier nanos, InstantSource clock)
      throws IOException {
    this.chainFile = chainFile;
    this.keyFile = keyFile;
    this.clock = clock;
    this.expiryWarnings = new LogLimit(Duration.ofHours(1), nanos);
    this.files = new ReloadingFiles<>(new PemFiles(), 0, nanos);
  }

  /**
   * Loads the certificate that two settings name.
   *
   * @param certificate a PEM file with the server's certificate first and then any intermediate
   *     CAs, or a directory with {@code cert.pem} or {@code tls.crt}
   * @param key a PEM file; empty: the key is in that directory, or in the certificate's directory
   *     as {@code key.pem} or {@code tls.key}
   * @param setting the name of the certificate's setting, for errors
   * @throws IllegalArgumentException if a file is missing or malformed, the key does not match, or
   *     the certificate is not valid now
   */
  public static ServerCertificate load(String certificate, String key, String setting) {
    Path named = Path.of(certificate);
    boolean isDirectory = Files.isDirectory(named);
    try {
      return new ServerCertificate(
          isDirectory ? Certificates.file(named, Certificates.CERTIFICATE) : named,
          key.isEmpty()
              ? Certificates.file(isDirectory ? named : named.resolveSibling(""), Certificates.KEY)
              : Path.of(key),
          System::nanoTime,
          InstantSource.system());
    } catch (IOException e) {
      throw new IllegalArgumentException(setting + ": " + e.getMessage(), e);
    }
  }

  /** Returns a context for server engines. It follows the files and requests no client identity. */
  public SSLContext sslContext() {
    return ServerContext.of(this::currentContext);
  }

  private SSLContext currentContext() {
    Loaded loaded = files.current();
    Instant now = clock.instant();
    if (Certificates.expiresSoon(loaded.certificate, now)) {
      Instant expiry = loaded.certificate.getNotAfter().toInstant();
      expiryWarnings.say(
          _ ->
              log.warn(
                  "the HTTPS certificate in use {} at {}: replace {}",
                  now.isAfter(expiry) ? "expired" : "expires",
                  expiry,
                  chainFile));
    }
    return loaded.context;
  }

  private final class PemFiles implements ReloadingFiles.Source<Loaded> {
    @Override
    public List<Path> files() {
      return List.of(chainFile, keyFile);
    }

    @Override
    public Loaded load(Optional<Loaded> previous) throws IOException {
      List<X509Certificate> chain = chain();
      X509Certificate own = chain.getFirst();
      requireUsable(own);
      Loaded loaded = new Loaded(own, context(chain));
      if (previous.isPresent()) {
        log.info(
            "loaded a new HTTPS certificate from {}, valid until {}",
            chainFile,
            own.getNotAfter().toInstant());
      }
      if (Authority.hosts(own).isEmpty()) {
        log.warn(
            "{} names no host, so clients will reject it: use 'sandstore certs create --host'",
            chainFile);
      }
      return loaded;
    }

    @Override
    public void rejected(IOException reason) {
      log.warn("keeping the previous HTTPS certificate: {}", reason.getMessage());
    }
  }

  static Path readable(Path file, String kind) throws IOException {
    if (!Files.isRegularFile(file) || !Files.isReadable(file)) {
      String reason =
          Files.notExists(file)
              ? "no such file"
              : Files.isReadable(file) ? "not a regular file" : "permission denied";
      throw new IOException("cannot read the %s %s: %s".formatted(kind, file, reason));
    }
    return file;
  }

  /** The JDK's parser silently drops a truncated certificate that follows a complete one. */
  private List<X509Certificate> chain() throws IOException {
    List<X509Certificate> chain = Certificates.read(readable(chainFile, "certificate"));
    String text = new String(Certificates.bytes(chainFile), StandardCharsets.ISO_8859_1);
    if (text.lines().filter(line -> line.startsWith("-----B")).count() > chain.size()) {
      throw new IOException(
          "certificate %d in %s is incomplete".formatted(chain.size() + 1, chainFile));
    }
    return chain;
  }

  private void requireUsable(X509Certificate certificate) throws IOException {
    String algorithm = certificate.getPublicKey().getAlgorithm();
    if (!algorithm.equals("RSA") && !algorithm.equals("EC")) {
      throw new IOException(
          "the certificate in %s has an %s key: use RSA or ECDSA".formatted(chainFile, algorithm));
    }
    Instant now = clock.instant();
    Instant start = certificate.getNotBefore().toInstant();
    Instant expiry = certificate.getNotAfter().toInstant();
    if (now.isAfter(expiry)) {
      throw new IOException(
          "the certificate in %s expired at %s: renew it".formatted(chainFile, expiry));
    }
    if (now.isBefore(start)) {
      throw new IOException(
          "the certificate in %s is not valid before %s, and the local time is %s: check the clock"
              .formatted(chainFile, start, now));
    }
  }

  private SSLContext context(List<X509Certificate> chain) throws IOException {
    try {
      byte[] key = PemKeys.read(readable(keyFile, "private key"), chain.getFirst().getPublicKey());
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(
          new KeyManager[] {Tls.keyManager(chain, key, Optional.empty())},
          new TrustManager[0],
          null);
      context.getServerSessionContext().setSessionCacheSize(SESSIONS_MAX);
      return context;
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      throw new IOException(
          "the private key %s does not match the first certificate in %s: %s"
              .formatted(keyFile, chainFile, e.getMessage()),
          e);
    }
  }
}
