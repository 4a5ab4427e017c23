package io.sandstore.s3;

import io.sandstore.client.AccountBook;
import io.sandstore.text.TextFile;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.security.SecureRandom;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.regex.Pattern;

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

  /** Of users' keys, before 16 hexadecimal digits. */
  private static final String PREFIX = "SAND";

  private static final Pattern USER_KEY = Pattern.compile(PREFIX + "[0-9A-F]{16}");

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
  private final Optional<AccountBook> accounts;

  private AccessKeys(SequencedMap<String, String> secrets, Optional<AccountBook> accounts) {
    this.secrets = secrets;
    this.accounts = accounts;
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
      return new AccessKeys(KeyFile.parse(lines, source), Optional.empty());
    } catch (IllegalArgumentException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /** With those of a cluster's users. */
  AccessKeys with(AccountBook book) {
    return new AccessKeys(secrets, Optional.of(book));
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
    String name = PREFIX + "%016X".formatted(new SecureRandom().nextLong());
    book.addKey(name, user, under.getKey());
    return derived(under.getValue(), name, user);
  }

  /** By a key that signs no request, whose scopes have four parts. */
  private static Key derived(String under, String name, String user) {
    byte[] secret = Seal.hmac(Seal.keyOf(under, "keys of users"), name + " " + user);
    return new Key(name, Seal.hex(secret).substring(0, 40), user);
  }

  /**
   * @throws S3Exception InvalidAccessKeyId
   */
  Key require(String name) throws S3Exception {
    return find(name).orElseThrow(() -> S3Error.INVALID_ACCESS_KEY.with("unknown access key"));
  }

  /** The cluster is asked each time for that of a user: revoked is refused at once. */
  Optional<Key> find(String name) throws S3Exception {
    String own = secrets.get(name);
    if (own != null || accounts.isEmpty() || !USER_KEY.matcher(name).matches()) {
      return Optional.ofNullable(own).map(secret -> new Key(name, secret, ""));
    }
    try {
      Optional<Account> found = accounts.get().find(Account.KindCase.KEY, name);
      return found
          .map(account -> secrets.get(account.getKey().getUnder()))
          .map(under -> derived(under, name, found.get().getOwner()));
    } catch (IOException e) {
      throw S3Error.SLOW_DOWN.with(
          "cannot look up the access key: the cluster is unavailable,"
              + " or the gateway lacks the admin role");
    }
  }

  @Override
  public String toString() {
    return secrets.size() + " access keys";
  }
}
