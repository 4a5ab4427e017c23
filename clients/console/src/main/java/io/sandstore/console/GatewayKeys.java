package io.sandstore.console;

import io.sandstore.s3.AccessKeys;
import java.io.IOException;

/** Supplies the gateways' own keys, from which the secrets of users' keys are derived. */
public interface GatewayKeys {
  AccessKeys read() throws IOException;
}
