package io.sandstore.cli.internal.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.console.GatewayKeys;
import io.sandstore.s3.AccessKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UiCommandTest {
  private static final String SECRET = "a secret with 'quotes' and #";

  private static GatewayKeys ofContextWithKey(String name) {
    var settings = Map.of(Setting.S3_ACCESS_KEY, name, Setting.S3_SECRET_KEY, SECRET);
    return UiCommand.keysOf(Optional.of(new Context("lab", settings)));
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

  @Test
  void pageThatOpensTheBrowserIsPrivate() throws IOException {
    String link = "http://127.0.0.1:4000/#token=secret";
    Path page = DesktopBrowser.redirectTo(link);
    assertThat(Files.readString(page)).contains(link);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(page)))
        .isEqualTo("rw-------");
  }
}
