package io.sandstore.s3;

import io.sandstore.client.AccountBook;
import io.sandstore.s3.internal.auth.KeyFile;
import io.sandstore.s3.internal.auth.KeyRing;
import io.sandstore.text.TextFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.security.SecureRandom;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;

/**
 * Who may use a gateway. Its own keys may do what it may. Keys of users are accounts of the
 * cluster, and their secrets are computed from one of its own: they are on no disk, in no log and
 * in no message.
 */
public final class AccessKeys {

  private static final Set<PosixFilePermission> OF_OTHERS =
      Set.of(
          PosixFilePermission.GROUP_READ,
          PosixFilePermission.GROUP_WRITE,
          PosixFilePermission.OTHERS_READ,
          PosixFilePermission.OTHERS_WRITE);

  /** Who has a key could try out shorter secrets for that which it is computed from. */
  private static final int UNDER_LENGTH_MIN = 20;

  /**
   * @param user whose it is; empty: the gateway's
   */
  public record Key(String name, String secret, String user) {
    @Override
    public String toString() {
      return "key " + name;
    }
  }

  private final SequencedMap<String, String> secrets;

  private AccessKeys(SequencedMap<String, String> secrets) {
    this.secrets = secrets;
  }

  /**
   * Reads a file of lines with a key and its secret.
   *
   * @throws IOException if others than its owner may read or write it
   */
  public static AccessKeys read(Path file) throws IOException {
    if (Files.getFileStore(file).supportsFileAttributeView("posix")) {
      Set<PosixFilePermission> permissions = Files.getPosixFilePermissions(file);
      if (permissions.stream().anyMatch(OF_OTHERS::contains)) {
        throw new IOException(
            "access key file " + file + " is accessible to other users: run chmod 600 " + file);
      }
    }
    try {
      return parse(TextFile.read(file, KeyFile.BYTES_MAX), file.toString());
    } catch (IllegalArgumentException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /**
   * Reads what {@link #read} takes.
   *
   * @param source where the lines are from, for messages
   */
  public static AccessKeys parse(Collection<String> lines, String source) throws IOException {
    try {
      return new AccessKeys(KeyFile.parse(lines, source));
    } catch (IllegalArgumentException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /** Returns a set of one key of a gateway. */
  public static AccessKeys of(String name, String secret) {
    return new AccessKeys(new LinkedHashMap<>(Map.of(name, secret)));
  }

  /** Returns the key on the first line. */
  public Key first() {
    Map.Entry<String, String> first = secrets.firstEntry();
    return new Key(first.getKey(), first.getValue(), "");
  }

  /**
   * Gives a user a new key, which counts as long as the first of these does.
   *
   * @throws IllegalArgumentException if that one's secret has fewer than 20 characters
   */
  public Key issue(AccountBook book, String user) throws IOException {
    Map.Entry<String, String> under = secrets.firstEntry();
    if (under.getValue().length() < UNDER_LENGTH_MIN) {
      throw new IllegalArgumentException(
          "secret of access key %s is too short: use at least %d random characters"
              .formatted(under.getKey(), UNDER_LENGTH_MIN));
    }
    String name = KeyRing.PREFIX + "%016X".formatted(new SecureRandom().nextLong());
    book.addKey(name, user, under.getKey());
    return new Key(name, KeyRing.derive(under.getValue(), name, user), user);
  }

  /** Returns these keys and those of a cluster's users. */
  KeyRing with(Optional<AccountBook> accounts) {
    return new KeyRing(secrets, accounts);
  }

  @Override
  public String toString() {
    return secrets.size() + " access keys";
  }
}
