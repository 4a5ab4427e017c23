package io.sandstore.cli.internal.console;

import io.sandstore.cli.internal.connection.Context;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.internal.auth.KeyRing;
import java.io.IOException;
import java.util.Optional;

/** Supplies the gateways' own keys, from which the secrets of users' keys are derived. */
public interface GatewayKeys {
  AccessKeys read() throws IOException;

  /** Supplies a context's key, unless it is a user's: no gateway accepts keys derived from that. */
  static GatewayKeys of(Optional<Context> context) {
    String name = context.map(each -> each.get(Context.Setting.S3_ACCESS_KEY)).orElse("");
    String secret = context.map(each -> each.get(Context.Setting.S3_SECRET_KEY)).orElse("");
    return () -> {
      if (name.isEmpty() || KeyRing.USER_KEY.matcher(name).matches()) {
        throw new IllegalArgumentException(
            "cannot create a key without the gateways' own key: run 'sandstore ui --keys FILE'");
      }
      return AccessKeys.of(name, secret);
    };
  }
}
