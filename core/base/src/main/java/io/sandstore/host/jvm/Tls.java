package io.sandstore.host.jvm;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Logs;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.conscrypt.AllocatedBuffer;
import org.conscrypt.BufferAllocator;
import org.conscrypt.Conscrypt;
import org.slf4j.Logger;

/**
 * Makes the engines of TLS 1.3 for one certificate: BoringSSL's, which are fast from a process's
 * first moment on, or the JDK's where those cannot be had (decision 52). Thread-safe.
 */
final class Tls {
  private static final Logger log = Logs.of(Tls.class);
  private static final String[] PROTOCOLS = {"TLSv1.3"};

  /** BoringSSL lets nobody choose, and takes the first of these where processors have AES. */
  private static final String[] SUITES = {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384"};

  /** Empty where it cannot be loaded. */
  static final Optional<Provider> BORING_SSL = boringSsl();

  /** Three certificates of RSA with 4,096 bits fit. */
  private static final int CHAIN_BYTES_MAX = 5 << 10;

  /**
   * All that the other end may say in a handshake. BoringSSL would take 100 KiB of a stranger's
   * certificates, which are twenty times as much on the heap when they are parsed.
   */
  static final int HANDSHAKE_BYTES_MAX = CHAIN_BYTES_MAX + (4 << 10);

  /** More than BoringSSL takes or gives in one call. */
  private static final int PASSING_BYTES = 18 << 10;

  /**
   * By which bytes pass between the heap and BoringSSL, for the time of one call. Each engine would
   * keep a buffer of its own else, until long after a stranger has gone.
   */
  private static final BufferPool PASSING = new BufferPool(64, PASSING_BYTES);

  private final SSLContext context;

  /**
   * @param chain one without a {@link #fault}
   * @param library empty: the JDK's own
   * @throws GeneralSecurityException if the key is not that of the chain's first
   */
  Tls(List<X509Certificate> chain, byte[] pkcs8, Optional<Provider> library)
      throws GeneralSecurityException {
    KeyManager key = keyManager(chain, pkcs8, library);
    context =
        library.isPresent()
            ? SSLContext.getInstance(PROTOCOLS[0], library.get())
            : SSLContext.getInstance(PROTOCOLS[0]);
    context.init(new KeyManager[] {key}, new TrustManager[] {new JudgedLater()}, null);
    // No session is taken up again, and 0 would be without a limit.
    context.getClientSessionContext().setSessionCacheSize(1);
    context.getServerSessionContext().setSessionCacheSize(1);
  }

  /**
   * Why others would not get through a handshake with one who shows this chain; empty: they would.
   * The same for both libraries, since nobody knows which the other end has.
   */
  static Optional<String> fault(List<X509Certificate> chain) {
    PublicKey key = chain.getFirst().getPublicKey();
    if (!key.getAlgorithm().equals("RSA")
        && !(key instanceof ECPublicKey ec && ec.getParams().getOrder().bitLength() <= 384)) {
      return Optional.of("its key must be ECDSA P-256, ECDSA P-384 or RSA");
    }
    int bytes = 0;
    try {
      for (X509Certificate certificate : chain) {
        bytes += certificate.getEncoded().length;
      }
    } catch (CertificateEncodingException e) {
      return Optional.of(String.valueOf(e.getMessage()));
    }
    return bytes > CHAIN_BYTES_MAX
        ? Optional.of(
            "its certificate chain has %d bytes; the limit is %d".formatted(bytes, CHAIN_BYTES_MAX))
        : Optional.empty();
  }

  private static Optional<Provider> boringSsl() {
    if (!Conscrypt.class.getModule().isNativeAccessEnabled()) {
      // Loading it would make the JVM print a warning, and fail in a later Java release.
      log.debug("using the JDK's TLS; --enable-native-access=ALL-UNNAMED enables BoringSSL");
      return Optional.empty();
    }
    try {
      return Optional.of(Conscrypt.newProvider());
    } catch (LinkageError e) {
      log.warn(
          "cannot load BoringSSL ({}); using the JDK's TLS, which is slower at startup."
              + " BoringSSL needs 4 MB in java.io.tmpdir, mounted without noexec",
          e.getMessage());
      return Optional.empty();
    }
  }

  /**
   * Returns a key manager that presents this chain to every peer.
   *
   * @throws GeneralSecurityException if the key does not match the first certificate
   */
  static KeyManager keyManager(
      List<X509Certificate> chain, byte[] pkcs8, Optional<Provider> library)
      throws GeneralSecurityException {
    return new OneKey(chain.toArray(X509Certificate[]::new), key(pkcs8, chain.getFirst(), library));
  }

  /** The key of a certificate; both may be in the middle of being replaced. */
  private static PrivateKey key(
      byte[] pkcs8, X509Certificate certificate, Optional<Provider> library)
      throws GeneralSecurityException {
    String kind = certificate.getPublicKey().getAlgorithm();
    String scheme = kind.equals("EC") ? "SHA256withECDSA" : "SHA256withRSA";
    KeyFactory keys =
        library.isPresent()
            ? KeyFactory.getInstance(kind, library.get())
            : KeyFactory.getInstance(kind);
    PrivateKey key = keys.generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
    Signature signature = Signature.getInstance(scheme, keys.getProvider());
    signature.initSign(key);
    signature.update(certificate.getEncoded());
    byte[] signed = signature.sign();
    signature.initVerify(certificate.getPublicKey());
    signature.update(certificate.getEncoded());
    if (!signature.verify(signed)) {
      throw new GeneralSecurityException("its test signature does not verify");
    }
    return key;
  }

  /** For one connection, at whose end it is to be given to {@link #free}. */
  SSLEngine engine(boolean client) {
    SSLEngine engine = context.createSSLEngine();
    engine.setUseClientMode(client);
    engine.setEnabledProtocols(PROTOCOLS);
    engine.setNeedClientAuth(!client);
    if (Conscrypt.isConscrypt(engine)) {
      Conscrypt.setBufferAllocator(engine, new Passing());
    } else {
      engine.setEnabledCipherSuites(SUITES);
    }
    return engine;
  }

  /**
   * Gives back what an engine has outside the heap, which no collector counts. Who still uses it
   * finds it closed.
   */
  static void free(SSLEngine engine) {
    if (!Conscrypt.isConscrypt(engine)) {
      return;
    }
    try {
      engine.closeOutbound();
      // It lets go of nothing until its last words are taken.
      engine.wrap(ByteBuffer.allocate(0), ByteBuffer.allocate(PASSING_BYTES));
      engine.closeInbound();
    } catch (SSLException | OutOfMemoryError e) {
      log.debug("cannot release a TLS engine; leaving it to the garbage collector", e);
    }
  }

  private static final class Passing extends BufferAllocator {
    @Override
    public AllocatedBuffer allocateDirectBuffer(int bytes) {
      // A length may be a stranger's claim: what does not fit is asked for again, or refused.
      BufferPool.Lease lease = PASSING.take(Math.min(bytes, PASSING_BYTES));
      return new AllocatedBuffer() {
        @Override
        public ByteBuffer nioBuffer() {
          return lease.buffer();
        }

        @Override
        public AllocatedBuffer release() {
          lease.close();
          return this;
        }
      };
    }

    @Override
    public AllocatedBuffer allocateHeapBuffer(int bytes) {
      return AllocatedBuffer.wrap(ByteBuffer.allocate(bytes));
    }
  }

  /** Shows the one certificate there is, whoever asks: who does not take it can say so. */
  private static final class OneKey extends X509ExtendedKeyManager {
    private static final String ALIAS = "own";
    private final X509Certificate[] chain;
    private final PrivateKey key;

    OneKey(X509Certificate[] chain, PrivateKey key) {
      this.chain = chain;
      this.key = key;
    }

    @Override
    public String chooseEngineClientAlias(String[] kinds, Principal[] issuers, SSLEngine engine) {
      return ALIAS;
    }

    @Override
    public String chooseEngineServerAlias(String kind, Principal[] issuers, SSLEngine engine) {
      return ALIAS;
    }

    @Override
    public String chooseClientAlias(String[] kinds, Principal[] issuers, Socket socket) {
      return ALIAS;
    }

    @Override
    public String chooseServerAlias(String kind, Principal[] issuers, Socket socket) {
      return ALIAS;
    }

    @Override
    public String[] getClientAliases(String kind, Principal[] issuers) {
      return new String[] {ALIAS};
    }

    @Override
    public String[] getServerAliases(String kind, Principal[] issuers) {
      return new String[] {ALIAS};
    }

    @Override
    public X509Certificate[] getCertificateChain(String alias) {
      return Arrays.copyOf(chain, chain.length);
    }

    @Override
    public PrivateKey getPrivateKey(String alias) {
      return key;
    }
  }

  /**
   * Lets every handshake end that shows a key. {@link Certificates.Loaded#judge} says right after
   * it what the certificate is worth, before anybody gets at the link's bytes ({@link TlsChannel}):
   * so who is refused can be told why. A refusal in the handshake would be a number.
   */
  private static final class JudgedLater extends X509ExtendedTrustManager {
    @Override
    public void checkClientTrusted(X509Certificate[] chain, String kind, SSLEngine engine) {}

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String kind, SSLEngine engine) {}

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String kind, Socket socket)
        throws CertificateException {
      throw new CertificateException("only SSLEngine connections are supported");
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String kind, Socket socket)
        throws CertificateException {
      throw new CertificateException("only SSLEngine connections are supported");
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String kind)
        throws CertificateException {
      throw new CertificateException("only SSLEngine connections are supported");
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String kind)
        throws CertificateException {
      throw new CertificateException("only SSLEngine connections are supported");
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
      return new X509Certificate[0];
    }
  }
}
