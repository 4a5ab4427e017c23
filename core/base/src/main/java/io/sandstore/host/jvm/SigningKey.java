package io.sandstore.host.jvm;

import io.sandstore.host.Subject;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Date;
import java.util.List;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.CRLReason;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v2CRLBuilder;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v2CRLBuilder;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.ContentSigner;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/**
 * The private key and certificate of one CA. Signs certificates and revocation lists, which Bouncy
 * Castle encodes. The cryptography is BoringSSL's where that is available, else the JDK's.
 */
final class SigningKey {

  static final String ALGORITHM = "SHA256withECDSA";

  private static final int SERIAL_BITS = 64;

  /** The format requires a next update. Nodes and clients ignore it. */
  private static final Duration NEXT_REVOCATION_LIST = Duration.ofDays(90);

  private static final SecureRandom RANDOM = new SecureRandom();

  private final PrivateKey key;
  private final X509Certificate certificate;

  SigningKey(PrivateKey key, X509Certificate certificate) {
    this.key = key;
    this.certificate = certificate;
  }

  /** Creates a self-signed CA that may sign only end-entity certificates and revocation lists. */
  static SigningKey create(String cluster, Validity validity)
      throws IOException, GeneralSecurityException {
    KeyPair pair = newKeyPair();
    X500Principal name = new X500Principal("CN=" + cluster + ",O=Sand Store");
    X509v3CertificateBuilder builder =
        builder(name, name, pair.getPublic(), validity)
            .addExtension(
                Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign))
            .addExtension(Extension.basicConstraints, true, new BasicConstraints(0));
    return new SigningKey(pair.getPrivate(), sign(builder, pair.getPrivate()));
  }

  static KeyPair newKeyPair() throws GeneralSecurityException {
    KeyPairGenerator generator =
        Tls.BORING_SSL.isPresent()
            ? KeyPairGenerator.getInstance("EC", Tls.BORING_SSL.get())
            : KeyPairGenerator.getInstance("EC");
    generator.initialize(new ECGenParameterSpec("secp256r1"));
    return generator.generateKeyPair();
  }

  PrivateKey key() {
    return key;
  }

  X509Certificate certificate() {
    return certificate;
  }

  /**
   * Signs a certificate for both ends of a TLS connection.
   *
   * @param hosts as {@link Authority#normalize} returns them
   */
  X509Certificate certify(Subject subject, List<String> hosts, PublicKey own, Validity validity)
      throws IOException, GeneralSecurityException {
    List<GeneralName> names = new ArrayList<>();
    names.add(new GeneralName(GeneralName.uniformResourceIdentifier, subject.uri()));
    for (String host : hosts) {
      int kind = Authority.isAddress(host) ? GeneralName.iPAddress : GeneralName.dNSName;
      names.add(new GeneralName(kind, host));
    }
    KeyPurposeId[] purposes = {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth};
    X500Principal name = new X500Principal("CN=" + subject.name());
    X509v3CertificateBuilder builder =
        builder(certificate.getSubjectX500Principal(), name, own, validity)
            .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
            .addExtension(
                Extension.subjectAlternativeName,
                false,
                new GeneralNames(names.toArray(GeneralName[]::new)))
            .addExtension(
                Extension.authorityKeyIdentifier,
                false,
                new JcaX509ExtensionUtils()
                    .createAuthorityKeyIdentifier(certificate.getPublicKey()))
            .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes));
    return sign(builder, key);
  }

  /** Returns a signed revocation list in DER. */
  byte[] revocationList(Collection<BigInteger> serials)
      throws IOException, GeneralSecurityException {
    Instant now = Instant.now();
    X509v2CRLBuilder builder = new JcaX509v2CRLBuilder(certificate, Date.from(now));
    builder.setNextUpdate(Date.from(now.plus(NEXT_REVOCATION_LIST)));
    serials.forEach(serial -> builder.addCRLEntry(serial, Date.from(now), CRLReason.unspecified));
    return builder.build(signer(key)).getEncoded();
  }

  private static X509v3CertificateBuilder builder(
      X500Principal issuer, X500Principal subject, PublicKey own, Validity validity)
      throws IOException, GeneralSecurityException {
    BigInteger serial = new BigInteger(SERIAL_BITS, RANDOM).add(BigInteger.ONE);
    return new JcaX509v3CertificateBuilder(
            issuer, serial, Date.from(validity.from()), Date.from(validity.until()), subject, own)
        .addExtension(
            Extension.subjectKeyIdentifier,
            false,
            new JcaX509ExtensionUtils().createSubjectKeyIdentifier(own));
  }

  private static X509Certificate sign(X509v3CertificateBuilder builder, PrivateKey key)
      throws GeneralSecurityException {
    return new JcaX509CertificateConverter().getCertificate(builder.build(signer(key)));
  }

  private static ContentSigner signer(PrivateKey key) throws GeneralSecurityException {
    try {
      JcaContentSignerBuilder builder = new JcaContentSignerBuilder(ALGORITHM);
      return Tls.BORING_SSL.map(builder::setProvider).orElse(builder).build(key);
    } catch (OperatorCreationException e) {
      throw new GeneralSecurityException(e.getMessage(), e);
    }
  }
}
