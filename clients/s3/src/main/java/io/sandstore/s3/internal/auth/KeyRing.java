package io.sandstore.s3.internal.auth;

import io.sandstore.client.AccountBook;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Seal;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Finds the secret of an access key: one of the gateway's own, or a user's. Thread-safe. */
public final class KeyRing {

  /** Of users' keys, before 16 hexadecimal digits. */
  public static final String PREFIX = "SAND";

  public static final Pattern USER_KEY = Pattern.compile(PREFIX + "[0-9A-F]{16}");

  /** A secret and its user, which is empty for one of the gateway's own keys. */
  public record Key(String name, String secret, String user) {
    @Override
    public String toString() {
      return "key of " + user;
    }
  }

  private final Map<String, String> secrets;
  private final Optional<AccountBook> accounts;

  public KeyRing(Map<String, String> secrets, Optional<AccountBook> accounts) {
    this.secrets = secrets;
    this.accounts = accounts;
  }

  /** Computes a user's secret with a key that signs no request, whose scopes have four parts. */
  public static String derive(String under, String name, String user) {
    byte[] secret = Seal.hmac(Seal.keyOf(under, "keys of users"), name + " " + user);
    return Seal.hex(secret).substring(0, 40);
  }

  public Key require(String name) throws S3Exception {
    return find(name).orElseThrow(() -> S3Error.INVALID_ACCESS_KEY.with("unknown access key"));
  }

  /** Queries the cluster each time for a user's key, so a revoked key fails immediately. */
  private Optional<Key> find(String name) throws S3Exception {
    String own = secrets.get(name);
    if (own != null || accounts.isEmpty() || !USER_KEY.matcher(name).matches()) {
      return Optional.ofNullable(own).map(secret -> new Key(name, secret, ""));
    }
    try {
      Optional<Account> found = accounts.get().find(Account.KindCase.KEY, name);
      String user = found.map(Account::getOwner).orElse("");
      return found
          .map(account -> secrets.get(account.getKey().getUnder()))
          .map(under -> new Key(name, derive(under, name, user), user));
    } catch (IOException e) {
      throw S3Error.SLOW_DOWN.with(
          "cannot look up the access key: the cluster is unavailable,"
              + " or the gateway lacks the admin role");
    }
  }
}
