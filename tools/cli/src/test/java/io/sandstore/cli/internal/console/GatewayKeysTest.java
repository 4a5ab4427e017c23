package io.sandstore.cli.internal.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.s3.AccessKeys;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GatewayKeysTest {
  private static final String SECRET = "a secret with 'quotes' and #";

  private static GatewayKeys ofContextWithKey(String name) {
    var settings = Map.of(Setting.S3_ACCESS_KEY, name, Setting.S3_SECRET_KEY, SECRET);
    return GatewayKeys.of(Optional.of(new Context("lab", settings)));
  }

  @Test
  void gatewayKeyOfAContextIsSuppliedUnchanged() throws IOException {
    assertThat(ofContextWithKey("gateway").read().first())
        .isEqualTo(new AccessKeys.Key("gateway", SECRET, ""));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "SAND0123456789ABCDEF"})
  void contextWithoutAGatewayKeyFailsWithTheRemedy(String name) {
    assertThatThrownBy(ofContextWithKey(name)::read).hasMessageContaining("--keys FILE");
  }
}
