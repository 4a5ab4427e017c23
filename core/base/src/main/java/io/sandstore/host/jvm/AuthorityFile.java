package io.sandstore.host.jvm;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.internal.LocalFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;

/**
 * The PKCS #12 file with a cluster's CAs, under the aliases 1, 2, ... from the oldest. Decryption
 * is slow by design, so it is repeated only if the file has changed. Thread-safe.
 */
final class AuthorityFile {

  /** The format requires a password. It is the file's mode that protects the keys. */
  private static final String PASSWORD = "sandstore";

  private final Path file;

  @GuardedBy("this")
  private byte[] encoded = new byte[0];

  /** The contents of {@link #encoded}. */
  @GuardedBy("this")
  private List<SigningKey> decoded = List.of();

  AuthorityFile(Path file) {
    this.file = file;
  }

  /** Returns at least one CA, the newest first. */
  synchronized List<SigningKey> read() throws IOException {
    byte[] current = Files.readAllBytes(file);
    if (decoded.isEmpty() || !Arrays.equals(current, encoded)) {
      try {
        decoded = decode(current);
      } catch (GeneralSecurityException | IOException | NumberFormatException e) {
        throw new IOException("cannot read the CA in " + file + ": " + e.getMessage(), e);
      }
      encoded = current;
    }
    return decoded;
  }

  private static List<SigningKey> decode(byte[] bytes)
      throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(new ByteArrayInputStream(bytes), PASSWORD.toCharArray());
    List<String> aliases = Collections.list(store.aliases());
    aliases.sort(Comparator.<String>comparingInt(Integer::parseInt).reversed());
    List<SigningKey> keys = new ArrayList<>();
    for (String alias : aliases) {
      if (!(store.getKey(alias, PASSWORD.toCharArray()) instanceof PrivateKey key)) {
        throw new IOException("entry " + alias + " has no private key");
      }
      keys.add(new SigningKey(key, (X509Certificate) store.getCertificate(alias)));
    }
    if (keys.isEmpty()) {
      throw new IOException("it has no entries");
    }
    return List.copyOf(keys);
  }

  /** Replaces the file atomically with these CAs, the newest first. */
  synchronized void write(List<SigningKey> keys) throws IOException {
    assert !keys.isEmpty();
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try {
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      for (SigningKey key : keys.reversed()) {
        Certificate[] chain = {key.certificate()};
        store.setKeyEntry("" + (store.size() + 1), key.key(), PASSWORD.toCharArray(), chain);
      }
      store.store(bytes, PASSWORD.toCharArray());
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot write the CA to " + file + ": " + e.getMessage(), e);
    }
    LocalFiles.replacePrivate(file, bytes.toByteArray());
    encoded = bytes.toByteArray();
    decoded = List.copyOf(keys);
  }
}
